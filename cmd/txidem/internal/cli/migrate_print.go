package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/migrations"
)

const aboutMigratePrint = `Prints the SQL of all steps, which is plain SQL without transaction control:

  txidem migrate print | psql -1 -v ON_ERROR_STOP=1

With --format it is in the form of a migration tool, a file for each step, and --dir says where to write them:

  goose            NNNNN_txidem_….sql, both directions in one file
  tern             NNN_txidem_….sql, both directions in one file
  golang-migrate   NNNNNN_txidem_….up.sql and .down.sql
  atlas            N_txidem_….sql, the way up only; run "atlas migrate hash" after it

All steps can run in the transaction that these tools make for each file. A step that changes a table in use has to wait for
the handlers at work, and deliveries wait behind it: so each begins by a lock_timeout of two seconds, after which it fails
and changes nothing. Run the tool again then; golang-migrate wants its "force" first, with the version before that step.

--first is the number of the first file, so that they follow yours. When a newer txidem has more steps, --after leaves out
those that you have: the version that txidem migrate status calls newest today.`

func newMigratePrint(a *app) *cobra.Command {
	var p printing
	c := &cobra.Command{
		Use:   "print",
		Short: "Print the SQL, for psql or for a migration tool of yours",
		Long:  aboutMigratePrint,
		Example: `  txidem migrate print --format goose --dir db/migrations --first 20260131120000
  txidem migrate print --down | psql -1 -v ON_ERROR_STOP=1   # drops the table`,
		Args: exactly(0, "no argument"),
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
	flags.StringVar(&p.format, "format", "sql", "sql, goose, tern, golang-migrate or atlas")
	flags.StringVar(&p.dir, "dir", "", "write the files into this folder, which has to exist (default: print them)")
	flags.Int64Var(&p.first, "first", 1, "the number of the first file")
	flags.IntVar(&p.after, "after", 0, "leave out the steps up to this version")
	flags.BoolVar(&p.down, "down", false, "the way back, with --format sql")
	complete(c, "format", formatNames()...)
	_ = c.MarkFlagDirname("dir")
}

// files returns the steps in the form.
func (p *printing) files(steps []migrations.Migration) (files, error) {
	format, known := formats[p.format]
	switch {
	case !known:
		return files{}, usage("--format is %q: it must be one of %v", p.format, formatNames())
	case p.down && p.format != "sql":
		return files{}, usage("--down is for --format sql: %s has its own way back", p.format)
	case p.first < 1:
		return files{}, usage("--first is %d: it must be positive", p.first)
	case p.after < 0 || p.after >= len(steps):
		return files{}, usage("--after is %d: the newest version is %d", p.after, len(steps))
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
			return usage("%s exists with another text: remove it, or take another --first", path)
		}
		if err != nil {
			return usage("--dir: %w", err)
		}
	}
	return nil
}
