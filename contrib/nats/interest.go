package natstx

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"
)

var errNoInterest = errors.New("InterestPolicy drops dead letters that no consumer awaits: use LimitsPolicy, or add a durable " +
	"consumer of the subject without an InactiveThreshold")

// hasInterest reports whether a permanent consumer receives what is published to the stream under subject.
func hasInterest(ctx context.Context, stream jetstream.Stream, subject string) (bool, error) {
	if t := stream.CachedInfo().Config.SubjectTransform; t != nil && covers(t.Source, subject) {
		subject = t.Destination // only a wildcard covers its placeholders
	}
	found := false
	consumers := stream.ListConsumers(ctx)
	for info := range consumers.Info() {
		filters := info.Config.FilterSubjects
		if len(filters) == 0 {
			filters = []string{info.Config.FilterSubject}
		}
		receives := slices.ContainsFunc(filters, func(filter string) bool { return covers(filter, subject) })
		found = found || receives && info.Config.InactiveThreshold == 0
	}
	return found, consumers.Err()
}

// covers reports whether a filter matches all of subject, which may end in ">". An empty filter matches everything.
func covers(filter, subject string) bool {
	want, have := strings.Split(cmp.Or(filter, ">"), "."), strings.Split(subject, ".")
	for i := range min(len(want), len(have)) {
		if want[i] == ">" {
			return true
		}
		if have[i] == ">" || want[i] != "*" && want[i] != have[i] {
			return false
		}
	}
	return len(want) == len(have)
}
