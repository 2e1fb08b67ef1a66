package txidemtest_test

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{
		Settings: map[string]string{"fsync": "off"}, // no server is killed here
		Setup: testdb.Migrated(`
			CREATE TABLE charges (message_id text, account text, cents int);
			CREATE FUNCTION charge(id text) RETURNS void LANGUAGE sql AS
				$$ INSERT INTO charges (message_id, account, cents) VALUES (id, 'alice', 250) $$`),
	})
}
