package doctor

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/txidem/txidem-go/internal/check"
	"github.com/txidem/txidem-go/txidem"
)

// anyConsumer stands for the consumers where it does not matter which.
const anyConsumer = "doctor"

// retention reports what Guards with these retentions would refuse to begin with.
func (e *examination) retention(context.Context) error {
	for _, consumer := range slices.Sorted(maps.Keys(e.Retention)) {
		c := e.config
		c.Consumer, c.Retention, c.Floor = consumer, e.Retention[consumer], e.Floor
		_, err := txidem.New(e.pool, &c)
		var refused *txidem.ConfigError
		if errors.As(err, &refused) && refused.Field == "Retention" {
			e.broken("retention", "the retention of "+consumer+" "+refused.Problem+". A duplicate that arrives after its "+
				"record has expired can be processed again. Increase Config.Retention", cure{})
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// guard reports what Guard.Check finds, with the statement that puts a setting right.
func (e *examination) guard(ctx context.Context) error {
	c := e.config
	c.Consumer = anyConsumer
	if !e.has("retention") {
		c.Retention = e.longestRetention()
	}
	g, err := txidem.New(e.pool, &c)
	if err != nil {
		return err
	}
	if err := e.problems(ctx, g.Check(ctx)); err != nil {
		return err
	}
	if e.has("server_version") {
		return errFinal // the other looks need what an older server does not have
	}
	return e.rights(ctx)
}

// problems adds those of Check's.
func (e *examination) problems(ctx context.Context, err error) error {
	var joined interface{ Unwrap() []error }
	if err == nil || !errors.As(err, &joined) {
		return err
	}
	for _, err := range joined.Unwrap() {
		var problem *txidem.CheckError
		if !errors.As(err, &problem) {
			return err
		}
		if err := e.problem(ctx, problem); err != nil {
			return err
		}
	}
	return nil
}

// schema has Check say what the role lacks when it may not use the schema: the other looks name the table, and are refused.
func (e *examination) schema(ctx context.Context) error {
	var usable bool
	err := e.row(ctx, `SELECT has_schema_privilege($1::text, 'USAGE')`, e.config.Schema).Scan(&usable)
	if err != nil || usable {
		return err
	}
	return cmp.Or(e.guard(ctx), errFinal)
}

// problem adds one of Check's.
func (e *examination) problem(ctx context.Context, p *txidem.CheckError) error {
	f := Finding{Severity: Broken, Name: p.Name, Text: p.Problem}
	if harmless(p.Name) {
		f.Severity = Advice
	}
	if p.Name == "partitions" && strings.Contains(p.Problem, check.MaintainCommand) {
		return e.addMaintain(ctx, f)
	}
	if text, drop, found := strings.Cut(p.Problem, check.DropWith); found {
		f.Text = text
		e.add(f, cure{text: ": drop it", statements: []string{drop + ";"}})
		return nil
	}
	c, err := e.cure(ctx, p.Name)
	if p.Name == "fsync" || p.Name == "full_page_writes" {
		c.text += ". If your storage makes this safe, pass --accept " + p.Name + " and list it in Config.AcceptFindings"
	}
	e.add(f, c)
	return err
}

// harmless reports whether a problem of Check's leaves the processing of messages as it should be: a statement_timeout ends
// a wait for a copy early.
func harmless(name string) bool { return name == "statement_timeout" }

// longestRetention returns the longest that ends, and 0 when no record expires.
func (e *examination) longestRetention() (longest time.Duration) {
	for _, d := range e.Retention {
		longest = max(longest, d)
	}
	return longest
}
