package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
	"github.com/txidem/txidem-go/cmd/txidem/internal/quote"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/txidem"
)

const day = 24 * time.Hour

// checkUnits rejects a retention such as 12m, which may have been meant as months, if losesOld reports that the command
// would discard records of that consumer that are days old.
func (r *retentions) checkUnits(losesOld func(consumer string) (bool, error)) error {
	for _, consumer := range r.consumers() {
		problem := r.ambiguity(consumer, "which would discard records that are more than a day old")
		if problem == "" {
			continue
		}
		loses, err := losesOld(consumer)
		if err != nil {
			return fmt.Errorf("checking the retention: %w", err)
		}
		if loses {
			return usage("%s", problem)
		}
	}
	return nil
}

// warnUnits warns about each retention that may have been meant as months.
func (r *retentions) warnUnits(c *cobra.Command, consequence string) {
	for _, consumer := range r.consumers() {
		if problem := r.ambiguity(consumer, consequence); problem != "" {
			notef(c, "warning: %s", problem)
		}
	}
}

// ambiguity explains the bare m in a consumer's retention. It returns "" if the retention is unambiguous.
func (r *retentions) ambiguity(consumer, consequence string) string {
	text := (*r)[consumer].text
	minutes, months, ambiguous := parse.Ambiguous(text)
	if !ambiguous {
		return ""
	}
	return fmt.Sprintf("the m in --retention %s means minutes, %s: write %s for months, or %s for minutes",
		quote.Shell(consumer+"="+text), consequence, months, minutes)
}

// checkExpiry is checkUnits for a command that discards the expired records of a table.
func (r *retentions) checkExpiry(ctx context.Context, pool *pgxpool.Pool, table *txidem.Config) error {
	return r.checkUnits(func(consumer string) (bool, error) {
		age := max(sweepAge(*table, (*r)[consumer]), sqlgen.Seconds(day))
		return readValue[bool](ctx, pool, render(olderQuery, table), consumer, age)
	})
}

// sweepAge returns the age in seconds from which a sweep removes records.
func sweepAge(table txidem.Config, retention period) int64 {
	table.Retention = retention.length
	return sqlgen.Seconds(table.SweepAge())
}

// absence lists consumers without records, which are idle or misspelt.
type absence struct {
	table     string
	consumers []string
	unnamed   *string // a consumer that has records and was not named, if any
}

// findAbsent returns the consumers of r that have no records. named is every consumer on the command line.
func (r *retentions) findAbsent(ctx context.Context, pool *pgxpool.Pool, table *txidem.Config, named retentions) (a absence, err error) {
	a.table = qualified(table)
	for _, consumer := range r.consumers() {
		present, err := readValue[bool](ctx, pool, render(consumerQuery, table), consumer)
		if err != nil {
			return a, fmt.Errorf("checking for the consumers' records: %w", err)
		}
		if !present {
			a.consumers = append(a.consumers, consumer)
		}
	}
	if len(a.consumers) > 0 {
		a.unnamed, err = readValue[*string](ctx, pool, render(unnamedQuery, table), named.consumers())
	}
	return a, err
}

func (a absence) String() string {
	text := fmt.Sprintf("%s has no records for %s: check the spelling", a.table, strings.Join(a.consumers, ", "))
	if a.unnamed != nil {
		text += fmt.Sprintf(" (it has records for %q; txidem stats lists all consumers)", *a.unnamed)
	}
	return text
}
