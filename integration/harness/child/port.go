package child

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// Below the ranges from which Linux, macOS and Windows take ports for outgoing connections, so that none of those can sit on
// the port of a server between a kill and its restart.
const (
	lowestPort  = 20000
	highestPort = 32000
)

// assigned holds the ports that FreePort has returned. Their servers may be starting or restarting, and so not listening.
var assigned sync.Map

// FreePort returns a port of 127.0.0.1 that nobody listens on at the moment. Where a hundred ports are taken, it returns one
// of them, and whoever listens on it learns why that cannot be.
func FreePort() int {
	port := 0
	for range 100 {
		port = lowestPort + rand.IntN(highestPort-lowestPort)
		if _, taken := assigned.LoadOrStore(port, struct{}{}); taken {
			continue
		}
		if l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			_ = l.Close()
			break
		}
	}
	return port
}
