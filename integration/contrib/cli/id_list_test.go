package cli

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var listCommands = []string{"seen", "replay-check", "forget"}

// reading returns a call for consumer ledger with a list on the standard input.
func (l *ledger) reading(list string) call {
	return call{env: append(on(l.db).env, "TXIDEM_CONSUMER=ledger"), stdin: list}
}

func TestIDListEncodings(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	for name, list := range map[string]string{
		"BOM":                  "\ufeffa\r\né\r\n",
		"CR":                   "a\ré\r",
		"blank lines":          "\na\n \t\né",
		"UTF-16LE":             "\xff\xfea\x00\r\x00\n\x00\xe9\x00",
		"UTF-16BE":             "\xfe\xff\x00a\x00\n\x00\xe9",
		"UTF-16LE without BOM": "a\x00\n\x00\xe9\x00",
	} {
		l.processed(t, 0, "a", "é")
		assert.Equal(t, result{0, "a: forgotten\né: forgotten\n", "txidem: ids: 2; forgotten: 2\n"},
			l.reading(list).run(t, "forget", "-"), name)
		assert.Empty(t, l.records(t), name)
	}
}

func TestSeenAndReplayCheckReadLists(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "a")
	assert.Equal(t, result{1, "a: seen\nb: not seen\n", "txidem: ids: 2; not seen: 1; seen: 1\n"},
		l.reading("\ufeffa\r\nb\r\n").run(t, "seen", "-"))
	assert.Len(t, l.reading("a\n").object(t, 0, "seen", "-")["messages"], 1)
	assert.Equal(t, map[string]any{"duplicate": 1.0, "would run": 1.0}, l.reading("a\nb").object(t, 1, "replay-check", "-")["summary"])
	l.reading("b\nc").object(t, 0, "replay-check", "-")
	l.reading("").fails(t, 2, []string{"seen", "-"}, "no ids")
}

func TestPaddedAndQuotedIDs(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.processed(t, 0, "a", "b", `c"d`, " b", "é", "x,y")
	for _, list := range []string{
		" message_id \n------------\n a\n(1 row)\n", " a  | ledger", `"a"`, "'a',", `"c""d"`, `  "c\"d",`, "“a”", "a\u00a0",
		"\ufeffa", "a;", "1,a,ledger", "a\tledger", `="a"`, `["a"]`, "e\u0301", "\x1b[01;31ma\x1b[m", "a|7", "7|a", "x,y|7",
	} {
		l.reading("b\n"+list).fails(t, 2, []string{"forget", "-"}, "only after trimming or unquoting")
	}
	for command, code := range map[string]int{"seen": 1, "replay-check": 0, "forget": 0} {
		for _, id := range []string{"a\r", "a,refund", "a;2", "a|7"} {
			l.reading("").fails(t, code, []string{command, id}, "warning", strconv.Quote(id)+" matches", `as "a"`)
		}
	}
	assert.Len(t, l.records(t), 6)
	assert.Equal(t, " a: no record\n", l.reading("").ok(t, "forget", "--verbatim", " a"))
	assert.Equal(t, " b: forgotten\n", l.reading("").ok(t, "forget", " b"), "an exact match is no mistake")
}

func TestInvalidIDLists(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "a")
	for list, says := range map[string]string{
		"a\r\n" + strings.Repeat("x", 1025): "line 2 exceeds the id limit of 1024 bytes",
		"a\n" + strings.Repeat("x,", 1<<20): "line 2 exceeds the id limit of 1024 bytes",
		"a\n\ncaf\xe9":                      "line 3 is not valid text",
		"\xff\xfea\x00\n\x00b":              "line 2 is not valid UTF-16",
	} {
		for _, command := range listCommands {
			l.reading(list).fails(t, 2, []string{command, "-"}, says)
		}
	}
	l.reading(strings.Repeat("a\n", 100_001)).fails(t, 2, []string{"seen", "-"}, "more than 100000 ids")
	assert.Equal(t, []string{"a"}, l.records(t))
}

func TestForgetDeletesInBatches(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	alter(t, l.pool, `INSERT INTO txidem_messages SELECT n, 'ledger', now() FROM generate_series(1, 2500) AS n`,
		`CREATE TABLE deletions (xact xid8 DEFAULT pg_current_xact_id())`,
		`CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO deletions DEFAULT VALUES; RETURN NULL; END'`,
		`CREATE TRIGGER note AFTER DELETE ON txidem_messages EXECUTE FUNCTION note()`)
	assert.Len(t, l.reading(strings.Join(l.records(t), "\n")).object(t, 0, "forget", "-")["forgotten"], 2500)
	assert.Empty(t, l.records(t))
	var transactions int
	require.NoError(t, l.pool.QueryRow(t.Context(), `SELECT count(DISTINCT xact) FROM deletions`).Scan(&transactions))
	assert.GreaterOrEqual(t, transactions, 2)
	assert.Less(t, transactions, 50) // a slow server gets smaller batches
}
