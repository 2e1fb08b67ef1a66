package poolwatch

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
)

const (
	txidem   = "github.com/txidem/txidem-go/txidem."
	internal = "github.com/txidem/txidem-go/internal/"
)

var (
	acquirers = []string{"github.com/jackc/pgx/v5/pgxpool.(*Pool).Acquire", "database/sql.(*DB).conn"}

	// ownAcquirers take connections for deliveries, and handlerCallers run a handler in a transaction.
	ownAcquirers   = []string{internal + "dbconn.(*Pool).Acquire", internal + "dbconn.(*Pool).Do", txidem + "(*sqlMode).attempt"}
	handlerCallers = []string{internal + "poolwatch.(*Watch).Run"}

	libraries = []string{txidem, internal, "github.com/jackc/", "database/sql."}
)

// waitingCaller returns the position of application code that is waiting for a pool connection, or "". Pools do not expose
// their waiters, and the library's own queued deliveries must not count, so it reads the goroutine profile.
func waitingCaller() string {
	records := make([]runtime.StackRecord, 2*runtime.NumGoroutine())
	n, ok := runtime.GoroutineProfile(records)
	if !ok {
		return ""
	}
	for i := range n {
		if caller := callerOfAcquire(frames(records[i].Stack())); caller != "" {
			return caller
		}
	}
	return ""
}

// callerOfAcquire examines one stack, innermost frame first.
func callerOfAcquire(stack []runtime.Frame) string {
	acquire := slices.IndexFunc(stack, func(f runtime.Frame) bool { return slices.Contains(acquirers, f.Function) })
	if acquire < 0 || calls(stack, ownAcquirers...) && !calls(stack, handlerCallers...) {
		return ""
	}
	for _, f := range stack[acquire:] {
		if !slices.ContainsFunc(libraries, func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) }) {
			return fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line)
		}
	}
	return ""
}

func calls(stack []runtime.Frame, functions ...string) bool {
	return slices.ContainsFunc(stack, func(f runtime.Frame) bool { return slices.Contains(functions, f.Function) })
}

func frames(callers []uintptr) (stack []runtime.Frame) {
	for all, more := runtime.CallersFrames(callers), true; more; {
		var f runtime.Frame
		f, more = all.Next()
		stack = append(stack, f)
	}
	return stack
}
