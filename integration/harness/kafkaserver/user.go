package kafkaserver

import (
	"fmt"
	"strings"
	"sync/atomic"
)

const (
	maxUsers = 1000
	password = "secret"
)

var usersTaken atomic.Int32

// User is a SASL/PLAIN account.
type User struct {
	Address  string // of the listener that enforces ACLs
	Name     string
	Password string
}

// NewUser returns an account without any ACLs. It skips the test on an external broker.
func (s *Server) NewUser() User {
	s.tb.Helper()
	if s.node == nil {
		s.tb.Skip("needs a broker with known accounts: unset " + envAddress)
	}
	n := usersTaken.Add(1)
	if n > maxUsers {
		s.tb.Fatalf("kafkaserver: all %d accounts are taken: raise maxUsers", maxUsers)
	}
	return User{Address: s.node.sasl, Name: fmt.Sprint("u", n), Password: password}
}

// loginModule returns the JAAS configuration that defines the accounts.
func loginModule() string {
	var users strings.Builder
	for n := range maxUsers {
		fmt.Fprintf(&users, " user_u%d=%q", n+1, password)
	}
	return "org.apache.kafka.common.security.plain.PlainLoginModule required" + users.String() + ";"
}
