package cli

import (
	"iter"
	"strconv"

	"github.com/txidem/txidem-go/txidem"
)

// forgetOutcome is what forget did with one id. The zero value is for an id that an error kept it from reaching.
type forgetOutcome uint8

const (
	forgotten forgetOutcome = iota + 1 // with --dry-run: would be
	noRecord
	skipped
)

// forgetAnswer lists the ids by outcome, in the order in which they were given.
type forgetAnswer struct {
	dryRun   bool
	ids      []string
	outcomes []forgetOutcome // of each id
	counts   [skipped + 1]int
}

func (f *forgetAnswer) add(r txidem.ForgetResult) {
	outcome := noRecord
	switch {
	case r.Removed:
		outcome = forgotten
	case r.InFlight != nil:
		outcome = skipped
	}
	f.outcomes[r.Index] = outcome
	f.counts[outcome]++
}

func (f *forgetAnswer) with(outcome forgetOutcome) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i, id := range f.ids {
			if f.outcomes[i] == outcome && !yield(id) {
				return
			}
		}
	}
}

// forgetGroup names an outcome in JSON and in text.
type forgetGroup struct {
	outcome    forgetOutcome
	key, label string
}

func (f *forgetAnswer) groups() []forgetGroup {
	removed := "forgotten"
	if f.dryRun {
		removed = "has a record"
	}
	return []forgetGroup{
		{forgotten, "forgotten", removed}, {noRecord, "no_record", "no record"}, {skipped, "in_flight", "in flight, nothing removed"},
	}
}

func (f *forgetAnswer) summary() map[string]int {
	counts := map[string]int{}
	for _, group := range f.groups() {
		if n := f.counts[group.outcome]; n > 0 || group.outcome == forgotten {
			counts[group.label] = n
		}
	}
	return counts
}

func (f *forgetAnswer) text(w *printer) {
	for _, group := range f.groups() {
		for id := range f.with(group.outcome) {
			w.linef("%s: %s", id, group.label)
		}
	}
}

func (f *forgetAnswer) streamJSON(w *printer) {
	w.verbatim("{\n  \"dry_run\": ", strconv.FormatBool(f.dryRun))
	for _, group := range f.groups() {
		w.verbatim(",\n  \"", group.key, `": [`)
		before, end := "\n    ", "]"
		for id := range f.with(group.outcome) {
			encoded, _ := encodeJSON(id) // a string always encodes
			w.verbatim(before, encoded)
			before, end = ",\n    ", "\n  ]"
		}
		w.verbatim(end)
	}
	w.verbatim("\n}\n")
}
