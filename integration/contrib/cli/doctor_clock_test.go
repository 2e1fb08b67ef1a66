package cli

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/cmd/txidem/internal/doctor"
	"github.com/txidem/txidem-go/txidem"
)

// A machine whose clock is wrong gives its messages wrong times.
func TestDoctorOfTheClock(t *testing.T) {
	t.Parallel()
	_, pool := migrated(t, nil)
	o := doctor.Options{Table: func(context.Context, *pgxpool.Pool) (*txidem.Config, error) {
		return &txidem.Config{Schema: "public", Table: "txidem_messages"}, nil
	}}
	for ahead, want := range map[time.Duration]doctor.Severity{
		0: "", time.Minute: doctor.Advice, -time.Hour: doctor.Advice, time.Hour: doctor.Broken,
	} {
		o.Now = func() time.Time { return time.Now().Add(ahead) }
		found, err := doctor.Examine(t.Context(), pool.Config(), o)
		require.NoError(t, err)
		if want == "" {
			require.Empty(t, found)
			continue
		}
		require.Len(t, found, 1)
		require.Equal(t, "clock", found[0].Name)
		require.Equal(t, want, found[0].Severity, ahead)
	}
}
