// Package migrations creates and upgrades txidem's tables, and maintains their partitions.
//
// Call [Apply] at startup. All functions are safe for concurrent use, including from several processes.
//
// # Using another migration tool
//
// [SQL] returns the up and down SQL of each migration for a [Config]. [FS] contains the same SQL for the default Config, in
// files named NNNN_name.up.sql and NNNN_name.down.sql. It has no transaction control or tool annotations, and sets no
// lock_timeout.
//
//   - psql: run each file with psql -1 -v ON_ERROR_STOP=1 -f.
//   - golang-migrate: pass FS to the iofs source.
//   - goose: put both directions in one file, under "-- +goose Up" and "-- +goose Down".
//   - tern: put both directions in one file, separated by "---- create above / drop below ----".
//   - Other tools: run each Up once, in version order.
//
// The CLI can write these files: txidem migrate print --format goose --dir db/migrations.
//
// Do not combine Apply with another tool. Apply tracks migrations in its own version table, which other tools do not update.
//
// # Partitions
//
// [Config.PartitionBy] partitions the table by message time. [Maintain] creates future partitions and drops expired ones.
// Call it after Apply and before the first message, then keep [RunMaintainer] running. Partitions are dropped only if
// [MaintainOptions.Retention] lists their consumers. To replace an existing unpartitioned table, see docs/partitions.md.
package migrations

import (
	"embed"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// FS contains the migration files for the table public.txidem_messages. If [Config.PartitionBy] or [Config.BabelQueue] is set,
// the files in the directory "partitioned" or "babelqueue" override the top-level files of the same name. The directory
// "deadletters" has the additional migration of [Config.DeadLetters].
//
//go:embed *.sql partitioned/*.sql babelqueue/*.sql deadletters/*.sql
var FS embed.FS

// Migration is one step between two versions of the schema.
type Migration struct {
	Version int    // 1, 2, 3 …
	Name    string // the part of the file name after the number
	Up      string // SQL that migrates the schema from Version-1 to Version
	Down    string // SQL that reverts Up
}

func (m Migration) describe() string { return fmt.Sprintf("step %04d_%s", m.Version, m.Name) }

// SQL returns all migrations for cfg in version order. A nil cfg selects the defaults. An invalid cfg, such as a name that
// PostgreSQL would truncate, returns a [*ConfigError].
func SQL(cfg *Config) ([]Migration, error) {
	c, err := cfg.resolve()
	if err != nil {
		return nil, err
	}
	return c.render()
}

func (c Config) render() ([]Migration, error) {
	files, err := fs.Glob(FS, "*.up.sql")
	if err != nil {
		return nil, err
	}
	if c.DeadLetters {
		files = append(files, deadLetterFile)
	}
	steps := make([]Migration, 0, len(files)) // Glob sorts, and the numbers have leading zeros
	for _, file := range files {
		m, err := c.step(file)
		if err != nil {
			return nil, err
		}
		steps = append(steps, m)
	}
	return steps, nil
}

func (c Config) step(upFile string) (Migration, error) {
	base := strings.TrimSuffix(upFile, ".up.sql")
	number, name, _ := strings.Cut(path.Base(base), "_")
	version, err := strconv.Atoi(number)
	if err != nil {
		return Migration{}, fmt.Errorf("migrations: file %s: the name does not begin with a number", upFile)
	}
	up, err := c.text(upFile)
	if err != nil {
		return Migration{}, err
	}
	down, err := c.text(base + ".down.sql")
	return Migration{Version: version, Name: name, Up: up, Down: down}, err
}

// file returns the path of a migration file for the table's layout.
func (c Config) file(name string) string {
	override := path.Join(c.layout().Migrations, name)
	if _, err := fs.Stat(FS, override); err == nil {
		return override
	}
	return name
}

// text renders one file. The files name a table only by its quoted default name and never in a comment or a string, so
// replacing that text by another quoted name is all there is to do.
func (c Config) text(file string) (string, error) {
	text, err := FS.ReadFile(c.file(file))
	if err != nil {
		return "", err
	}
	return strings.NewReplacer(
		sqlgen.Qualify(sqlgen.DefaultSchema, sqlgen.DefaultTable), sqlgen.Qualify(c.Schema, c.Table),
		sqlgen.Qualify(sqlgen.DefaultSchema, sqlgen.HorizonTable(sqlgen.DefaultTable)), sqlgen.Qualify(c.Schema, sqlgen.HorizonTable(c.Table)),
		sqlgen.Qualify(sqlgen.DefaultSchema, sqlgen.DeadLetterTable), sqlgen.Qualify(c.Schema, sqlgen.DeadLetterTable),
	).Replace(string(text)), nil
}
