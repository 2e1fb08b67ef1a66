package demo

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/txidem/txidem-go/examples/payments/internal/worker"
)

// table has one column per handler and one row per measurement, so that it fits in 80 characters.
type table struct {
	name  string
	title func(worker.Mode) string
	rows  []row
}

type row struct {
	label string
	cell  func(Result) string
}

var chargeTable = table{"CHARGES", worker.Mode.Title, []row{
	{"Distinct messages", func(r Result) string { return strconv.Itoa(r.Messages) }},
	{"Deliveries", func(r Result) string { return strconv.Itoa(r.Deliveries) }},
	{"Workers killed", func(r Result) string { return strconv.Itoa(r.Kills) }},
	{"  between COMMIT and ack", func(r Result) string { return strconv.Itoa(r.AfterCommit) }},
	{"Charges made", func(r Result) string { return strconv.Itoa(r.Charges) }},
	{"Charged more than once", func(r Result) string { return strconv.Itoa(r.Twice) }},
	{"Never charged", func(r Result) string { return strconv.Itoa(r.Lost) }},
	{"Amount overcharged", func(r Result) string { return cents(r.Overcharged) }},
	{"Unbalanced in the ledger", func(r Result) string { return strconv.Itoa(r.Unbalanced) }},
}}

var receiptTable = table{"EMAIL RECEIPTS", worker.Mode.MailTitle, []row{
	{"Receipts sent", func(r Result) string { return strconv.Itoa(r.Receipts.Mailed) }},
	{"Sent more than once", func(r Result) string { return strconv.Itoa(r.Receipts.Twice) }},
	{"  after a worker was killed", func(r Result) string { return strconv.Itoa(r.Receipts.Killed) }},
	{"Never sent", func(r Result) string { return strconv.Itoa(r.Receipts.Lost) }},
}}

// WriteTables writes the table of charges and the table of receipts, with one column per result.
func WriteTables(w io.Writer, results []Result) error {
	_, err := io.WriteString(w, chargeTable.render(results)+"\n"+receiptTable.render(results))
	return err
}

func (t table) render(results []Result) string {
	var text strings.Builder
	for _, line := range append(t.header(), t.rows...) {
		fmt.Fprintf(&text, "%-27s", line.label)
		for _, r := range results {
			fmt.Fprintf(&text, " %13s", line.cell(r))
		}
		text.WriteString("\n")
	}
	return text.String()
}

// header breaks each title into two rows at its first space.
func (t table) header() []row {
	return []row{
		{"", func(r Result) string {
			first, _, _ := strings.Cut(t.title(r.Mode), " ")
			return first
		}},
		{t.name, func(r Result) string {
			_, rest, _ := strings.Cut(t.title(r.Mode), " ")
			return rest
		}},
	}
}
