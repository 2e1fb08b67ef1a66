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
	flags.Var((*singleFlag)(&r.consumer), "consumer", "consumer `name`, as in Config.Consumer (required)")
	r.retention.addFlag(flags)
	flags.StringVar(&r.idTime, "id-time", "", "read message times from ids of this `format`: uuidv7 or ulid")
	flags.Var((*singleFlag)(&r.former), "former", "the `table` being replaced, as in Config.Former")
	complete(c, "id-time", "uuidv7", "ulid")
}

// addMessageFlags adds those for a command about single messages.
func (r *role) addMessageFlags(c *cobra.Command) {
	r.addFlags(c)
	c.Flags().Var((*singleFlag)(&r.made), "made", "message `time`, if the id does not contain it")
	c.Flags().BoolVar(&r.verbatim, "verbatim", false, "do not check ids for padding, quotes or extra columns")
	addDuration(c.Flags(), &r.wait, "wait", txidem.DefaultInFlightWait, "how long to wait for a delivery in progress")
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
		return nil, usage("--id-time must be uuidv7 or ulid, not %q", r.idTime)
	}
}

// withGuard calls fn with the Guard of the consumer, and with its Config, for some messages or for all.
func (r *role) withGuard(
	c *cobra.Command, a *app, ids []string, fn func(pool *pgxpool.Pool, config *txidem.Config, guard *txidem.Guard) error,
) error {
	if r.consumer == "" {
		return usage("--consumer is required: run txidem stats to list the consumers")
	}
	if r.wait == 0 { // which is the default to a Config
		return usage("--wait must be greater than 0")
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
		return usage("the table is partitioned by message time: --id-time or --made is required")
	}
	if _, known := c.MessageTime(id); !known {
		return usage("the table is partitioned by message time, and id %q contains no time: pass it with --made", id)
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
		return fmt.Errorf("checking for the consumer's records: %w", err)
	}
	if !there {
		return fail(Unknown, "consumer %q has no records in %s: it is idle, or --consumer is misspelled; run txidem stats "+
			"to list the consumers", c.Consumer, qualified(c))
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
		return nil, fmt.Errorf("reading the record: %w", err)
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
