package http

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	idempotent "github.com/txidem/txidem-go/contrib/http"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

func TestNewRejectsUnusableGuards(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	requireRejected := func(guard *txidem.Guard, err error) {
		t.Helper()
		require.NoError(t, err)
		_, err = idempotent.New(guard, &idempotent.Config{Scope: tenant})
		require.ErrorIs(t, err, txidem.ErrMisuse)
	}
	db := stdlib.OpenDBFromPool(s.pool)
	t.Cleanup(func() { _ = db.Close() })
	requireRejected(txidem.NewSQL(db, &txidem.Config{Consumer: "shop"}))
	requireRejected(txidem.New(s.pool, &txidem.Config{Consumer: "shop", Layout: txidem.LayoutBabelQueue}))
	requireRejected(txidem.New(s.pool, &txidem.Config{Consumer: "shop", Layout: txidem.LayoutPartitioned}))
}

func TestOldKeysAreRejected(t *testing.T) {
	t.Parallel()
	for key, timeOf := range map[string]func(string) (time.Time, bool){
		"0193b0a2-7e1c-7cc3-98c4-dc0c0c07398f": txidem.TimeOfUUIDv7,
		"01FWHE4YDGFK1SHH6W1G60EECF":           txidem.TimeOfULID,
		"order@2024-12-10": func(id string) (time.Time, bool) {
			made, err := time.Parse("order@2006-01-02", idempotent.KeyOf(id))
			return made, err == nil
		},
	} {
		s := newShop(t, func(c *txidem.Config) { c.Retention, c.MessageTime = time.Hour, timeOf })
		requireProblem(t, http.StatusBadRequest, "Idempotency-Key is out of date", post(t, s.serve(s.keys.Handle(charge)), key, ""))
		s.requireCharges(0)
	}
}

func TestKeysInAPartitionedTable(t *testing.T) {
	t.Parallel()
	s := newShop(t, func(c *txidem.Config) {
		c.Table, c.Layout, c.MessageTime = "keys", txidem.LayoutPartitioned, txidem.TimeOfUUIDv7
	})
	cfg := &migrations.Config{Table: "keys", PartitionBy: migrations.Month}
	_, err := migrations.Apply(t.Context(), s.pool, cfg)
	require.NoError(t, err)
	_, err = migrations.Maintain(t.Context(), s.pool, cfg, migrations.MaintainOptions{})
	require.NoError(t, err)

	server, key := s.serve(s.keys.Handle(charge)), fmt.Sprintf("%012x7cc398c4dc0c0c07398f", time.Now().UnixMilli())
	require.Equal(t, http.StatusCreated, post(t, server, key, "").status)
	require.True(t, post(t, server, key, "").replayed())
	require.NoError(t, s.guard.Forget(t.Context(), idempotent.MessageID("acme", key)))
	require.False(t, post(t, server, key, "").replayed())
	s.requireCharges(2)
}
