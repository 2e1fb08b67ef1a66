package test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
)

// Settings that would defeat the adapter are refused before the first message, with what to do about it.
func TestSettingsAreChecked(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	consume := func(want, url string, cfg *sqstx.Config) {
		t.Helper()
		err := sqstx.Consume(t.Context(), q.client, url, refuse, cfg)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "\n")
	}
	consume("no redrive policy: give it one, or name a queue in Config.DeadLetter", q.url, nil)
	consume("is the source queue", q.url, &sqstx.Config{DeadLetter: q.url})
	consume("read the settings of the DeadLetter queue", q.url, &sqstx.Config{DeadLetter: q.url + "-away"})
	consume("read the settings of queue", q.url+"-away", nil)
	consume("Concurrency", q.url, &sqstx.Config{Concurrency: -1})
	consume("Timeout", q.url, &sqstx.Config{Timeout: -1})
	consume("Timeout", q.url, &sqstx.Config{Timeout: 12 * time.Hour})
	consume("GiveUpAfter", q.url, &sqstx.Config{GiveUpAfter: -1})
	q.redrive(3)
	consume("maxReceiveCount 3", q.url, &sqstx.Config{GiveUpAfter: 4})
	q.set(q.url, "VisibilityTimeout", "1")
	consume("VisibilityTimeout 1s", q.url, nil)
}

func TestLossyDeadLetterQueueIsRejected(t *testing.T) {
	t.Parallel()
	for setting, value := range (attributes{"MaximumMessageSize": "262144", "MessageRetentionPeriod": "60"}) {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, nil)
			q.set(q.dead, setting, value)
			require.ErrorContains(t, q.failure(sqstx.Config{DeadLetter: q.dead}), setting+" "+value)
			q.redrive(5)
			require.ErrorContains(t, q.failure(sqstx.Config{}), setting+" "+value)
			require.ErrorContains(t, q.failure(sqstx.Config{DeadLetter: q.create("other", nil)}), setting+" "+value)
		})
	}
}

func TestRedriveTargetMustOutlastTheSource(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"MessageRetentionPeriod": "1209600"})
	q.send("x")
	q.consume(refuse, sqstx.Config{})
	require.Equal(t, "x", *q.receive(q.dead).Body, "four days are enough for letters that are sent")
	q.redrive(5)
	require.ErrorContains(t, q.failure(sqstx.Config{}), "set 1209600 or more")
}
