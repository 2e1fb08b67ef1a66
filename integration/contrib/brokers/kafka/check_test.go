package test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
)

// Settings that would lose records, or hold them up, are refused, with what to do about it.
func TestSettingsAreChecked(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	good := kafkatx.Config{DeadLetter: q.dead}
	with := func(change func(*kafkatx.Config)) kafkatx.Config {
		c := good
		change(&c)
		return c
	}
	for want, c := range map[string]struct {
		cfg  kafkatx.Config
		opts []kgo.Opt
	}{
		"must configure a consumer group": {good, []kgo.Opt{kgo.ConsumerGroup("")}},
		"AutoCommitMarks":                 {good, []kgo.Opt{kgo.DisableAutoCommit()}},
		"TransactionalID":                 {good, []kgo.Opt{kgo.TransactionalID("ledger")}},
		"ManualFlushing":                  {good, []kgo.Opt{kgo.ManualFlushing()}},
		"the topic does not exist":        {cfg: kafkatx.Config{DeadLetter: "nowhere"}},
		"DeadLetter is one of":            {cfg: kafkatx.Config{DeadLetter: q.name}},
		"one of the source topics":        {good, []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeTopics(q.name, q.dead)}},
		"ConsumeTopics":                   {good, []kgo.Opt{kgo.ConsumeTopics()}},
		"DeadLetter is":                   {cfg: kafkatx.Config{}},
		"Concurrency":                     {cfg: with(func(c *kafkatx.Config) { c.Concurrency = -1 })},
		"BatchSize":                       {cfg: with(func(c *kafkatx.Config) { c.BatchSize = -1 })},
		"Timeout":                         {cfg: with(func(c *kafkatx.Config) { c.Timeout = -1 })},
		"GiveUpAfter":                     {cfg: with(func(c *kafkatx.Config) { c.GiveUpAfter = -1 })},
	} {
		err := kafkatx.Consume(t.Context(), q.options(c.opts...), refuse, &c.cfg)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "\n")
	}
}

// A consumer that can never work returns the cause.
func TestFatalErrors(t *testing.T) {
	t.Parallel()
	for want, opt := range map[string]kgo.Opt{
		"misspelt":                kgo.ConsumeTopics("misspelt"),
		"INVALID_TOPIC":           kgo.ConsumeTopics("charges, refunds"),
		"INVALID_SESSION_TIMEOUT": kgo.SessionTimeout(time.Second),
		"no committed offset":     kgo.ConsumeStartOffset(kgo.NewOffset().AtCommitted()),
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			require.ErrorContains(t, newTopic(t, 1).start(refuse, opt)(), want)
		})
	}
}

func TestDuplicateInstanceID(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, "a")
	failure := q.start(new(journal).handle, kgo.InstanceID("same"))
	q.awaitCommitted(0, 1)
	q.consume(new(journal).handle, kafkatx.Config{}, kgo.InstanceID("same"))
	require.ErrorIs(t, failure(), kerr.FencedInstanceID)
}
