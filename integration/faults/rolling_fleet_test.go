package faults

import (
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

const (
	fleetSize      = 4
	faultsPerStep  = 6   // how many sessions are ended between two steps of the deploy
	expiredPerStep = 100 // how many of the next messages have a record that has expired
)

// fleet is a service under load whose workers are replaced, one by one, by those of another version. The test itself is one
// more instance of today's, which leases messages.
type fleet struct {
	t        *testing.T
	db       *testdb.DB
	programs map[string]string // by version
	side     *pgx.Conn
	guard    *txidem.Guard
	q        *queue
	seen     *sightings

	instances []*instance
	running   sync.WaitGroup
	migrated  bool
	leased    map[int]*txidem.Lease // by message
	expired   int64                 // records
}

// newFleet starts the service as it was: the table has version 2, and the workers are those of before.
func newFleet(t *testing.T, programs map[string]string) *fleet {
	t.Helper()
	db := testdb.New(t)
	f := &fleet{
		t: t, db: db, programs: programs, side: formerTable(t, db), q: newQueue(unlimited, 1),
		guard: newGuard(t, db.Pool(t), func(c *txidem.Config) { c.Retention = workerRetention }),
		seen:  newSightings(), leased: map[int]*txidem.Lease{},
	}
	t.Cleanup(func() {
		f.q.stop()
		f.running.Wait()
	})
	for range fleetSize {
		i := &instance{f: f}
		i.version.Store(before)
		f.instances = append(f.instances, i)
		f.running.Go(i.run)
	}
	f.work()
	return f
}

// migrate brings the columns of the leases.
func (f *fleet) migrate() {
	f.t.Helper()
	report, err := migrations.Apply(f.t.Context(), f.side, nil)
	require.NoError(f.t, err)
	require.Equal(f.t, 2, report.From)
	f.migrated = true
	f.work()
}

// replace replaces the workers.
func (f *fleet) replace(version string) {
	f.t.Helper()
	for _, i := range f.instances {
		i.version.Store(version)
		f.work()
	}
}

// work lets the service go on for a while, with sessions that end, leases, and records that have expired.
func (f *fleet) work() {
	f.t.Helper()
	f.expireNext()
	for range faultsPerStep {
		if f.migrated {
			f.confirmLeases()
			f.lease(txidem.MinLease)
			f.lease(txidem.MaxLease)
		}
		f.endSession()
		acked, _ := f.q.counts()
		f.q.waitAcked(acked + messagesPerFault)
	}
}

// expireNext gives some of the messages that come next a record that has expired.
func (f *fleet) expireNext() {
	f.t.Helper()
	next, _ := f.q.counts()
	var ids []string
	for n := range expiredPerStep {
		ids = append(ids, messageID(next+2*n))
	}
	f.expired += expire(f.t, f.side, ids...)
}

// endSession ends a session of the workers, one that is in a transaction if there is one.
func (f *fleet) endSession() {
	f.t.Helper()
	tag, err := f.side.Exec(f.t.Context(), `SELECT pg_terminate_backend(pid) FROM (SELECT pid FROM pg_stat_activity
		WHERE datname = current_database() AND application_name IN ($1, $2)
		ORDER BY xact_start IS NULL, random() LIMIT 1) AS victim`, before, after)
	require.NoError(f.t, err)
	f.seen.add(sessionsEnded, int(tag.RowsAffected()))
}
