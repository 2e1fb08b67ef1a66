package record

import (
	"context"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/layout"
)

// Shape is what a table's columns reveal about it.
type Shape struct {
	Exists   bool
	Extended bool // it has the columns for leases, fingerprints and results
	PHP      bool // it belongs to BabelQueue's PHP store

	processedAt bool // it has the columns of a table whose records expire by age
	expiresAt   bool // it has the columns of BabelQueue's Go store
	idLimit     int  // the length of a varchar message_id, or 0
}

// Fits reports whether the table can serve as a former table of layout l.
func (s Shape) Fits(l *layout.Layout) bool {
	if l.Expiry == layout.ByColumn {
		return s.expiresAt || s.PHP
	}
	return s.processedAt
}

const shapeQuery = `SELECT names <> '{}', names @> '{message_id,consumer,processed_at}',
  names @> '{consumer,lease_until,lease_token,fingerprint,result}', names @> '{message_id,created_at,expires_at}' AND NOT epoch,
  names @> '{message_id,state}' AND epoch, id_limit
FROM (SELECT coalesce(array_agg(a.attname::text), '{}') AS names,
    coalesce(bool_or(a.attname = 'expires_at' AND a.atttypid = 'int8'::regtype), false) AS epoch,
    greatest(max(a.atttypmod - 4) FILTER (WHERE a.attname = 'message_id'), 0) AS id_limit
  FROM pg_catalog.pg_attribute AS a JOIN pg_catalog.pg_class AS c ON c.oid = a.attrelid
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  WHERE n.nspname = $1::text AND c.relname = $2::text AND NOT a.attisdropped) AS shape`

// ShapeOf inspects a table in the same schema.
func (t *Table) ShapeOf(ctx context.Context, q dbconn.Querier, name string) (s Shape, err error) {
	err = q.Row(ctx, shapeQuery, t.Schema, name).Scan(&s.Exists, &s.processedAt, &s.Extended, &s.expiresAt, &s.PHP, &s.idLimit)
	return s, err
}

// DetectFormer tells the tables of BabelQueue's Go and PHP stores apart, since either can have any name. It must run before
// a statement about records is chosen, and sends nothing once it has found the table. Table.Pool calls it.
func (t *Table) DetectFormer(ctx context.Context, q dbconn.Querier) error {
	if t.Former == "" || t.Layout.Replaces.Expiry != layout.ByColumn || t.former.Load() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, t.ClaimTimeout())
	defer cancel()
	shape, err := t.ShapeOf(ctx, q, t.Former)
	if err != nil {
		return fault.Wrap(ctx, "read the columns of the former table", err)
	}
	if shape.Exists {
		t.former.Store(&shape)
	}
	return nil
}
