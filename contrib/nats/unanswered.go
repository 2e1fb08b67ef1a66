package natstx

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// unanswered is the message that a handler receives. It has its own copy of the body and headers, and cannot be settled: an
// ack from the handler would precede the commit.
type unanswered struct {
	jetstream.Msg
	data   []byte
	header nats.Header
}

func (u unanswered) Data() []byte         { return u.data }
func (u unanswered) Headers() nats.Header { return u.header }

var errAnswered = errors.New("natstx: a handler must not acknowledge its message: return nil or an error instead")

func (unanswered) Ack() error                       { return errAnswered }
func (unanswered) DoubleAck(context.Context) error  { return errAnswered }
func (unanswered) Nak() error                       { return errAnswered }
func (unanswered) NakWithDelay(time.Duration) error { return errAnswered }
func (unanswered) Term() error                      { return errAnswered }
func (unanswered) TermWithReason(string) error      { return errAnswered }
