package redisserver

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
)

// StartCluster starts a cluster of masters that share the slots evenly, in order, and returns once every node serves them.
// It needs Redis 7 or later.
func StartCluster(tb testing.TB, masters int) []*Server {
	tb.Helper()
	const slots = 16384
	var nodes []*Server
	for i := range masters {
		bus := strconv.Itoa(child.FreePort())
		node := StartPlain(tb, "--cluster-enabled", "yes", "--cluster-port", bus)
		client := node.Client()
		require.NoError(tb, client.Do(tb.Context(), "CLUSTER", "SET-CONFIG-EPOCH", i+1).Err())
		require.NoError(tb, client.ClusterAddSlotsRange(tb.Context(), slots*i/masters, slots*(i+1)/masters-1).Err())
		for _, peer := range nodes {
			require.NoError(tb, peer.Client().Do(tb.Context(), "CLUSTER", "MEET", "127.0.0.1", node.Port(), bus).Err())
		}
		nodes = append(nodes, node)
	}
	for _, node := range nodes {
		client := node.Client()
		await.Until(tb, "a complete cluster", func() bool {
			info := client.ClusterInfo(tb.Context()).Val()
			return strings.Contains(info, "cluster_state:ok") && strings.Contains(info, "cluster_slots_ok:16384")
		})
	}
	return nodes
}
