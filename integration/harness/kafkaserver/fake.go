package kafkaserver

import "github.com/twmb/franz-go/pkg/kfake"

// Embed runs kfake, franz-go's imitation of a broker, inside this process. It needs no Java and can inject faults. The
// caller must close it.
func Embed(opts ...kfake.Opt) (*kfake.Cluster, error) {
	defaults := []kfake.Opt{kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(SessionTimeout())}
	return kfake.NewCluster(append(defaults, opts...)...)
}
