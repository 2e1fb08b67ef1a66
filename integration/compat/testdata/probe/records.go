package main

import (
	"context"
	"time"

	"github.com/txidem/txidem-go/txidem"
)

func mustLease(ctx context.Context, g *txidem.Guard, id string) *txidem.Lease {
	lease, _, err := g.Lease(ctx, id, time.Hour)
	return must(lease, err)
}

func (a app) leases(ctx context.Context) {
	g := a.guard()
	first := mustLease(ctx, g, "takeover")
	fact("Lease.Extend").is(first.ID(), first.Extend(ctx, 2*time.Hour))
	must(a.pool.Exec(ctx, "UPDATE txidem_messages SET lease_until = now() - interval '1 hour' WHERE message_id = 'takeover'"))
	second := mustLease(ctx, g, "takeover")
	fact("Lease.Token increases").is(second.Token() > first.Token())
	fact("Lease.Extend, lost").is(first.Extend(ctx, time.Hour))
	fact("Lease.Confirm, lost").is(first.Confirm(ctx))
	fact("Lease.Release, lost").is(first.Release(ctx))
	fact("Lease.Confirm").is(second.Confirm(ctx))
}

func (a app) removal(ctx context.Context) {
	g := a.guard(func(c *txidem.Config) { c.Consumer = "removal" })
	for _, id := range []string{"expired 1", "expired 2", "a", "b", "c"} {
		check(g.Remember(ctx, id))
	}
	must(a.pool.Exec(ctx, "UPDATE txidem_messages SET processed_at = '2020-01-01' WHERE message_id LIKE 'expired _'"))
	fact("Process, expired").is(g.Process(ctx, "expired 1", succeed))
	swept, err := g.Sweep(ctx, txidem.SweepOptions{})
	fact("Sweep").is(swept.Deleted, swept.Busy, err)
	fact("ForgetMany").is(g.ForgetMany(ctx, []string{"a", "b", "unknown"}))
	swept, err = g.ForgetBetween(ctx, time.Now().Add(-time.Hour), time.Now().Add(time.Hour), txidem.SweepOptions{})
	fact("ForgetBetween").is(swept.Deleted, swept.Busy, err)
}

func (a app) move(ctx context.Context) {
	former := a
	former.store = "babelqueue"
	former.migrate(ctx)
	check(former.guard().Remember(ctx, "moved"))
	_, table := former.configs()
	moved, err := a.guard(func(c *txidem.Config) { c.Former = table.Table }).Move(ctx, txidem.MoveOptions{})
	fact("Move").is(moved.Copied, moved.Left, err)
	fact("Process, moved").is(a.guard().Process(ctx, "moved", succeed))
}

func storeContract(ctx context.Context, name fact, s txidem.ClaimingStore) {
	id := string(name)
	(name + ".Seen, new").is(s.Seen(ctx, id))
	(name + ".Claim, new").is(s.Claim(ctx, id))
	(name + ".Claim, claimed").is(s.Claim(ctx, id))
	(name + ".Release").is(s.Release(ctx, id))
	(name + ".Claim, released").is(s.Claim(ctx, id))
	(name + ".Remember").is(s.Remember(ctx, id))
	(name + ".Seen, remembered").is(s.Seen(ctx, id))
	(name + ".Claim, remembered").is(s.Claim(ctx, id))
	(name + ".Forget").is(s.Forget(ctx, id))
	(name + ".Seen, forgotten").is(s.Seen(ctx, id))
}
