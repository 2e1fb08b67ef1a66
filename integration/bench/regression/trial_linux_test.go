package regression

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os/exec"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/child"
)

const (
	roundsPerTrial  = 30
	messagesPerTurn = 20
)

// The metrics of a delivery, in the order in which the probe prints them.
const (
	roundTrips = iota
	walBytes
	cpuTime
	latency
	metrics
)

var (
	scenarios  = [...]string{"Process", "Pipeline", "Process+retention", "Process+backlog"}
	deliveries = [...]string{"first", "duplicate"}
)

type costs [len(deliveries)][metrics]float64

// trial holds mean costs. A process keeps a small bias for life, from its memory layout for example, so every trial has new
// clients, backends and tables.
type trial [sides][len(scenarios)]costs

func runTrial(b *testing.B, conn *pgx.Conn, programs [sides]string) trial {
	b.Helper()
	var probes [sides]probe
	for slot, side := range rand.Perm(sides) {
		probes[side] = startProbe(b, conn, programs[side], fmt.Sprint("probe", slot))
	}
	var warmup, measured trial
	warmup.addRound(b, probes)
	for range roundsPerTrial {
		measured.addRound(b, probes)
	}
	for _, p := range probes {
		require.Zero(b, p.process.End())
	}
	return measured
}

// addRound gives each side one turn at each scenario, in random order.
func (t *trial) addRound(b *testing.B, probes [sides]probe) {
	b.Helper()
	for s, scenario := range scenarios {
		for _, side := range rand.Perm(sides) {
			probes[side].addTurn(b, scenario, &t[side][s])
		}
	}
}

type probe struct {
	process *child.Process
	output  *bufio.Reader
}

func startProbe(b *testing.B, conn *pgx.Conn, program, database string) probe {
	b.Helper()
	execute(b, conn, "DROP DATABASE IF EXISTS "+database)
	execute(b, conn, "CREATE DATABASE "+database)
	dsn, err := url.Parse(conn.Config().ConnString())
	require.NoError(b, err)
	dsn.Path = database
	cmd := exec.Command(program, dsn.String())
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=1") // idle scheduler threads spin, which adds noise to the CPU time
	process, output := child.Listen(b, cmd)
	return probe{process: process, output: bufio.NewReader(output)}
}

func (p probe) addTurn(b *testing.B, scenario string, mean *costs) {
	b.Helper()
	_, err := fmt.Fprintln(p.process, scenario, messagesPerTurn)
	require.NoError(b, err)
	for delivery := range deliveries {
		for metric := range metrics {
			var value float64
			_, err := fmt.Fscan(p.output, &value)
			require.NoError(b, err, "the probe failed; its error is printed above")
			mean[delivery][metric] += value / roundsPerTrial
		}
	}
}
