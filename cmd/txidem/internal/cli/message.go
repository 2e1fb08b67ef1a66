package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

// role is the consumer whose messages are meant, as the Config of its service has it.
type role struct {
	consumer  string
	retention retentions
	idTime    string
	made      string
	former    string
	wait      time.Duration
	verbatim  bool
}

func (r *role) addFlags(c *cobra.Command) {
	r.wait = txidem.DefaultInFlightWait
	flags := c.Flags()
	flags.Var((*singleFlag)(&r.consumer), "consumer", "whose messages: the Consumer in the Config of the service (required)")
	r.retention.addFlag(flags)
	flags.StringVar(&r.idTime, "id-time", "", "the ids have their time in them, as `kind` uuidv7 or ulid")
	flags.Var((*singleFlag)(&r.former), "former", "the `table` that this one takes over from, as in the Config")
	complete(c, "id-time", "uuidv7", "ulid")
}

// addMessageFlags adds those for a command about single messages.
func (r *role) addMessageFlags(c *cobra.Command) {
	r.addFlags(c)
	c.Flags().Var((*singleFlag)(&r.made), "made", "the `time` of the message, like 2026-01-31T12:00:00Z, if its id has none")
	c.Flags().BoolVar(&r.verbatim, "verbatim", false, "accept ids that look padded or quoted")
	addDuration(c.Flags(), &r.wait, "wait", txidem.DefaultInFlightWait, "how long to wait for a copy in flight")
}

// messageTime returns what Config.MessageTime is to be.
func (r *role) messageTime() (func(id string) (time.Time, bool), error) {
	if r.made != "" {
		made, err := timeFlag("made", r.made)
		return func(string) (time.Time, bool) { return made, true }, err
	}
	switch r.idTime {
	case "":
		return nil, nil //nolint:nilnil // no id has a time
	case "uuidv7":
		return txidem.TimeOfUUIDv7, nil
	case "ulid":
		return txidem.TimeOfULID, nil
	default:
		return nil, usage("--id-time is %q: it must be uuidv7 or ulid", r.idTime)
	}
}

// withGuard calls fn with the Guard of the consumer, and with its Config, for some messages or for all.
func (r *role) withGuard(
	c *cobra.Command, a *app, ids []string, fn func(pool *pgxpool.Pool, config *txidem.Config, guard *txidem.Guard) error,
) error {
	if r.consumer == "" {
		return usage("--consumer is needed: txidem stats lists those that have records")
	}
	if r.wait == 0 { // which is the default to a Config
		return usage("--wait is 0: it must be positive")
	}
	messageTime, err := r.messageTime()
	if err != nil {
		return err
	}
	return a.onTable(c.Context(), func(pool *pgxpool.Pool, config *txidem.Config) error {
		config.Consumer, config.Former, config.InFlightWait = r.consumer, r.former, r.wait
		config.Retention, config.MessageTime, config.RequireID = r.retention[r.consumer].length, messageTime, true
		guard, err := txidem.New(pool, config)
		if err != nil {
			return err
		}
		if err := r.checkIDs(c, guard, config, ids); err != nil {
			return err
		}
		return fn(pool, config, guard)
	})
}

// checkIDs looks for ids that were copied with padding or quotes, or that lack a time which the table needs.
func (r *role) checkIDs(c *cobra.Command, guard *txidem.Guard, config *txidem.Config, ids []string) error {
	if !r.verbatim {
		if err := checkSpelling(c, guard, config, ids); err != nil {
			return err
		}
	}
	for _, id := range ids {
		if err := timed(config, id); err != nil {
			return err
		}
	}
	return nil
}

// timed returns an error if the table is partitioned and the message's time, which is part of the key, is not known.
func timed(c *txidem.Config, id string) error {
	if !layout.Of(c.Layout).TimeInKey() {
		return nil
	}
	if c.MessageTime == nil {
		return usage("the table is in partitions by the time of the messages: --id-time or --made has to say it")
	}
	if _, known := c.MessageTime(id); !known {
		return usage("the table is in partitions by the time of the messages, and the id %q has none in it: --made has to "+
			"say it", id)
	}
	return nil
}

// known returns an error for a consumer without any record: it is misspelled most likely.
func known(ctx context.Context, pool *pgxpool.Pool, c *txidem.Config) error {
	if !layout.Of(c.Layout).ConsumerInKey() || c.Former != "" {
		return nil
	}
	there, err := readValue[bool](ctx, pool, render(consumerQuery, c), c.Consumer)
	if err != nil {
		return fmt.Errorf("looking for the consumer: %w", err)
	}
	if !there {
		return fail(Unknown, "consumer %q has no record in %s: correct --consumer (txidem stats lists them), or nothing was "+
			"processed yet", c.Consumer, qualified(c))
	}
	return nil
}

// recordOf returns the columns of the record of a message, or nil.
func recordOf(ctx context.Context, pool *pgxpool.Pool, c *txidem.Config, id string) (json.RawMessage, error) {
	record, err := readValue[json.RawMessage](ctx, pool, render(recordQuery, c), id, c.Consumer)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("looking at the record: %w", err)
	}
	return record, nil
}

// otherTime returns the time of a record when it is not the one that was said, and "" otherwise. A table in partitions has it
// in its key, so that the library does not find the record.
func otherTime(c *txidem.Config, id string, record json.RawMessage) string {
	var has struct {
		Time *time.Time `json:"message_time"`
	}
	if json.Unmarshal(record, &has) != nil || has.Time == nil {
		return ""
	}
	if said, _ := c.MessageTime(id); said.Truncate(time.Microsecond).Equal(*has.Time) {
		return ""
	}
	return has.Time.UTC().Format(time.RFC3339Nano)
}
