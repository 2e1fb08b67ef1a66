package engine

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/pgserver"
	"github.com/txidem/txidem-go/txidem"
)

const (
	rateTurns = 5
	rateTime  = 2 * time.Second // of a turn
)

// How many messages a second go through Process with one, two and three workers, in turns. It asserts nothing: nodes that
// share the processors of one machine show what a further node costs, and not what it brings.
func TestRate(t *testing.T) {
	if len(tried.nodes) < 2 {
		t.Skip("needs a Citus that the suite has started: run make citus")
	}
	nodes, err := cluster(tried.nodes).grow(t.Context())
	tried.nodes = nodes
	require.NoError(t, err)
	for _, worker := range nodes[1:] {
		nodes.useForShards(t, worker, false)
	}
	var places []*place
	for _, worker := range nodes[1:] {
		nodes.useForShards(t, worker, true)
		p := &place{site: newSite(t, setting{"rate", together, usual}), t: t, ctx: t.Context(), name: "rate"}
		p.rate(rateTime) // for the caches
		places = append(places, p)
	}
	rates := make([][]float64, len(places))
	for range rateTurns {
		for i, p := range places {
			rates[i] = append(rates[i], p.rate(rateTime))
		}
	}
	one := median(rates[0])
	for i, all := range rates {
		found.remark("%d workers: %.0f messages a second, %.2f times those with one", i+1, median(all), median(all)/one)
	}
}

func median(all []float64) float64 {
	slices.Sort(all)
	return all[len(all)/2]
}

// rate delivers new messages for d, and returns how many a second.
func (p *place) rate(d time.Duration) float64 {
	p.t.Helper()
	g := p.guard()
	var done atomic.Int64
	var all sync.WaitGroup
	start := time.Now()
	for worker := range loadWorkers {
		all.Go(func() {
			for n := 0; time.Since(start) < d; n++ {
				outcome, err := p.process(g, strconv.FormatInt(start.UnixNano(), 36)+"-"+strconv.Itoa(worker)+"-"+strconv.Itoa(n))
				if err != nil || outcome != txidem.Processed {
					p.t.Errorf("%v %v", outcome, err)
					return
				}
				done.Add(1)
			}
		})
	}
	all.Wait()
	return float64(done.Load()) / time.Since(start).Seconds()
}

// grow adds a worker.
func (c cluster) grow(ctx context.Context) (cluster, error) {
	node, err := startNode(ctx)
	if err != nil {
		return c, err
	}
	return append(c, node), execute(ctx, c[0].DSN(), fmt.Sprintf(`SELECT citus_add_node('127.0.0.1', %d)`, port(node)))
}

// useForShards says whether new tables have shards on a worker.
func (c cluster) useForShards(t *testing.T, worker *pgserver.Local, use bool) {
	t.Helper()
	const set = `SELECT citus_set_node_property('127.0.0.1', %d, 'shouldhaveshards', %t)`
	require.NoError(t, execute(t.Context(), c[0].DSN(), fmt.Sprintf(set, port(worker), use)))
}
