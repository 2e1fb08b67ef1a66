package faults

import (
	"math/rand/v2"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
)

const (
	deliveriesPerKill = 50                    // how many there are for each kill of a worker
	redelivery        = 20 * time.Millisecond // when a leased message comes again
)

// instance is one place of the fleet. It is used by one goroutine, but for version.
type instance struct {
	f       *fleet
	version atomic.Value // of the worker that is to be there
	now     *workerProcess
	running string // the version of now
}

// run delivers until the queue has nothing left. When a worker fails nothing would come to an end, so it stops the queue.
func (i *instance) run() {
	defer i.f.q.stop()
	for i.deliver() {
	}
}

// worker returns the worker that is there. One of another version than there should be is replaced.
func (i *instance) worker() *workerProcess {
	version := i.version.Load().(string)
	if i.now != nil && i.running != version {
		i.now.Kill()
		i.now = nil
	}
	if i.now == nil {
		i.now, i.running = startProgram(i.f.t, exec.Command(i.f.programs[version]), i.f.db.DSN(), version), version
	}
	return i.now
}

// kill kills the worker at work.
func (i *instance) kill() {
	i.now.Kill()
	i.now = nil
	i.f.seen.count(i.running + killed)
}

// deliver hands one message to the worker and settles it. It reports whether there may be more.
func (i *instance) deliver() bool {
	message, ok := i.f.q.take()
	if !ok {
		return false
	}
	p, way, point := i.worker(), ways[rand.IntN(len(ways))], pointNone
	if rand.IntN(deliveriesPerKill) == 0 {
		point = []string{pointHandler, pointAfterCommit, pointRandom}[rand.IntN(3)]
	}
	i.f.seen.enter(message, i.running)
	defer i.f.seen.leave(message, i.running)
	assert.NoError(i.f.t, p.deliver(messageID(message), way+" "+point))
	if point == pointRandom {
		time.Sleep(rand.N(randomLimit)) // the fault's moment: nothing is awaited
		i.kill()
	}
	a := p.listen()
	switch {
	case a.reached:
		i.kill()
	case a.dead && i.now != nil: // as it may when the test is over
		assert.Error(i.f.t, i.f.t.Context().Err(), "the %s has ended by itself", i.running)
		return false
	}
	i.settle(message, way, a)
	return true
}

// settle tells the queue what became of a delivery. A message that is leased comes back a little later, as from a broker.
func (i *instance) settle(message int, way string, a answer) {
	switch {
	case strings.Contains(a.failed, "it is leased"), strings.Contains(a.failed, "somebody holds it"): // in earlier releases
		i.f.seen.count(i.running + leasedMessage)
		time.AfterFunc(redelivery, func() { i.f.q.nack(message) })
	case a.outcome == "":
		i.f.q.nack(message)
	default:
		i.f.seen.count(i.running + ": " + a.outcome + " by " + way)
		i.f.q.ack(message)
	}
}
