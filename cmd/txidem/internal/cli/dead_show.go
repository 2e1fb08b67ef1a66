package cli

import (
	"cmp"
	"os"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"golang.org/x/term"
)

const aboutDeadShow = `Show dead letters in detail, with the complete error. The command pages like
txidem dead list, and exits with 1 if no letter matches.

The key, headers, properties and body can hold personal data, so they are shown
only with --content. Control characters and invalid UTF-8 are escaped. In JSON,
these values and the ref are exact: a string if the value is valid UTF-8, null if
it is absent, and otherwise {"base64": "..."}.

--body writes the exact body of one letter, and nothing else, to a file or pipe.
It exits with 1 if the letter has none: the fields of a Redis entry are headers.` + aboutFilters

func newDeadShow(a *app) *cobra.Command {
	l := &listing{app: a, text: printLetterDetails}
	var withContent, body bool
	c := &cobra.Command{
		Use:   "show [LETTER...]",
		Short: "Show dead letters in detail",
		Long:  aboutDeadShow,
		Example: `  txidem dead show --id payment-42 --content
  txidem dead show --all --content --json > letters.json   # a complete copy
  txidem dead show 17 --body > message.bin`,
		RunE: func(c *cobra.Command, args []string) error {
			if body {
				return a.writeBody(c, &l.flags, args, withContent)
			}
			l.flags.limitTo(letterPage)
			return a.withLetters(c, &l.flags, args, func(s selection) error {
				s.filter.OmitContent = !withContent
				if err := l.print(c, s); err != nil || l.printed > 0 {
					return err
				}
				return errNo
			})
		},
	}
	l.addFlags(c)
	c.Flags().BoolVar(&withContent, "content", false, "include the key, headers, properties and body")
	c.Flags().BoolVar(&body, "body", false, "write only the body, unescaped")
	return c
}

func (a *app) writeBody(c *cobra.Command, f *letterFlags, args []string, withContent bool) error {
	if a.json || withContent {
		return usage("--body cannot be combined with --json or --content")
	}
	if term.IsTerminal(int(os.Stdout.Fd())) {
		return usage("--body writes unescaped bytes: redirect it to a file or pipe, or use --content")
	}
	return a.withLetters(c, f, args, func(s selection) error {
		s.filter.Limit, s.filter.OmitContent = 1, false
		letters, err := s.store.List(c.Context(), s.filter)
		if err != nil {
			return err
		}
		if len(letters) == 0 {
			return fail(No, "%s", s.none)
		}
		s.filter.After = letters[0].ID
		next, err := s.continuation(c.Context(), s.filter)
		if err != nil {
			return err
		}
		if next != 0 && f.filter.Limit != 1 {
			return usage("--body needs one letter, but several match: pass its number from txidem dead list")
		}
		if letters[0].Body == nil {
			return fail(No, "letter %d has no body, as for a Redis entry or a Kafka tombstone: to save it, use --content --json", letters[0].ID)
		}
		_, err = c.OutOrStdout().Write(letters[0].Body)
		return err
	})
}

func printLetterDetails(w *printer, page []letter, first bool) {
	for i, l := range page {
		if i > 0 || !first {
			w.linef("")
		}
		w.linef("letter %d", l.Number)
		w.detail("state", l.state())
		w.detail("consumer", l.Consumer)
		w.detail("source", l.Source)
		w.detail("ref", l.Ref.String())
		w.detail("message id", cmp.Or(l.MessageID, "(unknown)"))
		w.detail("cause", string(l.Cause))
		w.detail("failed at", moment(&l.FailedAt))
		w.detail("last failed", moment(&l.LastFailedAt)+", after "+english.Plural(l.Attempts, "attempt", ""))
		w.detailLines("error", l.Error)
		w.detail("size", english.Plural(l.Size, "byte", ""))
		if l.Content == nil {
			w.detail("content", "(use --content to show it)")
		} else {
			l.Content.text(w)
		}
	}
}

func (c *content) text(w *printer) {
	w.detail("key", c.Key.String())
	for _, f := range c.Headers {
		w.detail("header", f.Name.String()+": "+f.Value.String())
	}
	for _, f := range c.Properties {
		w.detail("property", f.Name.String()+": "+f.Value.String())
	}
	w.detailLines("body", c.Body.String())
}

func (w *printer) detail(label, value string) { w.linef("  %-11s  %s", label, value) }

// detailLines indents the lines of a value, so that none can pass for another detail.
func (w *printer) detailLines(label, value string) {
	for line := range strings.SplitSeq(value, "\n") {
		w.detail(label, line)
		label = ""
	}
}
