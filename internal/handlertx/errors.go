package handlertx

import (
	"errors"
	"fmt"
)

// ErrMisuse is what all mistakes of the program have in common.
var ErrMisuse = errors.New("txidem: misuse")

// misuse is an error that is ErrMisuse, without its text.
type misuse struct{ text string }

// Misuse makes a permanent [ErrMisuse], for something that a handler did with one message.
func Misuse(text string) error { return &misuse{text: text} }

func (m *misuse) Error() string { return m.text }

// Is makes errors.Is(err, ErrMisuse) true.
func (m *misuse) Is(target error) bool { return target == ErrMisuse }

// setupError is a misuse that says nothing about the message.
type setupError struct{ misuse }

// Setup makes a retryable [ErrMisuse], for a Guard, option or argument that cannot work. The message is valid, and can be
// processed once the program is corrected.
func Setup(text string) error { return &setupError{misuse{text: text}} }

// IsSetup reports whether err was made by [Setup].
func IsSetup(err error) bool { return errors.As(err, new(*setupError)) }

// interruptedError is the error of a handler whose context ended.
type interruptedError struct{ error }

func (e interruptedError) Unwrap() error { return e.error }

// Interrupted makes an [ErrTxBusy] retryable. A handler that is cancelled may return, or clean up from another goroutine,
// while its statement is still running; that says nothing about the message.
func Interrupted(err error) error {
	if errors.Is(err, ErrTxBusy) {
		return interruptedError{err}
	}
	return err
}

// PermanentMisuse reports whether err is [ErrMisuse] for another reason than [Setup] or [Interrupted].
func PermanentMisuse(err error) bool {
	return errors.Is(err, ErrMisuse) && !errors.As(err, new(interruptedError)) &&
		(errors.As(err, new(*misuse)) || !errors.As(err, new(*setupError)))
}

// The mistakes that are found in the use of a transaction.
var (
	ErrTxControl = Misuse("txidem: the handler must not end the transaction")
	ErrTxBusy    = Misuse("txidem: the transaction is still in use")

	// ErrEnded is an ErrTxControl: there is no transaction any more.
	ErrEnded = fmt.Errorf("%w: it was ended by a statement of the handler", ErrTxControl)

	// ErrLeftOpen is an ErrTxBusy: the handler has returned.
	ErrLeftOpen = fmt.Errorf("%w: close rows and batches, and wait for goroutines, before the handler returns", ErrTxBusy)
)
