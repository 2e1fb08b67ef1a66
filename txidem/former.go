package txidem

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// tableShape is what its columns say about a table.
type tableShape struct {
	exists     bool
	plain      bool // it has the columns of LayoutPlain
	extended   bool // and those for leases, fingerprints and results
	babelQueue bool // it has the columns of LayoutBabelQueue
	php        bool // it belongs to BabelQueue's PHP store
	idLimit    int  // the length of a varchar message_id, or 0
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

func (g *Guard) shapeOf(ctx context.Context, query queryRow, table string) (s tableShape, err error) {
	err = query(ctx, shapeQuery, []any{g.cfg.Schema, table}, into(&s.exists, &s.plain, &s.extended, &s.babelQueue, &s.php, &s.idLimit))
	return s, err
}

// detectFormer tells the tables of BabelQueue's Go and PHP stores apart, since either can have any name. It must run before
// a statement about records is chosen, and sends nothing once it has found the table.
func (g *Guard) detectFormer(ctx context.Context, query queryRow) error {
	if !g.formerUnknown() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, g.claimTime())
	defer cancel()
	shape, err := g.shapeOf(ctx, query, g.cfg.Former)
	if err != nil {
		return withContext(ctx, "read the columns of the former table", err)
	}
	if shape.exists {
		g.former.Store(&shape)
	}
	return nil
}

// withFormer runs detectFormer on a connection from the pool, and releases the connection if that fails.
func (g *Guard) withFormer(ctx context.Context, conn *pgxpool.Conn) (*pgxpool.Conn, error) {
	if !g.formerUnknown() {
		return conn, nil
	}
	if err := g.detectFormer(ctx, pgxRow(conn)); err != nil {
		conn.Release()
		return nil, err
	}
	return conn, nil
}

// afterDetection returns a function that runs detectFormer and then fn.
func (g *Guard) afterDetection(ctx context.Context, fn func(session) error) func(session) error {
	return func(s session) error {
		if err := g.detectFormer(ctx, s.query); err != nil {
			return err
		}
		return fn(s)
	}
}

func (g *Guard) formerUnknown() bool {
	return g.cfg.Former != "" && !g.partitioned() && g.former.Load() == nil
}

// table is Config.table with what detectFormer has found.
func (g *Guard) table() sqlgen.Table {
	t := g.cfg.table()
	if shape := g.former.Load(); shape != nil && shape.php {
		t.FormerPHP, t.FormerIDLimit = true, shape.idLimit
	}
	return t
}

// checkFormer checks that claims can use the former table.
func (g *Guard) checkFormer(ctx context.Context, ask asker, found *findings) error {
	if g.cfg.Former == "" {
		return nil
	}
	shape, err := g.shapeOf(ctx, ask.row, g.cfg.Former)
	if err != nil {
		return err
	}
	fits := shape.babelQueue || shape.php
	if g.partitioned() {
		fits = shape.plain
	}
	found.add(!shape.exists, "former", "the table %q.%q, which is Former, does not exist: every claim fails", g.cfg.Schema, g.cfg.Former)
	found.add(shape.exists && !fits, "former", "the table %q.%q, which is Former, has the wrong columns, so every claim fails: "+
		"LayoutPartitioned takes over from a plain txidem table, and LayoutPlain from that of BabelQueue's Go or PHP store",
		g.cfg.Schema, g.cfg.Former)
	return nil
}

// phpAdvice explains how to use a table if it belongs to BabelQueue's PHP store, and is empty otherwise.
func (g *Guard) phpAdvice(ctx context.Context, ask asker, table string) (string, error) {
	shape, err := g.shapeOf(ctx, ask.row, table)
	if err != nil || !shape.php {
		return "", err
	}
	return fmt.Sprintf("table %q.%q belongs to BabelQueue's PHP store, which no Layout reads: to keep its records, "+
		"use a txidem table with LayoutPlain, set Former to %[2]q, and call Move", g.cfg.Schema, table), nil
}
