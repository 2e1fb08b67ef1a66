package faults

import (
	"math/rand/v2"
	"os/exec"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// races is how often two workers are given a message at the same moment, on each version of the table.
const races = 100

// meeting is two workers of different versions that are given the same message.
type meeting struct {
	t       *testing.T
	db      *testdb.DB
	side    *pgx.Conn
	first   func() *workerProcess // starts a worker of the version that is in its handler
	second  *workerProcess
	waiting string // the version of the second
	ids     []string
}

// versionsMeet delivers messages to a worker of one version while one of the other is in the handler of each: in every way,
// on a table of version 2 and on one of version 4, and also where there is a record that has expired.
func versionsMeet(t *testing.T, programs map[string]string, first, second string) {
	t.Helper()
	db := testdb.New(t)
	m := &meeting{
		t: t, db: db, side: formerTable(t, db), waiting: second,
		first:  func() *workerProcess { return startProgram(t, exec.Command(programs[first]), db.DSN(), first) },
		second: startProgram(t, exec.Command(programs[second]), db.DSN(), second),
	}
	for _, version := range []int{2, 4} {
		for _, way := range ways {
			m.deliver(way, false)
			m.deliver(way, true)
		}
		m.race()
		report, err := migrations.Apply(t.Context(), m.side, nil)
		require.NoError(t, err)
		require.Equal(t, version, report.From)
	}
	report.injected(transactional, rolled, atHandler, 2*2*len(ways)) // the kills
	requireExactlyOnce(t, rolled, db.Pool(t), m.ids)
}

// deliver has the second worker wait for the first. When that has committed it has a duplicate, and when that is killed it
// takes over.
func (m *meeting) deliver(way string, expired bool) {
	m.t.Helper()
	first := m.first()
	for _, want := range []txidem.Outcome{txidem.Duplicate, txidem.Processed} {
		id := m.newID(expired)
		require.NoError(m.t, first.deliver(id, "Process "+pointHandler))
		require.True(m.t, first.listen().reached)
		require.NoError(m.t, m.second.deliver(id, way+" "+pointNone))
		waitFor(m.t, m.side, `SELECT count(*) = 1 FROM pg_stat_activity
			WHERE datname = current_database() AND application_name = $1 AND wait_event_type = 'Lock'`, m.waiting)
		if want == txidem.Duplicate {
			first.goOn(m.t)
			require.Equal(m.t, answer{outcome: "processed"}, first.listen())
		} else {
			first.Kill()
		}
		require.Equal(m.t, answer{outcome: want.String()}, m.second.listen(), "%s, expired: %t", way, expired)
	}
}

// race gives both workers a message at the same moment that has a record which has expired: one of them replaces it.
func (m *meeting) race() {
	m.t.Helper()
	first := m.first()
	for range races {
		id := m.newID(true)
		require.NoError(m.t, first.deliver(id, ways[rand.IntN(len(ways))]+" "+pointNone))
		require.NoError(m.t, m.second.deliver(id, ways[rand.IntN(len(ways))]+" "+pointNone))
		answers := []answer{first.listen(), m.second.listen()}
		require.ElementsMatch(m.t, []answer{{outcome: "processed"}, {outcome: "duplicate"}}, answers)
	}
	first.Kill()
}

// newID returns the id of a message that has no record, or one that has expired.
func (m *meeting) newID(expired bool) string {
	m.t.Helper()
	id := messageID(len(m.ids))
	m.ids = append(m.ids, id)
	if expired {
		expire(m.t, m.side, id)
	}
	return id
}

// formerTable makes a database what it was before the leases, and returns a connection that no fault is aimed at.
func formerTable(t *testing.T, db *testdb.DB) *pgx.Conn {
	t.Helper()
	prepare(t, db.DSN())
	side := connect(t, db.DSN())
	_, err := migrations.Down(t.Context(), side, nil)
	require.NoError(t, err)
	report, err := migrations.Down(t.Context(), side, nil)
	require.NoError(t, err)
	require.Equal(t, 2, report.To)
	return side
}

// workerRetention is that of the workers.
const workerRetention = 30 * 24 * time.Hour

// expire makes records of messages that were processed too long ago to count, where there is none, and returns how many.
func expire(t *testing.T, conn *pgx.Conn, ids ...string) int64 {
	t.Helper()
	tag, err := conn.Exec(t.Context(), `INSERT INTO txidem_messages (message_id, consumer, processed_at)
		SELECT id, $2, now() - interval '1 year' FROM unnest($1::text[]) AS id ON CONFLICT DO NOTHING`, ids, consumer)
	require.NoError(t, err)
	return tag.RowsAffected()
}
