package envelope_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem/envelope"
)

func TestSizeLimit(t *testing.T) {
	t.Parallel()
	huge := make([]byte, envelope.MaxSize+1)
	_, decodeErr := envelope.Decode(huge)
	_, encodeErr := envelope.Encode(envelope.Envelope{Data: huge})
	for _, err := range []error{decodeErr, encodeErr} {
		require.ErrorIs(t, err, envelope.ErrMalformed)
		require.ErrorContains(t, err, "the limit is 536870912")
	}
}

func TestDepthLimitAndErrorLength(t *testing.T) {
	t.Parallel()
	with := func(members string) []byte { return []byte(`{"job":"j","meta":{"schema_version":1},` + members + `}`) }
	nested := func(depth int) string { return `"x":` + strings.Repeat("[", depth-1) + strings.Repeat("]", depth-1) }
	_, err := envelope.Decode(with(nested(10_000)))
	require.NoError(t, err)

	long := strings.Repeat("9", 1<<20)
	for _, members := range []string{nested(10_001), nested(1 << 20), `"attempts":` + long, `"` + long + `":1,"` + long + `":2`} {
		_, err := envelope.Decode(with(members))
		require.Error(t, err)
		require.Less(t, len(err.Error()), 300)
	}
}
