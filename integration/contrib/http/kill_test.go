package http

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// Fifty requests with one key are under way when the server is killed, and are repeated to the next one: there is one
// charge, and one answer for all.
func TestServerIsKilled(t *testing.T) {
	t.Parallel()
	for point, c := range map[string]struct {
		before int // what somebody has been told before the kill
		first  int // how many are given the answer for the first time
	}{
		inHandler:    {before: http.StatusConflict, first: 1},
		beforeAnswer: {before: http.StatusCreated, first: 0}, // that one was lost
	} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, soon)
			url, at, kill := startVictim(t, s.db.DSN(), point)
			crowd := newCrowd(t, url, s.serve(s.keys.Handle(charge)).URL)
			<-at
			for status := <-crowd.told; status != c.before; status = <-crowd.told {
				require.Equal(t, http.StatusConflict, status)
			}
			kill()
			close(crowd.killed)
			first := 0
			for i, r := range crowd.answers() {
				require.Equal(t, http.StatusCreated, r.status, r.body)
				require.Equal(t, crowd.got[0].body, r.body, i)
				require.Equal(t, crowd.got[0].header["Location"], r.header["Location"], i)
				if !r.replayed() {
					first++
				}
			}
			require.Equal(t, c.first, first)
			s.requireCharges(1)
		})
	}
}

// crowd is fifty clients that repeat one request until they have its answer.
type crowd struct {
	t      *testing.T
	client *http.Client
	urls   []string      // of a server, and of the one that takes its place
	killed chan struct{} // closed when the first one is gone
	told   chan int      // the status of each answer until then
	done   chan reply
	got    []reply
}

func newCrowd(t *testing.T, urls ...string) *crowd {
	t.Helper()
	c := &crowd{
		t: t, client: &http.Client{Transport: &http.Transport{}}, urls: urls,
		killed: make(chan struct{}), told: make(chan int), done: make(chan reply, 50),
	}
	t.Cleanup(c.client.CloseIdleConnections)
	for range cap(c.done) {
		go func() { c.done <- c.insist() }()
	}
	return c
}

// insist is what a client does: it sends the request again when it is told to, and when the connection has broken.
func (c *crowd) insist() reply {
	server := 0
	for {
		r, err := send(c.t.Context(), c.client, c.urls[server], "k", "1")
		switch {
		case err != nil && server == 1:
			return reply{body: err.Error()}
		case err != nil:
			c.tell(nil, 0)
			server = 1
			continue
		}
		c.tell(c.told, r.status)
		if r.status != http.StatusConflict {
			return r
		}
	}
}

// tell waits until somebody takes the status, which nobody does from a nil channel, or the first server is gone, or the test
// over.
func (c *crowd) tell(told chan<- int, status int) {
	select {
	case told <- status:
	case <-c.killed:
	case <-c.t.Context().Done():
	}
}

func (c *crowd) answers() []reply {
	for range cap(c.done) {
		c.got = append(c.got, <-c.done)
	}
	return c.got
}
