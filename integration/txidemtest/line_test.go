package txidemtest_test

import (
	"context"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidemtest"
)

// The server may be behind a unix socket, and not the first host of a DSN; the pool may ask for TLS where the server has it.
func TestBreakByUnixSocket(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	tcp := db.Pool(t).Config().ConnConfig
	folder := t.TempDir()
	listener, err := net.Listen("unix", filepath.Join(folder, ".s.PGSQL.5432"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go forward(listener, tcp.Host, tcp.Port)
	pool := db.Pool(t, func(c *pgxpool.Config) {
		c.ConnConfig.Host, c.ConnConfig.Port = "127.0.0.1", 1 // where nobody is
		c.ConnConfig.Fallbacks = []*pgconn.FallbackConfig{{Host: folder, Port: 5432}}
	})
	txidemtest.Break(t, pool, guarded(pipeline), txidemtest.Count(t, pool, countCharges))
}

func forward(l net.Listener, host string, port uint16) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", net.JoinHostPort(host, strconv.Itoa(int(port))))
		if err != nil {
			_ = client.Close()
			continue
		}
		for _, pair := range [][2]net.Conn{{client, server}, {server, client}} {
			go func() {
				_, _ = io.Copy(pair[0], pair[1])
				_ = pair[0].Close()
				_ = pair[1].Close()
			}()
		}
	}
}

func TestBreakWithoutAServer(t *testing.T) {
	t.Parallel()
	pool, err := pgxpool.New(t.Context(), "host=127.0.0.1 port=1 password=secret")
	require.NoError(t, err)
	defer pool.Close()
	r := &recorder{TB: t}
	txidemtest.Break(r, pool, wrap(insert), func() int { return 0 })
	said := strings.Join(r.failed, "")
	require.Contains(t, said, "txidemtest.Break: ")
	require.Contains(t, said, "connection refused")
	require.NotContains(t, said, "secret")
}

func TestBreakWithoutAPool(t *testing.T) {
	t.Parallel()
	r := &recorder{TB: t}
	txidemtest.Break(r, nil, wrap(insert), func() int { return 0 })
	require.Equal(t, []string{"txidemtest.Break: pool, deliver and effects must not be nil"}, r.failed)
}

// In the simple protocol a statement is one message, and BEGIN and the claim are one together: what a handler does wrong is
// seen all the same.
func TestBreakInTheSimpleProtocol(t *testing.T) {
	t.Parallel()
	simple := func(c *pgxpool.Config) { c.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol }
	pool := testdb.New(t).Pool(t, simple)
	txidemtest.Break(t, pool, wrap(insert), txidemtest.Count(t, pool, countCharges))

	r := &recorder{TB: t}
	txidemtest.Break(r, pool, func(ctx context.Context, given *pgxpool.Pool, id string) error {
		return wrap(func(ctx context.Context, _ pgx.Tx, c charge) error {
			_, err := given.Exec(ctx, insertCharge, c.ID)
			return err
		})(ctx, given, id)
	}, txidemtest.Count(t, pool, countCharges))
	require.Contains(t, strings.Join(r.failed, ""), "runs on the pool, outside the claim's transaction")
}
