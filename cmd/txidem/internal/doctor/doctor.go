// Package doctor checks a server for problems that can break the exactly-once guarantee.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/cmd/txidem/internal/quote"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

// Severity says how bad a finding is.
type Severity string

// The severities.
const (
	Broken Severity = "broken" // messages can be lost, run twice, or fail for good
	Advice Severity = "advice" // the promise holds as things are
)

// Finding is one thing that is wrong.
type Finding struct {
	Severity   Severity `json:"severity"`
	Name       string   `json:"name"`               // one word for programs, such as "fsync": it stays the same
	Text       string   `json:"text"`               // what was found, what it means for messages, and what to do
	Statements []string `json:"statements"`         // what to type in psql, one after another: not in one transaction
	Commands   []string `json:"commands,omitempty"` // what to run in a shell

	// Assumed says which values in Commands are guesses, and how to correct them.
	Assumed string `json:"assumed,omitempty"`

	// about tells the finding from others of its name where the text has figures that change from look to look.
	about string
}

// Same reports whether f is what g was at another look.
func (f Finding) Same(g Finding) bool {
	return f.Name == g.Name && f.Severity == g.Severity && f.about == g.about && (f.about != "" || f.Text == g.Text)
}

// Options say what the services are like, as far as the server does not know.
type Options struct {
	// Table returns a Config with the table: its Schema, Table and Layout. It is called when the way to the server was looked
	// at, and its error ends the examination as it is.
	Table func(ctx context.Context, pool *pgxpool.Pool) (*txidem.Config, error)

	// Retention is how long each consumer's records make duplicates; 0 is for ever. Default: no consumer has one.
	Retention map[string]time.Duration

	// Floor is what each of them has to outlast. Default: the time that a delivery itself can take.
	Floor txidem.RetentionFloor

	// HandlerTime is how long the slowest handler takes. Default 0: timeouts are not compared with it.
	HandlerTime time.Duration

	// Accept lists the names of findings to omit. It is ignored when a finding ends the examination early, so that an
	// incomplete examination never passes. Default none.
	Accept []string

	// Commands builds the suggested command lines. Required.
	Commands Commands
}

// errFinal ends an examination: after what was found, no further look is possible.
var errFinal = errors.New("no further look is possible")

// examination is one look at a server.
type examination struct {
	Options
	mode   pgx.QueryExecMode // of the services
	pool   *pgxpool.Pool
	config txidem.Config
	layout *layout.Layout
	found  []Finding
}

// checks are the looks at the table and its server, in the order of their findings. An error of one is that of the look
// itself.
var checks = []struct {
	doing string
	run   func(*examination, context.Context) error
}{
	{"checking schema privileges", (*examination).schema},
	{"checking for locks", (*examination).locked},
	{"checking retentions", (*examination).retention},
	{"checking the table and session", (*examination).guard},
	{"checking for pending migrations", (*examination).steps},
	{"checking the horizon table", (*examination).horizon},
	{"checking grants", (*examination).exposed},
	{"checking other roles' settings", (*examination).elsewhere},
	{"checking timeouts", (*examination).timeouts},
	{"checking replication", (*examination).standbys},
	{"checking clock skew", (*examination).clock},
	{"checking autovacuum", (*examination).vacuum},
	{"checking dead letters", (*examination).deadLetters},
}

// maxConns are for one look at a time, and those of hold.
const maxConns = 1 + probeConns

// Examine looks at the server that services connect to in this way, and changes nothing there. What it finds is as their role
// sees it. It returns no findings for a server that is as it should be, and an error, beside the findings until then, when a
// look has failed.
func Examine(ctx context.Context, services *pgxpool.Config, o Options) ([]Finding, error) {
	e := &examination{Options: o, mode: services.ConnConfig.DefaultQueryExecMode}
	config := services.Copy()
	config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec // which every pooler can take
	config.MaxConns, config.MinConns, config.MinIdleConns = maxConns, 0, 0
	var err error
	if e.pool, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		return nil, err
	}
	defer e.pool.Close()
	if err = e.run(ctx); errors.Is(err, errFinal) {
		return e.found, nil
	}
	return slices.DeleteFunc(e.found, func(f Finding) bool { return slices.Contains(o.Accept, f.Name) }), err
}

func (e *examination) run(ctx context.Context) error {
	if err := e.pooler(ctx); err != nil {
		return fmt.Errorf("checking the connection pooler: %w", err)
	}
	config, err := e.Table(ctx, e.pool)
	if err != nil {
		return err
	}
	e.config, e.layout = *config, layout.Of(config.Layout)
	for _, check := range checks {
		if err := check.run(e, ctx); err != nil {
			return fmt.Errorf("%s: %w", check.doing, err)
		}
	}
	return nil
}

// add adds a finding, with what helps.
func (e *examination) add(f Finding, c cure) {
	f.Text += c.text
	f.Statements, f.Commands = []string{}, c.commands // a list in JSON too
	for _, statement := range c.statements {
		f.Statements = append(f.Statements, quote.SQL(statement))
	}
	e.found = append(e.found, f)
}

func (e *examination) broken(name, text string, c cure) {
	e.add(Finding{Severity: Broken, Name: name, Text: text}, c)
}

func (e *examination) advise(name, text string, c cure) {
	e.add(Finding{Severity: Advice, Name: name, Text: text}, c)
}

// has reports whether there is a finding of this name.
func (e *examination) has(name string) bool {
	for _, f := range e.found {
		if f.Name == name {
			return true
		}
	}
	return false
}
