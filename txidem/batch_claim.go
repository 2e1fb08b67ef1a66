package txidem

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// claimTimeOfOne is what each message of a batch adds to the time of a claim: several times what one among many takes.
const claimTimeOfOne = 100 * time.Microsecond

// manyMessages are messages that one statement is about, in ascending order of their ids.
type manyMessages struct {
	sql    string
	ids    []string
	made   []time.Time // the statement's own parameters, where it has them: one for each message
	prints [][]byte
}

// args are the arguments of the statement: the ids, others, and its own.
func (s *manyMessages) args(others ...any) []any {
	args := append([]any{s.ids}, others...)
	if s.made != nil {
		args = append(args, s.made)
	}
	if s.prints != nil {
		args = append(args, s.prints)
	}
	return args
}

// add adds a message with the statement's own parameters for it.
func (s *manyMessages) add(id string, own []any) {
	s.ids = append(s.ids, id)
	for _, v := range own {
		switch v := v.(type) {
		case time.Time:
			s.made = append(s.made, v)
		case []byte:
			s.prints = append(s.prints, v)
		}
	}
}

// grouped sorts messages by the statement that each is for. The order of the statements is always the same, so that batches
// with common messages do not deadlock each other.
func grouped(messages []*message, statement func(*message) (string, []any)) []*manyMessages {
	var groups []*manyMessages
	for _, m := range messages {
		sql, own := statement(m)
		i := slices.IndexFunc(groups, func(s *manyMessages) bool { return s.sql == sql })
		if i < 0 {
			i = len(groups)
			groups = append(groups, &manyMessages{sql: sql})
		}
		groups[i].add(m.id, own)
	}
	slices.SortFunc(groups, func(a, b *manyMessages) int { return strings.Compare(a.sql, b.sql) })
	return groups
}

// claimMany, lookAtMany and removal are for grouped.
func (g *Guard) claimMany(m *message) (string, []any) {
	claim, own := g.claims(m)
	return claim.Many, own
}

func (g *Guard) lookAtMany(m *message) (string, []any) {
	look, own := g.looks(m)
	return look.Many, own
}

func (g *Guard) removal(m *message) (string, []any) { return g.sql.DeleteMany, g.key(m)[2:] }

// sorted returns the messages that have an id, in the order in which they are claimed.
func (b *batch) sorted(at []int) []*message {
	messages := make([]*message, 0, len(at))
	for _, i := range at {
		if b.messages[i].id != "" {
			messages = append(messages, &b.messages[i])
		}
	}
	slices.SortFunc(messages, func(a, b *message) int { return strings.Compare(a.id, b.id) })
	return messages
}

// beginMany is begin for several messages, waiting at most wait for each copy in flight. It returns the ids that are ours,
// in ascending order.
func (g *Guard) beginMany(ctx context.Context, t *transaction, messages []*message, wait any) ([]string, error) {
	t.first.begin(&g.beginning)
	g.boundMany(t, wait)
	for _, m := range messages {
		t.first.clear(g, m, wait)
	}
	cleared := t.first.batch.Len()
	claims := grouped(messages, g.claimMany)
	for _, s := range claims {
		t.first.batch.Queue(s.sql, s.args(g.consumer, wait, g.idle)...)
	}
	if g.distributed() {
		t.first.batch.Queue(sqlgen.Unbound)
	}
	limit := limitClaim(t.conn, g.claimTime()+time.Duration(len(messages))*claimTimeOfOne)
	claimed, err := t.readClaimed(t.send(ctx), cleared, len(claims))
	expired := limit.lift()
	if err != nil {
		t.rollback(ctx)
		return nil, g.claimError(ctx, expired, "", withReadOnly(t.conn.Conn(), err))
	}
	return claimed, nil
}

// readClaimed reads the answers to BEGIN, to what clears records, and to the claims behind it.
func (t *transaction) readClaimed(br pgx.BatchResults, before, claims int) (claimed []string, err error) {
	for range before {
		_, failed := br.Exec()
		err = cmp.Or(err, failed)
	}
	for range claims {
		var ids []string
		err = cmp.Or(err, br.QueryRow().Scan(&ids, nil, t.server.dest()))
		claimed = append(claimed, ids...)
	}
	slices.Sort(claimed)
	return claimed, cmp.Or(err, br.Close())
}

// lookMany looks at the records of several messages, and ends the transaction in the same round trip when over is set.
func (g *Guard) lookMany(ctx context.Context, t *transaction, messages []*message, over bool) (map[string]record, error) {
	b := newBatch()
	found := make(map[string]record, len(messages))
	for _, s := range grouped(messages, g.lookAtMany) {
		b.Queue(s.sql, s.args(g.consumer)...).Query(func(rows pgx.Rows) error {
			return scanAll(rows, func(row scanner) error {
				var id string
				r, err := scanRecord(row, &id)
				if r.state != sqlgen.RecordNone || found[id].state == sqlgen.RecordNone {
					found[id] = r // two rows can be about one message: that of its record counts
				}
				return err
			})
		})
	}
	if over {
		b.Queue(sqlgen.Rollback)
	}
	if err := t.conn.SendBatch(ctx, b).Close(); err != nil {
		return nil, g.explain(ctx, lookingAtRecord, err)
	}
	return found, nil
}
