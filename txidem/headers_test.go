package txidem

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHeadersGet(t *testing.T) {
	t.Parallel()
	require.Empty(t, HeadersFrom(t.Context()).Get("id"))
	h := HeadersFrom(ContextWithHeaders(t.Context(), Headers{"ID": {"upper"}, "id": {"lower", "second"}, "none": {}}))
	for name, want := range map[string]string{"id": "lower", "ID": "upper", "Id": "upper", "none": "", "absent": ""} {
		require.Equal(t, want, h.Get(name), name)
	}
}
