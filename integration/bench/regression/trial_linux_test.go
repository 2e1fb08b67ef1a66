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

// The metrics of a delivery, in the order in which the probe prints them.
const (
	roundTrips = iota
	latency
	walBytes
	clientCPU
	totalCPU
	metrics
)

// scenario names one of the probe's scenarios, with the calls in a turn and the messages in a call.
type scenario struct {
	name         string
	calls, batch int
}

var (
	scenarios = [...]scenario{
		{"Process", 20, 1},
		{"Pipeline", 20, 1},
		{"ProcessBatch of 100", 4, 100},
		{"ClaimTx", 20, 1},
		{"RunSQL", 20, 1},
		{"Process, recent message", 20, 1},
		{"Process, hour-old message", 20, 1},
	}
	deliveries = [...]string{"First", "Duplicate"}
)

type costs [len(deliveries)][metrics]float64

// trial holds mean costs. A process keeps a small bias for life, from its memory layout for example, so every trial has new
// clients, backends and tables.
type trial [sides][len(scenarios)]costs

func runTrial(b *testing.B, conn *pgx.Conn, programs [sides]string, rounds int) trial {
	b.Helper()
	var probes [sides]probe
	for slot, side := range rand.Perm(sides) {
		probes[side] = startProbe(b, conn, programs[side], fmt.Sprint("probe", slot))
	}
	var warmup, measured trial
	warmup.addRound(b, probes, rounds)
	for range rounds {
		measured.addRound(b, probes, rounds)
	}
	for _, p := range probes {
		require.Zero(b, p.process.End())
	}
	return measured
}

// addRound gives each side one turn at each scenario, in random order. With a fixed order of scenarios, a build's garbage
// collections would fall into the same ones in every trial.
func (t *trial) addRound(b *testing.B, probes [sides]probe, rounds int) {
	b.Helper()
	for _, s := range rand.Perm(len(scenarios)) {
		for _, side := range rand.Perm(sides) {
			probes[side].addTurn(b, scenarios[s], &t[side][s], rounds)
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

func (p probe) addTurn(b *testing.B, s scenario, mean *costs, rounds int) {
	b.Helper()
	_, err := fmt.Fprintf(p.process, "%q %d %d\n", s.name, s.calls, s.batch)
	require.NoError(b, err)
	for delivery := range deliveries {
		for metric := range metrics {
			var value float64
			_, err := fmt.Fscan(p.output, &value)
			require.NoError(b, err, "the probe failed; its error is printed above")
			mean[delivery][metric] += value / float64(rounds)
		}
	}
}
