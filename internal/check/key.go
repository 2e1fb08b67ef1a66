package check

import (
	"context"
	"strings"

	"github.com/txidem/txidem-go/internal/layout"
)

// isKey tests whether the index i is the key: unique, on exactly the columns $3, in any order and in their own collations.
// INCLUDE columns do not count.
const isKey = `(i.indisunique AND i.indimmediate AND i.indpred IS NULL AND i.indnkeyatts = cardinality($3::text[])
  AND (SELECT array_agg(a.attname::text ORDER BY a.attname::text COLLATE "C")
       FROM unnest((i.indkey::int2[])[0:i.indnkeyatts - 1], (i.indcollation::oid[])[0:i.indnkeyatts - 1]) AS k (num, coll)
       JOIN pg_catalog.pg_attribute AS a ON a.attrelid = i.indrelid AND a.attnum = k.num AND a.attcollation = k.coll
      ) = (SELECT array_agg(name ORDER BY name COLLATE "C") FROM unnest($3::text[]) AS name))`

// hasLayoutQuery reports whether the table has the key $3 and the columns $4.
const hasLayoutQuery = `SELECT EXISTS (SELECT FROM pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace JOIN pg_catalog.pg_index AS i ON i.indrelid = c.oid
  WHERE n.nspname = $1::text AND c.relname = $2::text AND i.indisvalid AND ` + isKey + `
    AND ARRAY(SELECT attname::text FROM pg_catalog.pg_attribute WHERE attrelid = c.oid AND NOT attisdropped) @> $4::text[])`

// missingKey reports a table without the configured layout's key. If it has that of another layout, the Config is wrong, and
// other consumers may depend on that index.
func (c *checker) missingKey(ctx context.Context) error {
	t := c.table
	remedy := "correct Config.Layout, or create the index"
	for _, other := range layout.All {
		var matches bool
		if err := c.Row(ctx, hasLayoutQuery, t.Schema, t.Name, other.Key, other.Times).Scan(&matches); err != nil {
			return err
		}
		if matches {
			c.actual, remedy = other, "set Config.Layout to "+other.Name+", whose key and columns it has, or correct Schema and Table"
			break
		}
	}
	c.reportIf(true, "key", "%s has no valid unique index on exactly (%s) in their own collations, so claims fail: %s",
		t, strings.Join(t.Layout.Key, ", "), remedy)
	return nil
}
