package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem/deadletter"
)

const aboutDeadList = `List dead letters, oldest first, without their content. STATE is "marked" from
txidem dead retry until the retry has ended, and otherwise "failed".

The command prints the first 50 letters. If there are more, it prints the value
of --after for the next page ("next_after" in JSON). --all streams any number of
letters.` + aboutFilters

// letterPage is how many letters list and show print by default.
const letterPage = 50

func newDeadList(a *app) *cobra.Command {
	l := &listing{app: a, text: printLetterRows}
	c := &cobra.Command{
		Use:   "list [LETTER...]",
		Short: "List dead letters",
		Long:  aboutDeadList,
		Example: `  txidem dead list --consumer ledger --since 2h
  txidem dead list --all --json | jq -r '.letters[].message_id'`,
		RunE: func(c *cobra.Command, args []string) error {
			l.flags.limitTo(letterPage)
			return a.withLetters(c, &l.flags, args, func(s selection) error { return l.print(c, s) })
		},
	}
	l.addFlags(c)
	return c
}

// listing prints letters page by page, so that its memory does not depend on their number.
type listing struct {
	*app
	flags   letterFlags
	text    func(w *printer, page []letter, first bool)
	printed int
}

func (l *listing) addFlags(c *cobra.Command) {
	l.flags.addFlags(c, fmt.Sprintf("print at most this `number` of letters (default %d)", letterPage), "print all matching letters")
}

// print leaves a complete JSON document after an error too, from which the listing can be resumed.
func (l *listing) print(c *cobra.Command, s selection) error {
	w := newPrinter(c)
	next, err := l.printPages(c.Context(), w, s)
	switch {
	case err != nil && l.printed == 0:
		return err
	case l.json:
		l.endJSON(w, next)
	case next != 0 && err != nil:
		notef(c, "the list is incomplete: continue with --after %d", next)
	case next != 0:
		notef(c, "more letters match: use --after %d for the next page, or --all", next)
	case l.printed == 0:
		notef(c, "%s", s.none)
	}
	return cmp.Or(err, w.out.Flush())
}

func (l *listing) printPages(ctx context.Context, w *printer, s selection) (next int64, err error) {
	return s.pages(ctx, func(stored []deadletter.Letter) error {
		page := make([]letter, len(stored))
		for i, one := range stored {
			page[i] = newLetter(one, !s.filter.OmitContent)
		}
		if !l.json {
			l.text(w, page, l.printed == 0)
		} else if err := l.printJSON(w, page); err != nil {
			return err
		}
		l.printed += len(page)
		return w.out.Flush()
	})
}

const beginLetters = "{\n  \"letters\": ["

func (l *listing) printJSON(w *printer, page []letter) error {
	for i, one := range page {
		document, err := encodeJSON(one)
		if err != nil {
			return err
		}
		before := ","
		if l.printed+i == 0 {
			before = beginLetters
		}
		w.verbatim(before, "\n    ", strings.ReplaceAll(document, "\n", "\n    "))
	}
	return nil
}

func (l *listing) endJSON(w *printer, next int64) {
	before, after := "\n  ", "null"
	if l.printed == 0 {
		before = beginLetters
	}
	if next != 0 {
		after = strconv.FormatInt(next, 10)
	}
	w.verbatim(before, "],\n  \"next_after\": ", after, "\n}\n")
}

func printLetterRows(w *printer, page []letter, first bool) {
	rows := make([][]any, 0, len(page)+1)
	if first {
		rows = append(rows, []any{"LETTER", "FAILED AT", "STATE", "CONSUMER", "SOURCE", "MESSAGE ID", "ERROR"})
	}
	for _, l := range page {
		rows = append(rows, []any{l.Number, moment(&l.FailedAt), l.state(), l.Consumer, l.Source, cmp.Or(l.MessageID, "-"), headline(l.Error)})
	}
	w.table(rows)
}

// headline returns the beginning of an error's first line.
func headline(text string) string {
	const width = 120
	text = strings.TrimSpace(text)
	line, _, _ := strings.Cut(text, "\n")
	if short := fmt.Sprintf("%.*s", width, line); short != text {
		return short + "…"
	}
	return text
}
