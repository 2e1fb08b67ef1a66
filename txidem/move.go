package txidem

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/maintenance"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// MoveOptions configure [Guard.Move]. The zero value moves the whole table.
type MoveOptions struct {
	// Pause is the time between two steps. Default 50 ms ([DefaultSweepPause]).
	Pause time.Duration

	// MaxTime is how long Move keeps starting new steps. It takes at least one, and the final comparison of the tables is not
	// limited. Default: no limit.
	MaxTime time.Duration

	// From resumes an earlier move at its [MoveResult.Next]. Default: the start of the table.
	From int64

	// Progress is called after each step, with the result so far and the size of the former table in blocks. Default none.
	Progress func(soFar MoveResult, blocks int64)
}

// MoveResult is the result of [Guard.Move]. It is valid even with an error.
type MoveResult struct {
	// Copied is the number of records copied or updated. It omits those of a step whose COMMIT got no response.
	Copied int64

	// Left is the number of live records that still need the former table: their ids have no time, no partition covers
	// their time, they are leased or claimed, or an instance without Former keeps adding them. If a move is resumed, the last
	// call reports all of them.
	Left int64

	// Next is the [MoveOptions.From] that resumes an incomplete move. It is 0 after a complete one.
	Next int64
}

// Move copies this consumer's live records from [Config.Former] to [Config.Table], with all their columns, in short steps while
// deliveries continue. Call it once every instance has Former set, and remove Former only when [MoveResult.Left] is 0. The whole
// procedure is in docs/partitions.md#moving-to-a-new-table.
//
// With [LayoutPartitioned], Move needs [Config.MessageTime], which must agree with any [TimeOf] that deliveries use.
//
// Move can be interrupted and repeated. It ends by comparing both tables in one query, which blocks no delivery, and copies what
// it missed because of a VACUUM FULL, an UPDATE or a failover. The role needs SELECT and UPDATE on the former table, and SELECT
// and INSERT on the new one. Without UPDATE on the new one, its outdated records count as Left.
func (g *Guard) Move(ctx context.Context, o MoveOptions) (MoveResult, error) {
	err := g.readyForPgx()
	switch {
	case err != nil:
	case o.From < 0:
		err = handlertx.Setup("txidem: MoveOptions: From is negative")
	case g.cfg.Former == "" || g.table.Layout.TimeInKey() && g.cfg.MessageTime == nil:
		err = handlertx.Setup("txidem: Move needs Config.Former, and for LayoutPartitioned also MessageTime: " +
			"if the ids contain no time, wait until Retention has passed instead")
	}
	if err != nil {
		return MoveResult{Next: o.From}, err
	}
	walk := maintenance.Options{Pause: cmp.Or(o.Pause, DefaultSweepPause), MaxTime: o.MaxTime, From: o.From}
	result, err := maintenance.Move(ctx, g.table, walk, func(soFar maintenance.MoveResult, blocks int64) {
		if o.Progress != nil {
			o.Progress(MoveResult(soFar), blocks)
		}
	})
	return MoveResult(result), err
}

func (c Config) validateFormer() error {
	switch l := c.Layout.descriptor(); {
	case c.Former == "":
		return nil
	case l.Replaces == nil:
		return fmt.Errorf("is not supported by %s", l.Name)
	case c.Former == c.Table:
		return errors.New("is the same as Table: give the new table another name")
	case c.RunTooOld:
		return errors.New("cannot be combined with RunTooOld: finish the move first")
	default:
		return sqlgen.CheckTable(c.Former)
	}
}
