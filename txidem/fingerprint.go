package txidem

import (
	"errors"
	"fmt"

	"github.com/txidem/txidem-go/internal/handlertx"
)

// ErrFingerprintMismatch is returned for a message whose id was processed before with another fingerprint, see
// [WithFingerprint]: two messages have one id, and the second one's effect would be lost as a duplicate. The handler did not
// run. Not [Retryable]: correct the producer.
var ErrFingerprintMismatch = Permanent(errors.New("txidem: another message with this id, and other content, was processed " +
	"before: correct the producer, which has to give each message an id of its own"))

// MaxFingerprint is the length of the longest fingerprint, in bytes: that of a SHA-512.
const MaxFingerprint = 64

// WithFingerprint says what is in the message: a hash of whatever makes it another message when it differs, such as account
// and amount, and not what a copy of it may have otherwise, such as the number of its deliveries. It is stored with the
// record. A message that comes later with the same id and another fingerprint is refused with ErrFingerprintMismatch instead
// of being taken for a duplicate. Records and messages without one match all others. At most 64 bytes ([MaxFingerprint]);
// an empty one is none. It is for one message: the wrappers take [FingerprintOf], and ProcessBatch [WithFingerprints].
//
// It needs the columns of version 3 of package migrations.
func WithFingerprint(sum []byte) Option {
	return option(func(o *options) { o.print, o.printOf = sum, nil })
}

// WithFingerprints is [WithFingerprint] for a batch: sums has one for each id, in their order.
func WithFingerprints(sums [][]byte) BatchOption {
	return batchOption(func(o *options) { o.prints, o.printOf = sums, nil })
}

// FingerprintOf is [WithFingerprint] for the wrappers that claim: f returns the fingerprint of a message.
//
//	txidem.FingerprintOf(func(c Charge) []byte {
//		sum := sha256.Sum256(fmt.Appendf(nil, "%q %d", c.Account, c.Cents))
//		return sum[:]
//	})
func FingerprintOf[M any](f func(M) []byte) Option {
	return option(func(o *options) { o.printOf = f })
}

// fingerprint returns that of a message as it is stored, or nil when there is none.
func (g *Guard) fingerprint(id string, sum []byte) ([]byte, error) {
	switch {
	case id == "" || len(sum) == 0:
		return nil, nil
	case len(sum) > MaxFingerprint:
		return nil, g.keyed(handlertx.Setup(fmt.Sprintf("txidem: the fingerprint has %d bytes, and at most %d are allowed: "+
			"give a hash of the content, not the content", len(sum), MaxFingerprint)), id)
	default:
		return sum, g.extended("fingerprints")
	}
}
