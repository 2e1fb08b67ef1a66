package natstx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/internal/consume"
)

const (
	// requestTimeout bounds a request unless the JetStream context sets its own timeout.
	requestTimeout = 5 * time.Second

	// denialPoll is how often an unanswered request looks for a permission violation.
	denialPoll = 10 * time.Millisecond
)

// client attributes permission violations to requests. The server does not reply to a denied request: it sends an error to
// the connection, whose error handler belongs to the application. So the client reads the connection's last error.
type client struct {
	js    jetstream.JetStream
	inbox *regexp.Regexp // matches the denial of a reply subject that nats.go generated
}

func newClient(js jetstream.JetStream) *client {
	prefix := regexp.QuoteMeta(cmp.Or(js.Conn().Opts.InboxPrefix, "_INBOX"))
	return &client{js: js, inbox: regexp.MustCompile(`Subscription to "` + prefix + `\.\w{22}(\.\*)?"`)}
}

// denials returns a function that reports a later violation, of a reply subject or one that concerns the caller.
func (c *client) denials(concerns func(violation string) bool) func() error {
	before := c.js.Conn().LastError()
	return func() error {
		err := c.js.Conn().LastError()
		if !errors.Is(err, nats.ErrPermissionViolation) || errors.Is(err, before) {
			return nil
		}
		if !concerns(err.Error()) && !c.inbox.MatchString(err.Error()) {
			return nil
		}
		return fmt.Errorf("%w: allow this subject for the NATS user", err)
	}
}

// request calls send, and cancels it if the server denies it. subject omits the API prefix, which depends on the domain.
func request[T any](ctx context.Context, c *client, subject string, send func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.js.Options().DefaultTimeout, requestTimeout))
	defer cancel()
	denied := c.denials(func(violation string) bool { return strings.HasSuffix(violation, subject+`"`) })
	denial := make(chan error, 1)
	go func() {
		var err error
		for err == nil && consume.Sleep(ctx, denialPoll) {
			err = denied()
		}
		cancel()
		denial <- err
	}()
	reply, err := send(ctx)
	cancel()
	if cause := <-denial; err != nil {
		return reply, cmp.Or(cause, err)
	}
	return reply, nil
}

func (c *client) stream(ctx context.Context, name string) (jetstream.Stream, error) {
	return request(ctx, c, "STREAM.INFO."+name, func(ctx context.Context) (jetstream.Stream, error) {
		return c.js.Stream(ctx, name)
	})
}

// disconnected returns an error while the connection is down, when pull requests time out as if the stream were idle.
func (c *client) disconnected() error {
	if conn := c.js.Conn(); !conn.IsConnected() {
		return errors.Join(nats.ErrDisconnected, conn.LastError())
	}
	return nil
}

// flush sends the buffered acks, in case the program exits without closing the connection.
func (c *client) flush() error {
	if err := c.disconnected(); err != nil {
		return err
	}
	return c.js.Conn().FlushTimeout(requestTimeout)
}

// forbidden reports whether an API subject is denied to the user, or not exported to its account.
func forbidden(err error) bool {
	return errors.Is(err, nats.ErrPermissionViolation) || errors.Is(err, nats.ErrNoResponders)
}
