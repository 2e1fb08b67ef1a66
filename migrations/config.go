package migrations

import (
	"errors"
	"time"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// DefaultLockTimeout is the default for [Config.LockTimeout]. It gives other instances time to finish migrating, and makes
// startup fail instead of hang behind an abandoned transaction.
const DefaultLockTimeout = 10 * time.Second

// Config describes the table to migrate. A nil *Config selects the defaults.
type Config struct {
	// Schema is the schema of the table. It must already exist. Default "public".
	Schema string

	// Table is the name of the record table. Applied versions are stored in a second table with the suffix "_migrations", which
	// limits the name to 52 bytes. Default "txidem_messages", or "babelqueue_idempotency" if BabelQueue is set.
	Table string

	// PartitionBy partitions the table by message time, for txidem.LayoutPartitioned. Expired records are then removed by
	// dropping whole partitions. Every message needs a time, and [Maintain] must run regularly. For a long retention, choose
	// Week or Month to stay within a few hundred partitions. Default: not partitioned.
	PartitionBy Interval

	// BabelQueue creates the table that BabelQueue's consumers use, for txidem.LayoutBabelQueue. An existing table is left
	// unchanged. It cannot be combined with PartitionBy. Default false.
	BabelQueue bool

	// DeadLetters adds step 5, which creates the table "txidem_dead_letters" for package deadletter. A schema has one such table,
	// whatever Table is. Without DeadLetters, the table is ignored and the latest version is 4. Default false.
	DeadLetters bool

	// LockTimeout limits the wait for each lock, including the advisory lock that serializes migrations. It is rounded up to a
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

func (c Config) partitioned() bool { return c.layout().Expiry == layout.ByPartition }

func (c Config) validate() error {
	if c.BabelQueue && c.PartitionBy != 0 {
		return refusal("BabelQueue", errors.New("cannot be combined with PartitionBy"))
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
