// Package repository has handlers that call repositories in other packages.
package repository

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"

	"handlers/repository/billing"
	"handlers/repository/store"
)

type (
	inserter interface{ Insert(context.Context) error }
	sink     interface{ Insert(context.Context) error }
	memory   struct{}
)

func (memory) Insert(context.Context) error { return nil }

type service struct {
	*store.Pooled
	generic    store.Generic[int]
	prepared   store.Prepared
	portable   *store.Portable
	contextual *store.Contextual
	manager    *store.Manager
	billing    *billing.Service
	inserter   inserter
	sink       sink
}

func (s *service) deliver(ctx context.Context, guard *txidem.Guard) {
	s.inserter = s.Pooled
	if s.sink = s.Pooled; s.Pooled == nil {
		s.sink = memory{}
	}
	_, _ = guard.Process(ctx, "m", s.wrong)
	_, _ = guard.Process(ctx, "m", s.right)
	_, _ = guard.Process(ctx, "m", s.managed)
	_, _ = guard.Process(ctx, "m", s.middleware)
	_, _ = guard.Process(ctx, "m", s.setter)

	var assigned *store.Portable
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		assigned = store.NewPortable(tx)
		return assigned.Insert(ctx)
	})
}

func (s *service) wrong(ctx context.Context, tx pgx.Tx) error {
	return errors.Join(
		store.NewPortable(tx).Insert(ctx),
		s.Insert(ctx),             // want `calls Insert, which uses p.pool`
		s.generic.Insert(ctx, 1),  // want `calls Insert, which uses g.pool`
		store.Insert(),            // want `calls Insert, which uses db`
		s.prepared.Insert(ctx),    // want `calls Insert, which uses p.insert`
		s.portable.Insert(ctx),    // want `calls Insert, which uses p.db`
		s.billing.Charge(ctx),     // want `calls Charge, which uses p.pool`
		s.inserter.Insert(ctx),    // want `calls Insert, which uses p.pool`
		s.InsertMaybeIn(ctx, nil), // want `calls InsertMaybeIn, which uses p.pool`
		s.manager.Do(ctx, func(ctx context.Context) error {
			return s.contextual.Insert(ctx) // want `calls Insert, which uses c.pool`
		}),
	)
}

func (s *service) right(ctx context.Context, tx pgx.Tx) error {
	s.Idle(ctx)
	return errors.Join(
		s.InsertIn(ctx, tx),
		s.sink.Insert(ctx), // the implementation is unknown
		store.NewPortable(tx).Insert(ctx),
		unit{store.NewPortable(tx)}.run(ctx, tx),
		pgx.BeginFunc(ctx, tx, func(nested pgx.Tx) error { return s.InsertMaybeIn(ctx, nested) }),
	)
}

type unit struct{ charges *store.Portable }

func (u unit) run(ctx context.Context, tx pgx.Tx) error {
	return errors.Join(u.charges.Insert(ctx), store.NewPortable(tx).Insert(ctx))
}

type savepoints struct{ pgx.Tx }

func (s *service) managed(ctx context.Context, tx pgx.Tx) error {
	manager, err := store.NewManager(savepoints{tx})
	if err != nil {
		return err
	}
	return manager.Do(ctx, func(ctx context.Context) error { return s.contextual.Insert(ctx) })
}

func (s *service) middleware(ctx context.Context, tx pgx.Tx) error {
	ctx, err := store.Join(ctx, tx)
	if err != nil {
		return err
	}
	return s.next(ctx, tx)
}

func (s *service) next(ctx context.Context, tx pgx.Tx) error {
	return errors.Join(s.InsertIn(ctx, tx), s.contextual.Insert(ctx))
}

func (s *service) setter(ctx context.Context, tx pgx.Tx) error {
	s.portable.Use(tx)
	return s.portable.Insert(ctx)
}
