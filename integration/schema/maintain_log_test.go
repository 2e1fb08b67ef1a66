package schema

import (
	"context"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
)

// stoppingPool calls stop when its second transaction begins.
type stoppingPool struct {
	*pgxpool.Pool
	stop  func()
	begun bool
}

func (p *stoppingPool) BeginTx(ctx context.Context, o pgx.TxOptions) (pgx.Tx, error) {
	if p.begun {
		p.stop()
	}
	p.begun = true
	return p.Pool.BeginTx(ctx, o)
}

// Not parallel: it redirects the output of slog.Default.
func TestMaintainerLogsUnobservedErrors(t *testing.T) {
	w := fixture.New(t)
	logOf := func(o migrations.MaintainOptions) string {
		var out strings.Builder
		defer log.SetOutput(log.Writer())
		log.SetOutput(&out)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		cfg := &migrations.Config{Table: "missing", PartitionBy: migrations.Day}
		err := migrations.RunMaintainer(ctx, &stoppingPool{Pool: w.Pool, stop: stop}, cfg, time.Millisecond, o)
		require.ErrorIs(t, err, context.Canceled)
		return out.String()
	}
	logged := logOf(migrations.MaintainOptions{})
	require.Contains(t, logged, "call Apply first")
	require.Equal(t, 1, strings.Count(logged, "ERROR"), "a shutdown is not an error")
	require.Empty(t, logOf(migrations.MaintainOptions{Observe: func(migrations.MaintainReport, error) {}}))
}
