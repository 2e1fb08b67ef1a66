package test

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
)

// Settings that would lose messages, or hold them up, are refused before the first message, with what to do about it.
func TestSettingsAreChecked(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	good := natstx.Config{DeadLetter: "dead.charges", Concurrency: 4, GiveUpAfter: 5}
	with := func(change func(*natstx.Config)) natstx.Config {
		c := natstx.Config{DeadLetter: "dead.charges"}
		change(&c)
		return c
	}
	for want, c := range map[string]struct {
		settings jetstream.ConsumerConfig
		cfg      natstx.Config
	}{
		"AckPolicy AckNone": {jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy}, good},
		"AckPolicy AckAll":  {jetstream.ConsumerConfig{AckPolicy: jetstream.AckAllPolicy}, good},
		"AckWait 100ms":     {jetstream.ConsumerConfig{AckWait: 100 * time.Millisecond}, good},
		"BackOff":           {jetstream.ConsumerConfig{MaxDeliver: 9, BackOff: []time.Duration{time.Second, time.Minute}}, good},
		"MaxDeliver 5":      {jetstream.ConsumerConfig{MaxDeliver: 5}, good},
		"MaxDeliver 1":      {jetstream.ConsumerConfig{MaxDeliver: 1}, with(func(*natstx.Config) {})},
		"MaxAckPending 3":   {jetstream.ConsumerConfig{MaxAckPending: 3}, good},
		"MaxRequestExpires": {jetstream.ConsumerConfig{MaxRequestExpires: time.Second}, good},
		`DeadLetter is ""`:  {cfg: natstx.Config{}},
		"name one subject":  {cfg: natstx.Config{DeadLetter: "dead.*"}},
		"create one":        {cfg: natstx.Config{DeadLetter: "nowhere"}},
		"another one":       {cfg: natstx.Config{DeadLetter: "charges"}},
		"Concurrency":       {cfg: with(func(c *natstx.Config) { c.Concurrency = -1 })},
		"Timeout":           {cfg: with(func(c *natstx.Config) { c.Timeout = -1 })},
		"GiveUpAfter":       {cfg: with(func(c *natstx.Config) { c.GiveUpAfter = -1 })},
	} {
		consumer, err := q.js.CreateConsumer(t.Context(), "CHARGES", c.settings)
		require.NoError(t, err, want)
		err = natstx.Consume(t.Context(), q.js, consumer, refuse, &c.cfg)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "\n")
	}
}

func TestHeadersOnly(t *testing.T) {
	t.Parallel()
	_, err := newQueue(t, jetstream.ConsumerConfig{HeadersOnly: true}).startUp()
	require.ErrorContains(t, err, "HeadersOnly")
}

func TestPriorityGroups(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{PriorityPolicy: jetstream.PriorityPolicyOverflow, PriorityGroups: []string{"eu"}})
	q.needVersion(11)
	_, err := q.startUp()
	require.ErrorContains(t, err, "PriorityGroups")
}
