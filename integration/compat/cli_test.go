package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/release"
)

// The exit codes of cmd/txidem. Both versions must return them, which proves that each call reaches the intended case.
const (
	exitDone        = 0
	exitNo          = 1
	exitUsage       = 2
	exitFailed      = 3
	exitUnreachable = 4
	exitUnknown     = 5
	exitBusy        = 6
	exitInterrupted = 130
)

func TestCLI(t *testing.T) {
	t.Parallel()
	forEachAPI(t, func(t *testing.T, v version) {
		v.compare(t, func(t *testing.T, tree release.Tree) facts {
			s := newSession(t, tree)
			s.failures()
			s.interrupt()
			s.printMigrations()
			s.migrate()
			s.doctor()
			s.inspect()
			s.inFlight()
			s.remove()
			s.importRecords()
			s.partitions()
			return s.facts
		})
	})
}

func (s *session) failures() {
	s.expect(exitUsage, "no-such-command")
	s.expect(exitUsage, "stats --no-such-flag")
	s.expect(exitUsage, "seen")
	s.expect(exitFailed, "TXIDEM_SCHEMA=missing migrate up")
	s.expect(exitUnknown, "seen paid")
	s.expect(exitUnknown, "doctor")
	s.output(exitUnreachable, "stats --dsn host="+s.t.TempDir())
}

func (s *session) interrupt() {
	const line = "doctor --watch 1h --json"
	cmd := s.command(line)
	out, err := cmd.StdoutPipe()
	require.NoError(s.t, err)
	require.NoError(s.t, cmd.Start())
	kill := func() { _ = cmd.Process.Kill() }
	defer kill()
	defer time.AfterFunc(time.Minute, kill).Stop()

	var first json.RawMessage
	require.NoError(s.t, json.NewDecoder(out).Decode(&first))
	s.record(line, first)
	require.NoError(s.t, cmd.Process.Signal(os.Interrupt))
	require.Error(s.t, cmd.Wait())
	require.Equal(s.t, exitInterrupted, cmd.ProcessState.ExitCode())
}

func (s *session) printMigrations() {
	s.expect(exitDone, "migrate print")
	for _, layout := range []string{"--schema shop --table inbox", "--partition-by week", "--babelqueue --table legacy"} {
		for _, format := range []string{"sql", "goose", "tern", "golang-migrate", "atlas"} {
			line := "migrate print --format " + format + " " + layout
			var printed struct{ Files []struct{ Name, Text string } }
			require.NoError(s.t, json.Unmarshal(s.output(exitDone, line), &printed))
			require.NotEmpty(s.t, printed.Files)
			for _, file := range printed.Files {
				s.facts[line+": "+file.Name] = statements(file.Text)
			}
		}
	}
}

func (s *session) migrate() {
	s.expect(exitNo, "migrate status")
	s.expect(exitDone, "migrate up --dry-run")
	s.expect(exitDone, "migrate up")
	s.expect(exitDone, "migrate down --dry-run")
	s.expect(exitDone, "migrate down")
	s.expect(exitDone, "migrate up")
	s.expect(exitDone, "migrate status")
}

// doctor records only the findings of severity broken, because warnings depend on the server's other sessions.
func (s *session) doctor() {
	s.output(exitDone, "doctor")
	s.exec(`ALTER TABLE txidem_messages SET UNLOGGED`)
	var findings []map[string]any
	require.NoError(s.t, json.Unmarshal(s.output(exitNo, "doctor"), &findings))
	findings = slices.DeleteFunc(findings, func(f map[string]any) bool { return f["severity"] != "broken" })
	require.NotEmpty(s.t, findings)
	for _, finding := range findings {
		s.facts.addJSON(fmt.Sprintf("txidem doctor: $[name=%s]", finding["name"]), finding)
	}
	s.exec(`ALTER TABLE txidem_messages SET LOGGED`)
}

func (s *session) inspect() {
	s.exec(`INSERT INTO txidem_messages (message_id, consumer, processed_at, fingerprint, result) VALUES
		('paid', 'ledger', now(), 'sum', '1'), ('kept', 'ledger', now(), NULL, NULL),
		('expired', 'ledger', now() - interval '90 days', NULL, NULL), ('ancient', 'ledger', '2020-06-01', NULL, NULL)`)
	s.exec(`INSERT INTO txidem_messages (message_id, consumer, lease_until, lease_token)
		VALUES ('leased', 'ledger', now() + interval '1 day', 1)`)
	s.exec(`VACUUM ANALYZE txidem_messages`)
	require.Eventually(s.t, func() bool {
		return s.db.Holds(s.t, `SELECT pg_stat_get_last_analyze_time('txidem_messages'::regclass) IS NOT NULL`)
	}, time.Minute, 20*time.Millisecond)

	s.expect(exitDone, "stats")
	s.expect(exitDone, "TXIDEM_RETENTION=ledger=30d stats")
	s.expect(exitDone, "seen paid")
	s.expect(exitNo, "seen new")
	s.expect(exitNo, "seen expired --retention ledger=30d")
	s.expect(exitUnknown, "seen paid --consumer nobody")
	s.expect(exitDone, "replay-check new")
	s.expect(exitNo, "replay-check paid")
	s.expect(exitNo, "replay-check leased")
	s.expect(exitNo, "replay-check new --retention ledger=30d --made 2020-01-01T00:00:00Z")
	s.expect(exitNo, "replay-check new --retention ledger=30d --made 2200-01-01T00:00:00Z")
}

func (s *session) inFlight() {
	ctx := s.t.Context()
	tx, err := s.db.Pool(s.t).Begin(ctx)
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, tx.Rollback(ctx)) }()
	_, err = tx.Exec(ctx, `INSERT INTO txidem_messages (message_id, consumer, processed_at) VALUES ('held', 'ledger', now())`)
	require.NoError(s.t, err)

	s.expect(exitDone, "stats")
	s.expect(exitBusy, "forget held --wait 100ms")

	// replay-check looks for the holder only while it waits, so a busy machine needs a longer wait.
	var out []byte
	for wait := 250 * time.Millisecond; !bytes.Contains(out, []byte(`"held_by"`)); wait *= 4 {
		require.Less(s.t, wait, time.Minute, "replay-check does not print held_by: %s", out)
		out = s.output(exitNo, fmt.Sprint("replay-check held --wait ", wait))
	}
	s.record("replay-check held", out)
}

func (s *session) remove() {
	for _, mode := range []string{" --dry-run", ""} {
		s.expect(exitDone, "forget paid"+mode)
		s.expect(exitDone, "forget new"+mode)
		s.expect(exitDone, "forget --processed-from 2020-01-01T00:00:00Z --processed-to 2021-01-01T00:00:00Z"+mode)
		s.expect(exitDone, "sweep --retention ledger=30d"+mode)
	}
}

func (s *session) importRecords() {
	s.expect(exitDone, "TXIDEM_TABLE=legacy migrate up --babelqueue")
	s.exec(`INSERT INTO legacy (message_id) VALUES ('imported')`)
	s.expect(exitDone, "import --former legacy --retention ledger=30d --dry-run")
	s.expect(exitDone, "import --former legacy --retention ledger=30d")
	s.expect(exitDone, "seen imported")
}

func (s *session) partitions() {
	const env = "TXIDEM_TABLE=weekly TXIDEM_PARTITION_BY=week "
	s.expect(exitDone, env+"migrate up")
	s.expect(exitUnknown, "migrate up --table weekly")
	s.expect(exitDone, env+"maintain --retention ledger=60d --dry-run")
	s.expect(exitDone, env+"maintain --retention ledger=60d")
	made := time.Now().UTC().AddDate(0, 0, -50).Format(time.RFC3339)
	s.exec(`INSERT INTO weekly (message_id, consumer, message_time, processed_at)
		VALUES ('old', 'email', '` + made + `', now())`)
	s.record("seen old", s.output(exitDone, env+"seen old --consumer email --made "+made))
	s.expect(exitDone, env+"maintain --retention ledger=7d") // drops partitions, but keeps the one that email uses
}
