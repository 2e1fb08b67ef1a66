package cli

import (
	"bufio"
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
	"github.com/txidem/txidem-go/cmd/txidem/internal/quote"
)

// answer is what a command prints: its fields as JSON, or a text for people.
type answer interface {
	text(w *printer)
}

// longAnswer is an answer that writes its JSON piece by piece, because it is too large to encode in memory.
type longAnswer interface {
	streamJSON(w *printer)
}

// print writes the answer of a command to its standard output.
func (a *app) print(c *cobra.Command, v answer) error {
	w := newPrinter(c)
	switch long, isLong := v.(longAnswer); {
	case !a.json:
		v.text(w)
	case isLong:
		long.streamJSON(w)
	default:
		document, err := encodeJSON(v)
		if err != nil {
			return err
		}
		w.verbatim(document, "\n")
	}
	return w.out.Flush()
}

// answer prints, and ends the command with No unless it is a yes.
func (a *app) answer(c *cobra.Command, v answer, yes bool) error {
	if err := a.print(c, v); err != nil || yes {
		return err
	}
	return errNo
}

func encodeJSON(v any) (string, error) {
	var document strings.Builder
	encoder := json.NewEncoder(&document)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(v)
	return quote.JSON(strings.TrimSuffix(document.String(), "\n")), err
}

// notef writes one line to the standard error: an error, a warning or a summary.
func notef(c *cobra.Command, format string, args ...any) {
	c.PrintErrln("txidem:", quote.Terminal(parse.Redact(fmt.Sprintf(format, args...))))
}

// printer writes to the standard output, and escapes what a terminal would interpret. Flush reports write errors.
type printer struct{ out *bufio.Writer }

func newPrinter(c *cobra.Command) *printer { return &printer{out: bufio.NewWriter(c.OutOrStdout())} }

func (w *printer) linef(format string, args ...any) {
	w.verbatim(quote.Terminal(fmt.Sprintf(format, args...)), "\n")
}

// table writes rows in aligned columns.
func (w *printer) table(rows [][]any) {
	aligned := tabwriter.NewWriter(w.out, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = quote.Terminal(fmt.Sprint(cell))
		}
		_, _ = fmt.Fprintln(aligned, strings.Join(cells, "\t"))
	}
	_ = aligned.Flush()
}

// verbatim is for text that is already safe.
func (w *printer) verbatim(texts ...string) {
	for _, text := range texts {
		_, _ = w.out.WriteString(text)
	}
}
