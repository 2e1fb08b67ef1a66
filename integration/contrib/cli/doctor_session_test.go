package cli

import (
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// In a session whose every statement waits for those that write, the doctor does not wait, and says what is wrong.
func TestDoctorOfADeferrableSession(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	handler, err := pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.Serializable})
	require.NoError(t, err)
	defer handler.Rollback(t.Context()) //nolint:errcheck // it only has to end
	_, err = handler.Exec(t.Context(), `INSERT INTO txidem_messages (message_id, consumer) VALUES ('id', 'ledger')`)
	require.NoError(t, err)
	u, err := url.Parse(db.DSN())
	require.NoError(t, err)
	q := u.Query()
	q.Set("default_transaction_isolation", "serializable")
	q.Set("default_transaction_read_only", "on")
	q.Set("default_transaction_deferrable", "on")
	u.RawQuery = q.Encode()
	call{env: []string{"TXIDEM_DSN=" + u.String()}}.requireFindings(t,
		[]string{"broken default_transaction_read_only", "broken default_transaction_deferrable"})
}

// In another encoding an id is stored as another one.
func TestDoctorOfTheEncoding(t *testing.T) {
	t.Parallel()
	db, _ := migrated(t, nil)
	found := with(db.DSN(), "client_encoding", "LATIN1").requireFindings(t, []string{"broken client_encoding"})
	require.Contains(t, found[0].Text, "in the connection string")
}
