package rabbitmqtx

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	amqp "github.com/rabbitmq/amqp091-go"
)

// link is a connection that is dialled again when it has broken. It is safe for concurrent use.
type link struct {
	dial    func() (*amqp.Connection, error)
	dialing sync.Mutex // close does not wait for it
	current atomic.Pointer[connection]
	closed  atomic.Bool
}

// errRecovery: after the client's automatic recovery, a late ack applies to another message, which would be lost.
var errRecovery = errors.New("amqp.Config.Recovery is set, which can lose messages: set it to nil; Consume reconnects by itself")

func (l *link) connect() (*connection, error) {
	l.dialing.Lock()
	defer l.dialing.Unlock()
	if l.closed.Load() {
		return nil, amqp.ErrClosed
	}
	if conn := l.current.Load(); conn != nil && !conn.IsClosed() {
		return conn, nil
	}
	dialled, err := l.dial()
	if err == nil && dialled.IsRecoveryEnabled() {
		err = errors.Join(errRecovery, dialled.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("connect to the broker: %w", err)
	}
	conn := newConnection(dialled)
	l.current.Store(conn)
	if l.closed.Load() {
		return nil, errors.Join(amqp.ErrClosed, conn.close())
	}
	return conn, nil
}

// await is connect, but returns when ctx ends.
func (l *link) await(ctx context.Context) (*connection, error) {
	var conn *connection
	err := abandonable(ctx, func() (err error) {
		conn, err = l.connect()
		return err
	})
	if err != nil {
		return nil, err
	}
	return conn, nil
}

func (l *link) close() error {
	l.closed.Store(true)
	if conn := l.current.Load(); conn != nil {
		return conn.close()
	}
	return nil
}
