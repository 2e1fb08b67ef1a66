package rivertx

import (
	"errors"
	"time"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/txidem"
)

// outageSnooze is fixed because Settle does not know how often a job has failed.
const outageSnooze = 5 * time.Second

// Settle turns the error of a delivery into the result of a River worker:
//
//   - A duplicate in progress or an outage becomes a [river.JobSnooze], which spends no attempt.
//   - A permanent error becomes a [river.JobCancel].
//   - Anything else is unchanged, including nil and the worker's own snooze or cancellation.
//
// Settle sees one error at a time, so it cannot recognize a bad release. Prefer [WithPolicy], which can.
func Settle(err error) error {
	switch s := txidem.Settle(err, 0); {
	case s.Action == txidem.Park:
		return river.JobCancel(err)
	case s.InFlight:
		return river.JobSnooze(s.After)
	case errors.As(err, new(*rivertype.JobCancelError)), errors.As(err, new(*rivertype.JobSnoozeError)):
		return err
	case s.System && fault.Of(err) == fault.Outage:
		return river.JobSnooze(outageSnooze)
	default:
		return err
	}
}
