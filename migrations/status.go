package migrations

import (
	"context"
	"fmt"
)

// State is the result of [Status].
type State struct {
	Current int         // the schema version; 0 if this package has applied no step
	Newest  int         // the latest version in this release
	Pending []Migration // the steps that Apply would run, in order
}

// String returns a one-line summary.
func (s State) String() string {
	switch {
	case len(s.Pending) > 0:
		return fmt.Sprintf("txidem schema is at version %d of %d: %d to apply", s.Current, s.Newest, len(s.Pending))
	case s.Current > s.Newest:
		return fmt.Sprintf("txidem schema is at version %d, newer than this release's version %d", s.Current, s.Newest)
	default:
		return fmt.Sprintf("txidem schema is at version %d: up to date", s.Current)
	}
}

// Status returns the schema version and the pending migrations. It only reads, and does not take the migration lock.
func Status(ctx context.Context, db DB, cfg *Config) (State, error) {
	_, steps, current, err := cfg.look(ctx, db)
	if err != nil {
		return State{}, err
	}
	state := State{Current: current, Newest: len(steps)}
	if current < len(steps) {
		state.Pending = steps[current:]
	}
	return state, nil
}

// look fills in the configuration, and returns it with the steps that this build knows and the version of the schema.
func (c *Config) look(ctx context.Context, db DB) (r Config, steps []Migration, current int, err error) {
	if err = notNil(db); err != nil {
		return r, nil, 0, err
	}
	if r, err = c.resolve(); err != nil {
		return r, nil, 0, err
	}
	if steps, err = r.render(); err != nil {
		return r, nil, 0, err
	}
	current, err = r.readVersion(ctx, db)
	return r, steps, current, err
}
