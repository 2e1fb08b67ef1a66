package test

import (
	"context"
	"errors"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/await"
)

// The README's permissions cover reading, takeover, retries and dead letters. So do those that earlier releases listed.
func TestAccessList(t *testing.T) {
	t.Parallel()
	for name, rules := range map[string]string{"documented": "", "earlier releases": "+info +xinfo|groups"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			q.publish("abandoned")
			q.abandonAll()
			q.publish("{}")
			handle, calls := counted(func(_ context.Context, msg redis.XMessage) error {
				if msg.Values["data"] == "abandoned" {
					return nil
				}
				return errors.New("not yet")
			})
			user := q.restricted(rules)
			user.consume(handle, redistx.Config{GiveUpAfter: 2})
			q.settled()
			require.Len(t, q.letters(), 1)
			require.EqualValues(t, 3, calls.Load())
		})
	}
}

func TestMissingPermissionEndsConsume(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"xreadgroup", "xack", "xclaim", "xpending", "xrange", "evalsha"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			q.publish("{}")
			err := start(t, q.server.User("~* +@all -"+command), config(redistx.Config{}))
			require.ErrorContains(t, err, command)
		})
	}
}

func TestRevokedPermissionEndsConsume(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"xreadgroup", "xpending", "xack"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t)
			user := q.server.User("~* +@all")
			ended := make(chan error, 1)
			go func() { ended <- redistx.Consume(t.Context(), user, succeed, config(redistx.Config{})) }()
			q.publish("{}")
			q.settled()
			q.server.User("-" + command)
			q.publish("{}")
			require.Regexp(t, "no permissions|can't run this command", await.Receive(t, "the end of Consume", ended))
		})
	}
}

func TestServerWithoutInfoOrConfig(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "--rename-command", "INFO", "", "--rename-command", "CONFIG", "")
	q.publish("{}")
	unchecked := &logCounter{text: "maxmemory-policy"}
	require.NoError(t, start(t, q.client, config(redistx.Config{Logger: unchecked.logger()})))
	require.EqualValues(t, 1, unchecked.count.Load())
}
