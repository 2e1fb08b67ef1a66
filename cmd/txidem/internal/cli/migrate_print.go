package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/migrations"
)

const aboutMigratePrint = `Print the migrations as plain SQL without BEGIN or COMMIT:

  txidem migrate print | psql -1 -v ON_ERROR_STOP=1

Use --format and --dir to write files for a migration tool:

  goose            NNNNN_txidem_NAME.sql, up and down in one file
  tern             NNN_txidem_NAME.sql, up and down in one file
  golang-migrate   NNNNNN_txidem_NAME.up.sql and .down.sql
  atlas            N_txidem_NAME.sql, up only; then run "atlas migrate hash"

Set --first so that the files are numbered after your existing migrations. When
you upgrade txidem, set --after to the number of txidem migrations that you
already have.

Each migration can run inside the tool's transaction. Altering a table that is
in use waits for running handlers and blocks new deliveries, so each migration
sets a lock_timeout of two seconds. If it times out, it changes nothing and you
can run the tool again. With golang-migrate, first "force" the previous version.`

func newMigratePrint(a *app) *cobra.Command {
	var p printing
	c := &cobra.Command{
		Use:   "print",
		Short: "Print the migrations for psql or a migration tool",
		Long:  aboutMigratePrint,
		Example: `  txidem migrate print --format goose --dir db/migrations --first 20260131120000
  txidem migrate print --dead-letters --after 4   # only the dead-letter table
  txidem migrate print --down | psql -1 -v ON_ERROR_STOP=1   # drops the table`,
		Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			config, err := a.migrations()
			if err != nil {
				return err
			}
			steps, err := migrations.SQL(config)
			if err != nil {
				return err
			}
			files, err := p.files(steps)
			if err != nil {
				return err
			}
			if p.dir != "" {
				err = files.write(p.dir)
			}
			return errors.Join(err, a.print(c, &files))
		},
	}
	p.addFlags(c)
	return c
}

// printing is the form that the steps are wanted in.
type printing struct {
	format string
	dir    string
	first  int64
	after  int
	down   bool
}

func (p *printing) addFlags(c *cobra.Command) {
	flags := c.Flags()
	flags.StringVar(&p.format, "format", "sql", "output format: sql, goose, tern, golang-migrate or atlas")
	flags.StringVar(&p.dir, "dir", "", "write files to this existing `directory` instead of printing them")
	flags.Int64Var(&p.first, "first", 1, "`number` of the first file")
	flags.IntVar(&p.after, "after", 0, "omit migrations up to and including this `version`")
	flags.BoolVar(&p.down, "down", false, "print the down migrations (--format sql only)")
	complete(c, "format", formatNames()...)
	_ = c.MarkFlagDirname("dir")
}

// files returns the steps in the form.
func (p *printing) files(steps []migrations.Migration) (files, error) {
	format, known := formats[p.format]
	switch {
	case !known:
		return files{}, usage("--format must be one of %v, not %q", formatNames(), p.format)
	case p.down && p.format != "sql":
		return files{}, usage("--down requires --format sql: use %s itself to roll back", p.format)
	case p.first < 1:
		return files{}, usage("--first must be positive, not %d", p.first)
	case p.after < 0 || p.after >= len(steps):
		return files{}, usage("--after must be at least 0 and less than the latest version (%d), not %d", len(steps), p.after)
	}
	if p.down {
		format = backwards
	}
	return files{DirName: p.dir, Files: format(steps[p.after:], p.first)}, nil
}

// file is one file of a migration tool.
type file struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

type files struct {
	DirName string `json:"dir"` // empty when they were only printed
	Files   []file `json:"files"`
}

func (f *files) text(w *printer) {
	for _, one := range f.Files {
		switch {
		case f.DirName != "":
			w.linef("%s", filepath.Join(f.DirName, one.Name))
		default:
			w.verbatim("-- ", one.Name, "\n", one.Text, "\n") // package migrations rejects names with control characters
		}
	}
}

// write leaves a file with the same text as it is, and does not replace another one.
func (f *files) write(dir string) error {
	for _, one := range f.Files {
		path := filepath.Join(dir, one.Name)
		there, err := os.ReadFile(path) //nolint:gosec // the operator names the folder
		switch {
		case errors.Is(err, fs.ErrNotExist):
			err = os.WriteFile(path, []byte(one.Text), 0o644) //nolint:gosec // it is source, which others read
		case err == nil && string(there) != one.Text:
			return usage("%s already exists with different content: remove it, or change --first", path)
		}
		if err != nil {
			return usage("--dir: %w", err)
		}
	}
	return nil
}
