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
		text := (*r)[consumer].text
		minutes, months, ambiguous := parse.Ambiguous(text)
		if !ambiguous {
			continue
		}
		loses, err := losesOld(consumer)
		if err != nil {
			return fmt.Errorf("checking the retention: %w", err)
		}
		if loses {
			return usage("the m in --retention %s means minutes, which would discard records that are days old: write %s for "+
				"months, or %s for minutes", quote.Shell(consumer+"="+text), months, minutes)
		}
	}
	return nil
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

// checkConsumers looks for misspelt names, and returns the consumers without records. Such a consumer may just be idle, so
// it gets a warning only if the table has records of a consumer that is not named. If it has no others, that is an error.
func (r *retentions) checkConsumers(c *cobra.Command, pool *pgxpool.Pool, table *txidem.Config) ([]string, error) {
	var absent []string
	for _, consumer := range r.consumers() {
		present, err := readValue[bool](c.Context(), pool, render(consumerQuery, table), consumer)
		if err != nil {
			return nil, fmt.Errorf("looking for the consumers: %w", err)
		}
		if !present {
			absent = append(absent, consumer)
		}
	}
	if len(absent) == 0 {
		return nil, nil
	}
	unnamed, err := readValue[*string](c.Context(), pool, render(unnamedQuery, table), r.consumers())
	if err != nil || unnamed == nil {
		return absent, err
	}
	problem := fmt.Sprintf("%s has no record of %s: check the spelling (it has records of %q; txidem stats lists all consumers)",
		qualified(table), strings.Join(absent, ", "), *unnamed)
	if len(absent) == len(*r) {
		return nil, fail(Unknown, "%s", problem)
	}
	notef(c, "warning: %s", problem)
	return absent, nil
}
