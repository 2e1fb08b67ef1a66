package kafkatx

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type (
	startOffsets = map[string]map[int32]kgo.Offset
	fetchedFunc  = func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error
	adjustFunc   = func(context.Context, startOffsets) (startOffsets, error)
)

// subscription is what the caller's options say about consuming.
type subscription struct {
	group          string
	topics         []string // patterns if regex is set
	regex          bool
	commitInterval time.Duration

	// The caller's callbacks, which may be nil. The adapter's own call them.
	onFetched fetchedFunc
	adjust    adjustFunc
}

// readSubscription applies the consumer options to a client that cannot connect, because only a client can read options. The
// others are left out: closing a client runs its hooks and closes its SASL mechanisms.
func readSubscription(opts []kgo.Opt) (subscription, error) {
	offline := []kgo.Opt{
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported }),
		kgo.BrokerMaxReadBytes(1 << 30), // allows any FetchMaxBytes
		kgo.DisableClientMetrics(),
		kgo.AutoCommitMarks(),
	}
	for _, opt := range opts {
		switch opt.(type) {
		case kgo.ConsumerOpt, kgo.GroupOpt:
			offline = append(offline, opt)
		}
	}
	client, err := kgo.NewClient(offline...)
	if err != nil {
		return subscription{}, fmt.Errorf("kafkatx: opts must configure a consumer group and be compatible with AutoCommitMarks: %w", err)
	}
	defer client.Close()
	return subscription{
		group:          option[string](client, kgo.ConsumerGroup),
		topics:         slices.Sorted(maps.Keys(option[map[string]*regexp.Regexp](client, kgo.ConsumeTopics))),
		regex:          option[bool](client, kgo.ConsumeRegex),
		commitInterval: option[time.Duration](client, kgo.AutoCommitInterval),
		onFetched:      option[fetchedFunc](client, kgo.OnOffsetsFetched),
		adjust:         option[adjustFunc](client, kgo.AdjustFetchOffsetsFn),
	}, nil
}

// String names the source in logs and metrics.
func (s subscription) String() string { return strings.Join(s.topics, ",") + "/" + s.group }

// option returns the value of a client option, which is named by its function.
func option[T any](client *kgo.Client, name any) T {
	value, _ := client.OptValue(name).(T)
	return value
}
