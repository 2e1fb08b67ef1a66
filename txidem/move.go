package txidem

import (
	"context"
	"time"

	"github.com/txidem/txidem-go/internal/handlertx"
)

// MoveOptions say how a move goes. The zero value is for the whole table.
type MoveOptions struct {
	// Pause is the time between two steps, which deliveries have for themselves. Default 50 ms ([DefaultSweepPause]).
	Pause time.Duration

	// MaxTime is how long a move may begin new steps. It makes one at least, and the final comparison of the tables is
	// not limited. Default: as long as it takes.
	MaxTime time.Duration

	// From is where the move begins: what [MoveResult.Next] of an earlier one said. Default: the beginning of the table.
	From int64

	// Progress is told the result so far after each step, and how many blocks the former table has. Default none.
	Progress func(so MoveResult, blocks int64)
}

// MoveResult is what [Guard.Move] has done, also when it ended in an error.
type MoveResult struct {
	// Copied is how many records were copied or brought up to date. It leaves out those of a step whose COMMIT had no
	// response.
	Copied int64

	// Left is how many live records still need the former table: their ids have no time, there is no partition for it, they
	// are under an active lease or claim, or an instance without Former keeps adding them. In a move in parts, the last part
	// reports all of them.
	Left int64

	// Next is where to go on, for [MoveOptions.From], after a move that did not come to the end of the table; otherwise 0.
	Next int64
}

// Move copies the live records of this Guard's consumer from [Config.Former] to the table in partitions, in short steps,
// while deliveries go on. It takes the time of a message from [Config.MessageTime]. In this order a plain table is replaced
// and no id is forgotten:
//
//  1. See that each message has a time, in its id or by [TimeOf]. One without is refused from step 3 on.
//  2. Make the new table under another name with package migrations: Apply, and Maintain with the Retention of each
//     consumer.
//  3. Roll out a Config with [LayoutPartitioned], the new Table, and the plain one as Former, and with it RunMaintainer of
//     package migrations in place of [Guard.RunSweeper]. Instances with the old Config work beside those with the new one.
//  4. When the last instance with the old Config has ended, and its transactions too, call Move for each consumer.
//  5. When Left is 0, roll out the Config without Former. When it is not, or the time is not in the ids, so that Move cannot
//     be called, first wait until Retention and five minutes have passed since step 4.
//  6. When the last instance with Former has ended, drop the plain table, and its version and horizon tables.
//
// The table of BabelQueue's Go or PHP store is replaced in the same way: with [LayoutPlain], a new table from package
// migrations, and the name of theirs as Former from step 3 on. Instances that use theirs, by BabelQueue's own store or by
// [LayoutBabelQueue], work beside those with the new Config. No time of the messages is needed, and every live record is
// copied; those without an expires_at are kept for ever.
//
// MessageTime has to return the very time that TimeOf gives to the deliveries, where both are used. Until step 4 is over,
// use [Guard.Forget] of an instance with the new Config: one with the old does not know of the records in the new table.
//
// Records arrive with every column. Fingerprints and stored results work throughout; leases do not work with Former.
//
// Move can be interrupted and repeated. It ends by comparing both tables in one query, which blocks no delivery, and goes
// back for what a VACUUM FULL, an UPDATE or a failover made it miss. The role needs SELECT and UPDATE on the former table, and
// SELECT and INSERT on the new one. Without UPDATE on the new one, its outdated records count as Left.
func (g *Guard) Move(ctx context.Context, o MoveOptions) (MoveResult, error) {
	m := move{
		g: g, report: o.Progress,
		walker: walker{pause: o.Pause, maxTime: o.MaxTime, next: o.From, size: firstMoveStep, maxSize: maxMoveStep},
	}
	if err := g.pooled(); err != nil {
		return m.result(), err
	}
	if o.From < 0 {
		return m.result(), handlertx.Setup("txidem: MoveOptions: From is negative")
	}
	if g.cfg.Former == "" || g.partitioned() && g.cfg.MessageTime == nil {
		return m.result(), handlertx.Setup("txidem: Move needs a Config with Former, and for LayoutPartitioned with " +
			"MessageTime, since it has the ids only: where they say no time, wait until Retention has passed instead")
	}
	if err := m.run(ctx); err != nil {
		return m.result(), g.explain(ctx, "move", err)
	}
	return m.result(), nil
}
