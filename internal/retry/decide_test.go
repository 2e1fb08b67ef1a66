package retry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/pgerr"
)

func pgError(severity, code string) error {
	return fmt.Errorf("wrapped: %w", &pgconn.PgError{SeverityUnlocalized: severity, Code: code})
}

// example is a failure, and the decision that it is to lead to.
type example struct {
	failure Failure
	want    Decision
}

var (
	errBusiness  = errors.New("the handler's own")
	errUnknown   = &fault.CommitUnknownError{Cause: io.ErrUnexpectedEOF}
	errContended = fmt.Errorf("%w: %w", fault.ErrInFlight, fault.ErrContended)
	errIdleEnd   = pgError("FATAL", pgerr.IdleInTransaction)
	ended        = context.Canceled
)

// examples has an example for each rule, by its name. Several of them fit later rules of their phase too: the order counts.
var examples = map[string]example{
	"another delivery in progress": {Failure{Phase: PhaseClaim, Err: errContended}, StopContended},
	"context ended before the handler": {
		Failure{Phase: PhaseClaim, Err: pgError("ERROR", pgerr.Serialization), CtxErr: ended}, Stop,
	},
	"table locked": {
		Failure{Phase: PhaseClaim, Err: fault.ErrInFlight, ConnClosed: true}, StopLocked,
	},
	"unknown COMMIT without a handler": {Failure{Phase: PhaseClaim, Err: errUnknown, ConnClosed: true}, Stop},
	"record expired or deleted":        {Failure{Phase: PhaseClaim, Err: fault.ErrClaimAgain, ConnClosed: true}, ClaimAgain},
	"no partition":                     {Failure{Phase: PhaseClaim, Err: fault.ErrNoPartition}, StopMessage},
	"claim on a standby":               {Failure{Phase: PhaseClaim, Err: fault.AsStandby(errors.New("read only"))}, RetryUnavailable},
	"conflict in the claim": {
		Failure{Phase: PhaseClaim, Err: pgError("ERROR", pgerr.Deadlock)}, RetrySoon,
	},
	"dead connection": {
		Failure{Phase: PhaseClaim, Err: pgError("FATAL", "57P01"), ConnClosed: true}, RetrySoon,
	},
	"server unavailable": {
		Failure{Phase: PhaseClaim, Err: connectError("57P03")}, RetryUnavailable,
	},
	"stale statement in the claim": {
		Failure{Phase: PhaseClaim, Err: pgError("ERROR", pgerr.FeatureNotSupported)}, RetryStale,
	},
	"claim failed":      {Failure{Phase: PhaseClaim, Err: fault.ErrNoTable}, Stop},
	"pipeline not sent": {Failure{Phase: PhaseQueue, Err: errBusiness}, StopMessage},

	"context ended in the handler": {
		Failure{Phase: PhaseHandler, Err: pgError("ERROR", pgerr.Deadlock), CtxErr: ended}, Stop,
	},
	"handler ended the transaction": {
		Failure{Phase: PhaseHandler, Err: errBusiness, Use: handlertx.Use{Misuse: handlertx.ErrEnded}}, Stop,
	},
	"handler misused the transaction": {
		Failure{Phase: PhaseHandler, Err: pgError("ERROR", pgerr.Deadlock), Use: handlertx.Use{Misuse: handlertx.ErrTxBusy}}, StopMessage,
	},
	"permanent error": {
		Failure{Phase: PhaseHandler, Err: fault.AsPermanent(pgError("ERROR", pgerr.Deadlock))}, StopMessage,
	},
	"handler timed out": {
		Failure{Phase: PhaseHandler, Err: errIdleEnd, Use: handlertx.Use{Lost: errIdleEnd}, ConnClosed: true}, StopMessage,
	},
	"handler wrote to a standby": {Failure{Phase: PhaseHandler, Err: fault.AsStandby(errors.New("read only"))}, Rerun},
	"conflict in the handler": {
		Failure{Phase: PhaseHandler, Err: pgError("ERROR", pgerr.Serialization)}, Rerun,
	},
	"server ended the session": {
		Failure{Phase: PhaseHandler, Err: pgError("FATAL", "57P01"), ConnClosed: true}, Rerun,
	},
	"stale statement in the handler": {
		Failure{Phase: PhaseHandler, Err: pgError("ERROR", pgerr.UnknownStatement)}, RerunStale,
	},
	"connection lost in the handler": {
		Failure{Phase: PhaseHandler, Err: errBusiness, Use: handlertx.Use{Lost: io.ErrUnexpectedEOF}, ConnClosed: true}, Rerun,
	},
	"handler failed": {
		Failure{
			Phase: PhaseHandler, Err: errBusiness,
			Use: handlertx.Use{Lost: context.DeadlineExceeded}, ConnClosed: true,
		}, StopMessage,
	},

	"unknown COMMIT":               {Failure{Phase: PhaseCommit, Err: errUnknown, Guarded: true}, Resolve},
	"unknown COMMIT without an id": {Failure{Phase: PhaseCommit, Err: errUnknown}, StopUnknown},
	"handler swallowed a timeout": {
		Failure{Phase: PhaseCommit, Err: fault.ErrConnLost, Use: handlertx.Use{Lost: errIdleEnd}, Guarded: true}, StopMessage,
	},
	"handler closed the connection": {
		Failure{
			Phase: PhaseCommit, Err: fault.ErrConnLost,
			Use: handlertx.Use{Lost: context.DeadlineExceeded}, Guarded: true,
		}, StopMessage,
	},
	"connection lost before COMMIT": {Failure{Phase: PhaseCommit, Err: fault.ErrConnLost, Guarded: true}, Rerun},
	"conflict in COMMIT": {
		Failure{Phase: PhaseCommit, Err: pgError("ERROR", pgerr.Serialization), Guarded: true}, Rerun,
	},
	"handler swallowed an error": {
		Failure{Phase: PhaseCommit, Err: fault.ErrSwallowed, Guarded: true}, StopMessage,
	},
	"COMMIT rejected": {
		Failure{Phase: PhaseCommit, Err: pgError("ERROR", "23505"), Guarded: true}, StopMessage,
	},
	"COMMIT not sent": {
		Failure{Phase: PhaseCommit, Err: handlertx.ErrEnded, Guarded: true}, Stop,
	},

	"rolled back, context ended": {
		Failure{Phase: PhaseRolledBack, Err: io.EOF, CtxErr: ended}, Stop,
	},
	"rolled back, handler timed out": {Failure{Phase: PhaseRolledBack, Err: errIdleEnd}, StopMessage},
	"rolled back by the server": {
		Failure{Phase: PhaseRolledBack, Err: pgError("ERROR", pgerr.QueryCanceled)}, StopMessage,
	},
	"rolled back, connection lost": {
		Failure{Phase: PhaseRolledBack, Err: io.ErrUnexpectedEOF}, Rerun,
	},
}

// Each rule has an example that it, and no rule before it, fits.
func TestDecide(t *testing.T) {
	t.Parallel()
	for i := range rules {
		r := &rules[i]
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			e, found := examples[r.name]
			require.True(t, found, "no example")
			require.Equal(t, r.name, ruleFor(&e.failure).name)
			got, err := Decide(e.failure)
			require.Equal(t, e.want, got)
			require.ErrorIs(t, err, e.failure.Err, "the cause stays in the chain")
			require.NotContains(t, err.Error(), "\n")
		})
	}
	require.Len(t, examples, len(rules), "examples of rules that are gone")
}

// What is not the handler's doing is not blamed on it, and the other way round.
func TestDecideWhatLooksAlike(t *testing.T) {
	t.Parallel()
	unsupported := &pgconn.PgError{Severity: "ERROR", Code: pgerr.FeatureNotSupported}
	stalePlan := &pgconn.PgError{Severity: "ERROR", Code: pgerr.FeatureNotSupported, Routine: "RevalidateCachedQuery"}
	for name, e := range map[string]example{
		"a handler that has met a copy":         {Failure{Phase: PhaseHandler, Err: errContended}, StopMessage},
		"a handler that knows of no COMMIT":     {Failure{Phase: PhaseHandler, Err: errUnknown}, StopMessage},
		"an idle timeout of another database's": {Failure{Phase: PhaseHandler, Err: errIdleEnd}, StopMessage},
		"a statement that no server supports":   {Failure{Phase: PhaseHandler, Err: unsupported}, StopMessage},
		"a plan whose table was altered":        {Failure{Phase: PhaseHandler, Err: stalePlan}, RerunStale},
		"a wrong password":                      {Failure{Phase: PhaseClaim, Err: connectError("28P01")}, Stop},
		"no pg_hba.conf entry":                  {Failure{Phase: PhaseClaim, Err: connectError("28000")}, Stop},
		"an unknown database":                   {Failure{Phase: PhaseClaim, Err: connectError("3D000")}, Stop},
		"a database that takes no connections": {
			Failure{Phase: PhaseClaim, Err: connectError("55000")}, RetryUnavailable,
		},
		"too many connections": {
			Failure{Phase: PhaseClaim, Err: connectError("53300")}, RetryUnavailable,
		},
		"a server that is starting": {
			Failure{Phase: PhaseClaim, Err: connectError("57P03")}, RetryUnavailable,
		},
		"a pooler whose server is away": {
			Failure{Phase: PhaseClaim, Err: connectError("08P01")}, RetryUnavailable,
		},
		"a pooler with a system error": {
			Failure{Phase: PhaseClaim, Err: connectError("58000")}, RetryUnavailable,
		},
		"a pooler with an internal error": {
			Failure{Phase: PhaseClaim, Err: connectError("XX000")}, RetryUnavailable,
		},
		"a NUL in the simple protocol": {
			Failure{Phase: PhaseClaim, Err: pgError("ERROR", pgerr.Protocol)}, Stop,
		},
		"a commit that became a rollback": {
			Failure{Phase: PhaseCommit, Err: pgx.ErrTxCommitRollback, Guarded: true}, Stop,
		},
		"an argument that closed the connection": {
			Failure{
				Phase: PhaseHandler, Err: errBusiness,
				Use: handlertx.Use{Lost: pgx.ErrPreprocessingBatch{}}, ConnClosed: true,
			}, StopMessage,
		},
		"transaction_timeout": {
			Failure{Phase: PhaseHandler, Err: pgError("FATAL", pgerr.TransactionTimeout), ConnClosed: true}, StopMessage,
		},
		"the handler's own statement_timeout": {
			Failure{Phase: PhaseHandler, Err: pgError("ERROR", pgerr.QueryCanceled)}, StopMessage,
		},
		"a copy in flight when the context has ended": {Failure{Phase: PhaseClaim, Err: errContended, CtxErr: ended}, Stop},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, _ := Decide(e.failure)
			require.Equal(t, e.want, got, ruleFor(&e.failure).name)
		})
	}
}

// A timeout that ended another session is not said to be this one's.
func TestTooSlowIsAboutThisSession(t *testing.T) {
	t.Parallel()
	_, err := Decide(Failure{Phase: PhaseHandler, Err: errIdleEnd})
	require.Equal(t, errIdleEnd, err)
	_, err = Decide(Failure{Phase: PhaseHandler, Err: errIdleEnd, ConnClosed: true})
	require.ErrorContains(t, err, "IdleLimit")
}

// connectError is what pgx returns when the server refused the session. pgconn.ConnectError keeps its cause to itself.
func connectError(code string) error {
	return &refusedSessionError{&pgconn.ConnectError{}, pgError("FATAL", code)}
}

type refusedSessionError struct {
	connect *pgconn.ConnectError
	cause   error
}

func (r *refusedSessionError) Error() string   { return r.cause.Error() }
func (r *refusedSessionError) Unwrap() []error { return []error{r.connect, r.cause} }
