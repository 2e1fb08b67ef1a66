package docs

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

// Every cell of the feature table in docs/layouts.md is what happens. LayoutDistributed runs on an ordinary table here;
// integration/engine is the suite for Citus.
func TestLayoutTable(t *testing.T) {
	t.Parallel()
	rows := featureTable(t, "docs/layouts.md")
	for constant, l := range layout.All {
		column := strings.TrimPrefix(l.Name, "Layout")
		t.Run(column, func(t *testing.T) {
			t.Parallel()
			x := newTrial(t, txidem.Layout(constant))
			x.connect(t)
			for _, row := range rows {
				assert.Equal(t, row.cells[column], observedCell(t, x, row.name), row.name)
				if row.cells[column] != "yes" {
					continue
				}
				for header, variant := range restrictedTrials(x, l) {
					assert.Equal(t, row.cells[header], observedCell(t, variant, row.name), "%s: %s", row.name, header)
				}
			}
		})
	}
}

// restrictedTrials returns a variant of x for each of the table's last columns that applies to the layout.
func restrictedTrials(x trial, l *layout.Layout) map[string]trial {
	withSQL, withFormer, untimed := x, x, x
	withSQL.useNewSQL, withFormer.config.Former, untimed.noMessageTime = true, "former", true
	variants := map[string]trial{"With NewSQL": withSQL}
	if l.Replaces != nil {
		variants["With Former"] = withFormer
	}
	if l.TimeInKey() {
		variants["No MessageTime"] = untimed
	}
	return variants
}

// observedCell uses a feature and describes the result in the table's terms.
func observedCell(t *testing.T, x trial, name string) (cell string) {
	t.Helper()
	defer func() {
		if p := recover(); p != nil {
			assert.Regexp(t, "^txidem: ", fmt.Sprint(p), name)
			assert.Zero(t, x.calls, name)
			cell = "panic"
		}
	}()
	switch err := x.run(t, name); {
	case err == nil:
		return "yes"
	case errors.As(err, new(*txidem.ConfigError)) && x.guard == nil:
		return "ConfigError"
	case errors.Is(err, txidem.ErrMisuse) && txidem.Retryable(err) && x.calls == 0:
		return "ErrMisuse"
	case errors.Is(err, txidem.ErrNoMessageTime) && !txidem.Retryable(err):
		return "ErrNoMessageTime"
	case errors.Is(err, errWrongResult):
		return "ignored"
	default:
		return err.Error()
	}
}
