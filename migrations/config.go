package migrations

import (
	"errors"
	"time"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// DefaultLockTimeout is how long a migration waits for each lock when [Config.LockTimeout] is zero: long enough for the
// other replicas of a rollout to finish theirs, short enough that a forgotten transaction fails the start-up visibly.
const DefaultLockTimeout = 10 * time.Second

// Config names what to migrate. A nil *Config means every default.
type Config struct {
	// Schema is the schema of the table. It must exist: Apply creates tables, not schemas. Default "public".
	Schema string

	// Table is the name of the table. The applied versions are kept beside it in a table of that name followed by
	// "_migrations". At most 52 bytes, so that this name fits too. Default "txidem_messages".
	Table string

	// PartitionBy makes the table in partitions by the message's own time, each as long as this. Expiry is dropping one,
	// which costs next to nothing whatever it holds; but only messages whose time is known can be claimed there, and
	// [Maintain] must run. A few hundred partitions are fine, so take Week or Month for a long retention. Default: no
	// partitions.
	PartitionBy Interval

	// BabelQueue makes the table that BabelQueue's consumers use, with the name babelqueue_idempotency unless Table has
	// another one, for txidem.LayoutBabelQueue. One that is there already is left as it is. Not together with PartitionBy.
	// Default false: txidem's own.
	BabelQueue bool

	// LockTimeout bounds the wait for each lock, the one that keeps two migrations apart included. It is rounded up to a
	// millisecond. Default 10 s ([DefaultLockTimeout]).
	LockTimeout time.Duration
}

// resolve fills in the defaults and refuses what cannot work, with a *ConfigError.
func (c *Config) resolve() (Config, error) {
	var r Config
	if c != nil {
		r = *c
	}
	if r.Schema == "" {
		r.Schema = sqlgen.DefaultSchema
	}
	if r.Table == "" {
		r.Table = r.layout().DefaultTable
	}
	if r.LockTimeout == 0 {
		r.LockTimeout = DefaultLockTimeout
	}
	return r, r.validate()
}

func (c Config) layout() *layout.Layout { return layout.OfMigrations(c.BabelQueue, c.PartitionBy) }

func (c Config) validate() error {
	if c.BabelQueue && c.PartitionBy != 0 {
		return refusal("BabelQueue", errors.New("does not go with PartitionBy"))
	}
	for _, err := range []error{
		refusal("Schema", sqlgen.CheckSchema(c.Schema)),
		refusal("Table", sqlgen.CheckTable(c.Table)),
		refusal("PartitionBy", c.PartitionBy.validate()),
		refusal("LockTimeout", sqlgen.CheckTimeout(c.LockTimeout)),
	} {
		if err != nil {
			return err
		}
	}
	return nil
}
