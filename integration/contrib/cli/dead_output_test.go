package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestDeadListPages(t *testing.T) {
	t.Parallel()
	d := newLetterDB(t)
	fillLetters(t, d.pool, 2100)
	r := d.run(t, "dead", "list")
	assert.Equal(t, 1+50, strings.Count(r.out, "\n"))
	assert.Contains(t, r.errOut, "--after 50")

	first, next := d.page(t, "--limit", "1050")
	require.Equal(t, int64(1050), *next)
	second, next := d.page(t, "--limit", "1050", "--after", "1050")
	assert.Nil(t, next, "a full page can be the last")
	assert.Equal(t, d.where(t, "true"), append(first, second...))

	all, next := d.page(t, "--all")
	assert.Equal(t, d.where(t, "true"), all)
	assert.Nil(t, next)
	assert.Equal(t, 1+2100, strings.Count(d.ok(t, "dead", "list", "--all"), "\n"))
}

// The first page does not fit into the pipe, so the command cannot finish before the signal.
func TestDeadListResumesAfterAnInterrupt(t *testing.T) {
	t.Parallel()
	d := newLetterDB(t)
	fillLetters(t, d.pool, 10_000)
	path, err := binary()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), path, "dead", "list", "--all", "--json")
	cmd.Env = d.env
	pipe, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	out := bufio.NewReader(pipe)
	_, err = out.Peek(1)
	require.NoError(t, err)
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	var answer struct {
		Letters   []struct{}
		NextAfter int `json:"next_after"`
	}
	require.NoError(t, json.NewDecoder(out).Decode(&answer))
	require.Error(t, cmd.Wait())
	assert.Equal(t, 130, cmd.ProcessState.ExitCode())
	assert.Positive(t, answer.NextAfter)
	assert.Len(t, answer.Letters, answer.NextAfter)
}

func TestDeadJSONKeys(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	alter(t, d.pool, `UPDATE txidem_dead_letters SET failed_at = '2026-01-31 12:00+01', last_failed_at = '2026-01-31 13:00+01', attempts = 2`)
	assert.JSONEq(t, `{"next_after": null, "letters": [{"letter": 4, "consumer": "email", "source": "charges", "ref": "0",
		"message_id": "a", "cause": "permanent", "error": "no address", "attempts": 2, "size_bytes": 1, "marked": false,
		"failed_at": "2026-01-31T11:00:00Z", "last_failed_at": "2026-01-31T12:00:00Z"}]}`, d.ok(t, "dead", "list", "4", "--json"))

	const count = `"letters": 1, "marked": 0, "oldest_failed_at": "2026-01-31T11:00:00Z", "oldest_age_seconds": 1, "due_since": null`
	stats := regexp.MustCompile(`(seconds": )\d{5,}`).ReplaceAllString(d.ok(t, "dead", "stats", "4", "--json"), "${1}1")
	assert.JSONEq(t, `{`+count+`, "more_groups": false, "sources": [{`+count+`, "consumer": "email", "source": "charges"}],
		"groups": [{`+count+`, "consumer": "email", "source": "charges", "cause": "permanent", "pattern": "no address"}]}`, stats)
	assert.JSONEq(t, `{"letters": 0, "marked": 0, "oldest_failed_at": null, "oldest_age_seconds": 0, "due_since": null,
		"sources": [], "groups": [], "more_groups": false}`, d.ok(t, "dead", "stats", "99", "--json"))
}

func TestDeadStats(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	alter(t, d.pool, `UPDATE txidem_dead_letters SET retry_at = now() - interval '7 minutes' WHERE id = 2`)
	out := d.ok(t, "dead", "stats", "--limit", "3")
	assert.Contains(t, out, "4 dead letters, 1 marked for retry; the oldest failed 40d0h ago\n")
	assert.Regexp(t, `\nledger +charges +2 +1 +40d0h +7min\n`, out)
	assert.Regexp(t, `PATTERN\n2 +40d0h +ledger +charges +exhausted +'account # is frozen'\n`, out)
	assert.NotContains(t, out, "left out")
	assert.Contains(t, d.ok(t, "dead", "stats", "--limit", "2"), "left out")

	stats := d.object(t, 0, "dead", "stats", "--limit", "1")
	assert.EqualValues(t, 4, stats["letters"], "the limit does not apply to the totals")
	assert.Len(t, stats["groups"], 1)
	assert.Equal(t, true, stats["more_groups"])
}

func TestDeadPatternCanBePasted(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	for i, text := range []string{"can't pay $HOME `pwd` \\ 12", "-tab\there \x1b[m \xff 12", strings.Repeat("é", 300) + " 12"} {
		source := fmt.Sprint("odd", i)
		d.put(t, "ledger", deadletter.Letter{Source: source, Cause: "permanent", Error: text})
		_, pattern, _ := strings.Cut(d.ok(t, "dead", "stats", "--source", source), " permanent  ")
		assert.Equal(t, "1 letter discarded\n", d.bash(t, "txidem dead discard --error "+pattern))
	}
	assert.Equal(t, []int64{1, 2, 3, 4}, d.where(t, "true"))
}

func TestDeadContent(t *testing.T) {
	t.Parallel()
	d := newLetterDB(t)
	d.put(t, "ledger", deadletter.Letter{
		Source: "charges", Ref: "\xff", Key: []byte("secret key"), Body: []byte("secret <body>\x00\n\uFFFD"),
		Headers:    deadletter.Fields{{Name: "secret", Value: []byte{}}, {Name: "secret"}, {Name: "\xfe", Value: []byte("secret\xff")}},
		Properties: deadletter.Fields{{Name: "subject", Value: []byte("secret")}},
	}, deadletter.Letter{Source: "charges"})
	for _, line := range []string{"dead list", "dead list --json", "dead show", "dead show --json", "dead stats", "doctor"} {
		assert.NotContains(t, d.ok(t, strings.Fields(line)...), "secret", line)
	}
	var shown struct {
		Letters []struct{ Ref, Content json.RawMessage }
	}
	require.NoError(t, json.Unmarshal([]byte(d.ok(t, "dead", "show", "--content", "--json")), &shown))
	assert.JSONEq(t, `{"base64": "/w=="}`, string(shown.Letters[0].Ref))
	assert.JSONEq(t, `{"key": "secret key", "body": "secret <body>\u0000\n\ufffd", "properties": [{"name": "subject", "value": "secret"}],
		"headers": [{"name": "secret", "value": ""}, {"name": "secret", "value": null},
		{"name": {"base64": "/g=="}, "value": {"base64": "c2VjcmV0/w=="}}]}`, string(shown.Letters[0].Content))
	assert.JSONEq(t, `{"key": null, "headers": [], "properties": [], "body": null}`, string(shown.Letters[1].Content))
	assert.Contains(t, d.ok(t, "dead", "show", "1", "--content"), `
  key          secret key
  header       secret: (empty)
  header       secret: (none)
  header       \xfe: secret\xff
  property     subject: secret
  body         secret <body>\x00
               \ufffd
`)
	d.fails(t, 1, []string{"dead", "show", "3"}, "no dead letters match")
}

func TestDeadBody(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	body := bytes.Repeat([]byte("\x00\xff\r\n"), need.Size(1<<20, 16<<20)/4)
	d.put(t, "ledger", deadletter.Letter{Source: "large", Body: body})
	assert.True(t, bytes.Equal(body, []byte(d.ok(t, "dead", "show", "5", "--body"))))
	text := d.ok(t, "dead", "show", "5", "--content")
	assert.Less(t, len(text), 200_000)
	assert.Contains(t, text, "cut at 16 KiB")

	d.fails(t, 2, []string{"dead", "show", "--id", "a", "--body"}, "several match")
	d.fails(t, 2, []string{"dead", "show", "5", "--body", "--json"}, "cannot be combined")
	d.fails(t, 1, []string{"dead", "show", "6", "--body"}, "no dead letters match")
	d.fails(t, 1, []string{"dead", "show", "1", "--body"}, "has no body", "--content --json")
}

func TestDeadTerminalEscapes(t *testing.T) {
	t.Parallel()
	const text = "a\x1b[J\u009b\u202e\x7f\t\rb"
	d := newLetterDB(t)
	fields := deadletter.Fields{{Name: text, Value: []byte(text)}}
	d.put(t, text, deadletter.Letter{
		Source: text, Ref: text, MessageID: text, Cause: text, Error: text + "\nletter 2", Key: []byte(text), Body: []byte(text),
		Headers: fields, Properties: fields,
	})
	alter(t, d.pool, `UPDATE txidem_dead_letters SET retry_at = now() - interval '1 hour'`)
	cli := d.withEnv("TXIDEM_CONSUMER=" + text)
	for _, line := range []string{"dead list", "dead show --content", "dead stats", "doctor", "dead retry --all --wait 1ms", "dead discard"} {
		for _, format := range []string{"--json=false", "--json"} {
			r := cli.run(t, append(strings.Fields(line), format)...)
			assert.False(t, strings.ContainsAny(r.out+r.errOut, "\x1b\u009b\u202e\x7f\t\r"), "%s: %q", line, r.out+r.errOut)
			assert.Contains(t, r.out+r.errOut, `[J`, line)
			assert.NotContains(t, r.out, "\nletter 2", line)
		}
	}
	assert.Equal(t, text, cli.object(t, 0, "dead", "list")["letters"].([]any)[0].(map[string]any)["message_id"])
}
