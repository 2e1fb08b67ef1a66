package payment

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

// The job name and the logical queue of charge commands.
const (
	Job   = "urn:babel:payments:charge"
	Queue = "payments"
)

// ErrBadCommand is the permanent error for a message that is not a valid charge command.
var ErrBadCommand = txidem.Permanent(errors.New("payment: not a charge command"))

// Command orders one charge.
type Command struct {
	MessageID   string `json:"-"`            // sent as meta.id
	Account     string `json:"account"`      // the account to charge
	AmountCents int64  `json:"amount_cents"` // must be positive
}

// ParseCommand decodes the command in msg. Every error that it returns matches ErrBadCommand.
func ParseCommand(msg envelope.Envelope) (Command, error) {
	if msg.Job != Job {
		return Command{}, fmt.Errorf("%w: its job is %q", ErrBadCommand, msg.Job)
	}
	cmd := Command{MessageID: msg.ID()}
	if err := json.Unmarshal(msg.Data, &cmd); err != nil {
		return Command{}, fmt.Errorf("%w: %w", ErrBadCommand, err)
	}
	if cmd.Account == "" || cmd.AmountCents <= 0 {
		return Command{}, fmt.Errorf("%w: it needs an account and a positive amount_cents", ErrBadCommand)
	}
	return cmd, nil
}

// Encode returns the command as a canonical envelope. A producer that retries a publish should resend the same bytes.
func (c Command) Encode(traceID string, created time.Time) ([]byte, error) {
	data, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	return envelope.Encode(envelope.Envelope{
		Job:     Job,
		TraceID: traceID,
		Data:    data,
		Meta: envelope.Meta{
			ID:            c.MessageID,
			Queue:         Queue,
			Lang:          "go",
			SchemaVersion: envelope.SchemaVersion,
			CreatedAt:     created.UnixMilli(),
		},
	})
}
