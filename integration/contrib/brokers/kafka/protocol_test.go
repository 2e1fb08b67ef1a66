package test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// protocol is a group protocol.
type protocol int

const (
	classic protocol = iota
	kip848
)

func (p protocol) option() kgo.Opt {
	ctx := context.Background()
	if p == kip848 {
		ctx = context.WithValue(ctx, "opt_in_kafka_next_gen_balancer_beta", true) //nolint:staticcheck // franz-go's key
	}
	return kgo.WithContext(ctx)
}

// eachProtocol runs a parallel subtest, q.t, for each group protocol.
func eachProtocol(t *testing.T, partitions int32, test func(q *topic)) {
	t.Helper()
	for name, p := range map[string]protocol{"classic": classic, "KIP-848": kip848} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newTopic(t, partitions)
			q.protocol = p
			test(q)
		})
	}
}

func (q *topic) classicGroup() kadm.DescribedGroup {
	q.t.Helper()
	groups, err := q.admin.DescribeGroups(q.t.Context(), q.name)
	require.NoError(q.t, errors.Join(err, groups.Error()))
	return groups[q.name]
}

// kip848Members fails if the group uses the classic protocol.
func (q *topic) kip848Members() []kadm.ConsumerGroupMember {
	q.t.Helper()
	groups, err := q.admin.DescribeConsumerGroups(q.t.Context(), q.name)
	require.NoError(q.t, errors.Join(err, groups.Error()))
	return groups[q.name].Members
}

func (q *topic) members() int {
	if q.protocol == kip848 {
		return len(q.kip848Members())
	}
	return len(q.classicGroup().Members)
}

// moving reports whether one of two partitions is being taken from its owner, and has not reached the next.
func (q *topic) moving() bool {
	if q.protocol == kip848 {
		return slices.ContainsFunc(q.kip848Members(), func(m kadm.ConsumerGroupMember) bool {
			return len(m.Assignment[q.name]) < len(m.TargetAssignment[q.name])
		})
	}
	group := q.classicGroup()
	return len(group.AssignedPartitions()[q.name]) == 1
}
