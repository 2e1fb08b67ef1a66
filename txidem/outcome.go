package txidem

import (
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// Outcome is the result of a successful delivery. It is zero when there is an error.
type Outcome int

const (
	// Processed means that the effect and the record are committed: ack the message. If the outcome of COMMIT was unknown at
	// first, a concurrent delivery may have been the one that committed. For [WrapSeen] it means that the handler succeeded;
	// see [DeliveryEvent.RememberErr].
	Processed Outcome = iota + 1

	// Duplicate means that the message was processed before: ack it. In your own transaction, skip the work.
	Duplicate

	// Unguarded means that the message has no id, and so no record. Its effect is committed or, in your own transaction, still
	// to be made. A redelivery repeats it.
	Unguarded

	// Claimed means that the caller must now process the message: in the transaction given to [Guard.ClaimTx] or
	// [Guard.ClaimSQL], which must commit before the ack, or under the lease that [Guard.Lease] returns.
	Claimed
)

// String returns "processed", "duplicate", "unguarded", "claimed", or "none" for any other value.
func (o Outcome) String() string {
	switch o {
	case Processed:
		return "processed"
	case Duplicate:
		return "duplicate"
	case Unguarded:
		return "unguarded"
	case Claimed:
		return "claimed"
	default:
		return "none"
	}
}

// outcomeOf returns an outcome or an error, never both.
func outcomeOf(o Outcome, err error) (Outcome, error) {
	if err != nil {
		return 0, err
	}
	return o, nil
}

// history is what the earlier attempts of a delivery may have committed. The zero value means nothing.
type history struct {
	commitSent bool // COMMIT was sent, and its outcome is unknown
	doubtful   bool // the handler may have sent a COMMIT of its own, so a record does not prove that it finished
}

// maxMisses is how many times a record may vanish between a claim and its lookup.
const maxMisses = 3

var (
	errSwept     = fmt.Errorf("%w (records of its age were removed under a shorter retention than this instance's)", ErrTooOld)
	errOvertaken = errors.New("txidem: the message was recorded as processed between two attempts, by a concurrent " +
		"delivery or by a COMMIT in the handler: retry it")
)

// verdict decides the outcome of a claim that inserted nothing. It is the only place that turns a record into a Duplicate.
// With fault.ErrClaimAgain, it has prepared m for the next claim. An outcome may be reported only once m.Server has replicated.
func (m *message) verdict(found record.Record, before history) (Outcome, error) {
	cleared := m.Stale // what that claim tried to delete
	m.Stale, m.Server = time.Time{}, found.Server
	switch {
	case m.g.table.NeedsHorizon(found, &m.Message):
		return 0, fault.ErrClaimAgain
	case found.State == sqlgen.RecordHeld && found.Expired.IsZero():
		return 0, m.g.leasedError(m.ID)
	case found.State == sqlgen.RecordHeld && !m.outOfTime(found):
		return 0, m.replace(found, cleared)
	case found.State == sqlgen.RecordHeld, found.State == sqlgen.RecordNone:
		return 0, m.noRecord(found, before)
	case found.State == sqlgen.RecordOurs:
		return 0, m.ownRecord()
	case !found.Expired.IsZero() && !m.Claimed:
		return m.expiredRecord(found, cleared)
	case found.Mismatch:
		return 0, m.withKey(ErrFingerprintMismatch)
	case before.doubtful:
		return 0, m.withKey(errOvertaken)
	case before.commitSent:
		return Processed, nil
	default:
		return Duplicate, nil
	}
}

func (g *Guard) leasedError(id string) error {
	return &InFlightError{ID: id, Consumer: g.cfg.Consumer, Cause: "it is leased, or held by another program"}
}

// outOfTime reports whether claims reject the message's time.
func (m *message) outOfTime(found record.Record) bool {
	return m.Timed() && found.Clock != sqlgen.TimeFits
}

// ownRecord handles a record that this transaction wrote. Normally it has claimed the message twice. During a move, the claim
// may instead have written the former table and conflicted with a record in the new one that has since been forgotten.
func (m *message) ownRecord() error {
	if m.misses++; m.g.cfg.Former == "" || m.misses > maxMisses {
		return m.withKey(ErrAlreadyClaimed)
	}
	return fault.ErrClaimAgain
}

// noRecord handles a missing record. Either the claim rejected the message's time, or the conflicting record has since been
// deleted. If that keeps happening, something suppresses records.
func (m *message) noRecord(found record.Record, before history) error {
	if m.outOfTime(found) && before.commitSent {
		return m.withKey(ErrCommitUnknown) // such a claim does not wait for the unresolved transaction
	}
	if err := m.checkAge(found); err != nil {
		return err
	}
	if m.misses++; m.misses > maxMisses {
		return m.withKey(ErrNoRecord)
	}
	return fault.ErrClaimAgain
}

// checkAge rejects a message that is outside the retention or behind the horizon. With RunTooOld it sets AnyAge instead.
func (m *message) checkAge(found record.Record) error {
	switch {
	case m.AnyAge, m.Replayed:
		return nil
	case found.Clock == sqlgen.TimeFromFuture:
		return m.withTime(ErrFromFuture)
	case found.Clock == sqlgen.TimeTooOld && !m.g.cfg.RunTooOld:
		return m.withTime(ErrTooOld)
	case found.Clock == sqlgen.TimeSwept && !m.g.cfg.RunTooOld:
		return m.withTime(errSwept)
	default:
		m.AnyAge = found.Clock == sqlgen.TimeTooOld || found.Clock == sqlgen.TimeSwept
		return nil
	}
}

// expiredRecord handles a record that expired before this delivery. If the message itself is still within the retention, its
// producer's clock was slightly ahead, and it is a duplicate. If it was created well after the record, it reuses the id.
func (m *message) expiredRecord(found record.Record, cleared time.Time) (Outcome, error) {
	retained := m.g.cfg.Retention > 0 && m.Timed() && (found.Clock == sqlgen.TimeFits || found.Clock == sqlgen.TimeSwept)
	switch {
	case !retained || m.Time.After(found.Expired.Add(sqlgen.FutureTolerance)):
		if err := m.checkAge(found); err != nil {
			return 0, err
		}
		return 0, m.replace(found, cleared)
	case found.Mismatch:
		return 0, m.withKey(ErrFingerprintMismatch)
	default:
		return Duplicate, nil
	}
}

// replace makes the next claim delete an expired record or lease first. It fails if the last claim has already tried that.
func (m *message) replace(found record.Record, cleared time.Time) error {
	if found.Expired.Equal(cleared) {
		return m.withKey(ErrNoRecord)
	}
	m.Stale = found.Expired
	return fault.ErrClaimAgain
}
