package dbconn

import (
	"bytes"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// CommitWatch detects a cancelled wait for a synchronous standby, which PostgreSQL reports only as a warning before a
// successful COMMIT. A connection's notice handler cannot be changed once it is open, so CommitWatch reads the protocol trace.
// It counts any notice, which does not depend on the server's language; an unrelated one only costs a barrier.
type CommitWatch struct {
	conn      *pgconn.PgConn
	noticed   bool
	committed bool
}

// WatchCommit starts to watch. The transaction must run sqlgen.ShowWarnings or sqlgen.SelectShowWarnings last.
func WatchCommit(conn *pgconn.PgConn) *CommitWatch {
	w := &CommitWatch{conn: conn}
	conn.Frontend().Trace(w, pgproto3.TracerOptions{SuppressTimestamps: true})
	return w
}

// Write receives one line of the trace per protocol message. Notices before ShowWarnings and after COMMIT are unrelated.
func (w *CommitWatch) Write(line []byte) (int, error) {
	message, fromServer := bytes.CutPrefix(line, []byte("B\t"))
	is := func(kind, detail string) bool {
		return bytes.HasPrefix(message, []byte(kind)) && bytes.Contains(message, []byte(detail))
	}
	switch {
	case !fromServer || w.committed:
	case is("NoticeResponse", ""):
		w.noticed = true
	case is("CommandComplete", `"SET"`):
		w.noticed = false
	case is("CommandComplete", `"COMMIT"`), is("ReadyForQuery", ""):
		w.committed = true
	}
	return len(line), nil
}

// Completed stops watching, and reports whether the transaction ended without a notice.
func (w *CommitWatch) Completed() bool {
	if w.conn.IsClosed() {
		return false // pgx is still using the frontend to close the connection
	}
	w.conn.Frontend().Untrace()
	return w.committed && !w.noticed
}
