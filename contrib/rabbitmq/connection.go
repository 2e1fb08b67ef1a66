package rabbitmqtx

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// connection tracks whether the broker has blocked it. It is safe for concurrent use.
type connection struct {
	*amqp.Connection
	alarm atomic.Pointer[alarm] // the current or next one
}

// alarm is a period in which the broker, short of memory or disk, does not read from the connection.
type alarm struct {
	raised chan struct{}
	err    error // set before raised is closed
}

func (a *alarm) active() bool { return isClosed(a.raised) }

func newConnection(dialled *amqp.Connection) *connection {
	c := &connection{Connection: dialled}
	c.alarm.Store(&alarm{raised: make(chan struct{})})
	go c.watch(dialled.NotifyBlocked(make(chan amqp.Blocking, 1)))
	return c
}

func (c *connection) watch(changes <-chan amqp.Blocking) {
	for change := range changes {
		switch a := c.alarm.Load(); {
		case change.Active == a.active():
		case change.Active:
			a.err = fmt.Errorf("the broker blocks publishers until its alarm clears: %s", change.Reason)
			close(a.raised)
		default:
			c.alarm.Store(&alarm{raised: make(chan struct{})})
		}
	}
}

// withChannel calls use with a new channel, because any error from the broker closes one. It gives up when ctx ends or the
// broker blocks the connection.
func (c *connection) withChannel(ctx context.Context, use func(*amqp.Channel) error) error {
	alarm := c.alarm.Load()
	if alarm.active() {
		return alarm.err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-alarm.raised:
			cancel(alarm.err)
		case <-ctx.Done():
		}
	}()
	return abandonable(ctx, func() error {
		channel, err := c.Channel()
		if err != nil {
			return err
		}
		defer channel.Close() //nolint:errcheck // the result of use stands, and the next call finds a broken connection
		return use(channel)
	})
}

func (c *connection) isVersion3() bool {
	version, _ := c.Properties["version"].(string)
	return strings.HasPrefix(version, "3.")
}

const closeTimeout = 5 * time.Second

func (c *connection) close() error {
	deadline := time.Now()
	if !c.alarm.Load().active() { // otherwise no response will come
		deadline = deadline.Add(closeTimeout)
	}
	err := request(context.Background(), func() error { return c.CloseDeadline(deadline) })
	if errors.Is(err, amqp.ErrClosed) {
		return nil
	}
	return err
}
