package brokers

import (
	"encoding/json"
	"math/rand/v2"
	"strconv"
)

// message is a message of the suite, or a copy of one.
type message struct {
	ID   int  `json:"id"`
	Copy int  `json:"copy"` // its number among all that were published
	Kind kind `json:"kind"`
}

func (m message) MessageID() string { return strconv.Itoa(m.ID) }

// kind is what the handler does with a message.
type kind string

const (
	plain   kind = "plain"
	slow    kind = "slow"    // it takes longer than the ack deadline
	failing kind = "failing" // it fails so many times
	refused kind = "refused" // no redelivery helps
)

const (
	slowTime = ackDeadline * 3 / 2
	failures = 2 // of a failing message
)

// kindOf makes of a hundred messages one slow, one refused and five failing.
func kindOf(id int) kind {
	switch {
	case id%100 == 10:
		return slow
	case id%100 == 90:
		return refused
	case id%20 == 5:
		return failing
	default:
		return plain
	}
}

// published returns all messages with their copies, mixed: a copy comes at the same time as its message, or much later.
func published(messages, copies int) []message {
	all := make([]message, 0, messages+copies)
	for id := range messages {
		all = append(all, message{ID: id, Kind: kindOf(id)})
	}
	for _, id := range rand.Perm(messages)[:copies] {
		at := id + rand.IntN(len(all)-id)
		all = append(all[:at+1], append([]message{{ID: id, Kind: kindOf(id)}}, all[at+1:]...)...)
	}
	for i := range all {
		all[i].Copy = i
	}
	return all
}

func bodies(all []message) [][]byte {
	bodies := make([][]byte, len(all))
	for i, m := range all {
		bodies[i], _ = json.Marshal(m) // numbers and texts can be marshalled
	}
	return bodies
}
