package faults

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A process whose very first write stalls cannot ask the server anything more, and still must not ack.
func TestSeenSetLosesThePrimaryWhileItWaits(t *testing.T) {
	t.Parallel()
	p := startPair(t, "sync")
	stopReceiving(t, p)
	c, result := newClient(t, p.primary.DSN()), make(chan error, 1)
	go func() { result <- otherEntryPoints["WrapSeen"](context.WithoutCancel(t.Context()), c, "m") }()
	waitFor(t, connect(t, p.dsn), `SELECT count(*) = 1 `+waitingForStandby)
	p.primary.Kill()
	require.ErrorIs(t, await.Receive(t, "the delivery", result), txidem.ErrNotReplicated)
}

// Without pg_read_all_stats, only its name tells an asynchronous standby from the synchronous one.
func TestAsynchronousStandbyConfirmsNothing(t *testing.T) {
	t.Parallel()
	p := startPair(t, "async")
	admin := connect(t, p.dsn)
	require.NoError(t, fixture.ErrorOf(admin.Exec(t.Context(), `CREATE ROLE app LOGIN; GRANT ALL ON txidem_messages, debits, credits TO app`)))
	var name string
	require.NoError(t, admin.QueryRow(t.Context(), `SELECT application_name FROM pg_stat_replication`).Scan(&name))
	deliver := func(standbys string) error {
		alterSystem(t, admin, `SET synchronous_standby_names = '`+standbys+`'`)
		c := newClient(t, strings.Replace(p.primary.DSN(), "postgres@", "app@", 1))
		return c.runSQL(t.Context(), c.pq, standbys)
	}
	require.NoError(t, deliver(`ANY 1 (absent, "`+strings.ToUpper(name)+`")`))
	p.cancelWaits(t)
	require.ErrorIs(t, deliver(`absent`), txidem.ErrNotReplicated)
	require.ErrorIs(t, deliver(`FIRST 2 (absent, "`+name+`")`), txidem.ErrNotReplicated)
}
