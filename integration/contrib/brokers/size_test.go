package brokers

import "github.com/txidem/txidem-go/integration/harness/need"

// size is the workload of one run of the suite.
type size struct {
	messages    int // a multiple of 200
	workerKills int
	brokerKills int
}

func newSize() size {
	return size{messages: need.Size(600, 2000), workerKills: need.Size(4, 12), brokerKills: need.Size(1, 3)}
}

// copies is the number of messages that are published twice.
func (s size) copies() int { return s.messages * 3 / 10 }

// refusals is the number of messages that fail permanently; see kindOf.
func (s size) refusals() int { return s.messages / 100 }

// stalls is how many redeliveries a machine may cause that stands still for longer than ackDeadline. An adapter that does
// not keep slow messages alive, or does not wait before it has failed ones redelivered, causes more.
func (s size) stalls() int { return s.messages / 200 }
