package migrations

import (
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

func TestFilesAreNumberedFromOneWithoutGaps(t *testing.T) {
	t.Parallel()
	steps, err := SQL(nil)
	require.NoError(t, err)
	require.NotEmpty(t, steps)
	for i, m := range steps {
		require.Equal(t, i+1, m.Version)
		require.NotEmpty(t, m.Name)
		require.NotEmpty(t, m.Up)
		require.NotEmpty(t, m.Down)
	}
	files, err := fs.Glob(FS, "*.sql")
	require.NoError(t, err)
	require.Len(t, files, 2*len(steps), "every file is an up or a down of a step")
}

// The files stand for themselves with the default names, and hold nothing that a renaming could break.
func TestFilesAreWrittenForTheDefaultNames(t *testing.T) {
	t.Parallel()
	steps, err := SQL(nil)
	require.NoError(t, err)
	first, err := fs.ReadFile(FS, "0001_messages.up.sql")
	require.NoError(t, err)
	require.Equal(t, string(first), steps[0].Up)
	partitioned, err := SQL(&Config{PartitionBy: Day})
	require.NoError(t, err)
	for _, m := range slices.Concat(steps, partitioned) {
		for line := range strings.Lines(m.Up + m.Down) {
			code, comment, _ := strings.Cut(line, "--")
			require.NotContains(t, comment, sqlgen.DefaultTable, "a name in a comment could end the comment")
			require.Equal(t, strings.Count(code, sqlgen.DefaultTable),
				strings.Count(code, sqlgen.Qualify(sqlgen.DefaultSchema, sqlgen.DefaultTable))+
					strings.Count(code, sqlgen.Qualify(sqlgen.DefaultSchema, sqlgen.HorizonTable(sqlgen.DefaultTable))),
				"the table is always qualified and quoted: %s", line)
		}
	}
}

// The partitioned table has the same versions. A file in its folder takes the place of one that is there for the other
// table.
func TestPartitionedFilesReplaceOthers(t *testing.T) {
	t.Parallel()
	plain, err := SQL(nil)
	require.NoError(t, err)
	partitioned, err := SQL(&Config{PartitionBy: Week})
	require.NoError(t, err)
	require.Len(t, partitioned, len(plain))
	require.Contains(t, partitioned[0].Up, "PARTITION BY RANGE (message_time)")
	files, err := fs.Glob(FS, "partitioned/*")
	require.NoError(t, err)
	for _, file := range files {
		_, err := fs.Stat(FS, path.Base(file))
		require.NoError(t, err)
	}
}

func TestSQLForOtherNames(t *testing.T) {
	t.Parallel()
	steps, err := SQL(&Config{Schema: `My "schema"`, Table: `x"; drop table y; --`})
	require.NoError(t, err)
	for _, m := range steps {
		require.Regexp(t, `"My ""schema"""\."x""; drop table y; --(_horizon)?"`, m.Up)
		require.NotContains(t, m.Up+m.Down, sqlgen.DefaultTable)
	}
}

func TestConfigRefusesByName(t *testing.T) {
	t.Parallel()
	for field, cfg := range map[string]Config{
		"Schema":      {Schema: "a\nb"},
		"Table":       {Table: strings.Repeat("t", 53)},
		"LockTimeout": {LockTimeout: -1},
		"PartitionBy": {PartitionBy: Month + 1},
	} {
		_, err := SQL(&cfg)
		var refused *ConfigError
		require.ErrorAs(t, err, &refused)
		require.Equal(t, field, refused.Field)
		require.NotEmpty(t, refused.Problem)
		require.EqualError(t, err, "migrations: "+field+" "+refused.Problem)
	}
}

func TestNilPool(t *testing.T) {
	t.Parallel()
	var none *pgxpool.Pool
	_, err := Apply(t.Context(), none, nil)
	require.ErrorContains(t, err, "got nil")
	_, err = Maintain(t.Context(), nil, &Config{PartitionBy: Day}, MaintainOptions{})
	require.ErrorContains(t, err, "got nil")
}
