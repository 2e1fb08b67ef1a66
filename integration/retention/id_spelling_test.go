package retention

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

func uuidSpellings(made time.Time) []string {
	id := fmt.Sprintf("%08x-%04x-7cc3-98c4-dc0c0c07398f", made.UnixMilli()>>16, made.UnixMilli()&0xffff)
	digits := strings.ReplaceAll(id, "-", "")
	return []string{
		id, digits, strings.ToUpper(digits), "{" + id + "}", "{" + digits + "}", "(" + id + ")", "urn:uuid:" + id, "URN:UUID:" + id,
	}
}

func TestUUIDSpellingsHaveATime(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring, func(c *txidem.Config) { c.MessageTime = txidem.TimeOfUUIDv7 })
	for _, id := range uuidSpellings(time.UnixMilli(0x0193b0a27e1c)) {
		_, err := w.Guard.Process(t.Context(), id, w.OK)
		require.ErrorIs(t, err, txidem.ErrTooOld, id)
		require.ErrorContains(t, err, "message time 2024-12-10T12:54:19Z", id)
	}
	hashes := []string{"d41d8cd98f0072049980998ecf8427e1", "001d8cd98f0072049980998ecf8427e1"} // with a UUIDv7's version and variant
	for _, id := range append(uuidSpellings(time.Now()), hashes...) {
		w.RequireOutcome(txidem.Processed, id, w.OK)
		require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages WHERE message_id = $1`, id), "the key is verbatim")
	}
}
