package redisserver

import (
	"os"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// User creates or changes the user "app" with ACL rules, and returns a client that is logged in as it.
func (s *Server) User(rules string) *redis.Client {
	s.tb.Helper()
	require.NoError(s.tb, s.Client().ACLSetUser(s.tb.Context(), "app", strings.Fields("on >secret "+rules)...).Err())
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), Username: "app", Password: "secret"})
	s.tb.Cleanup(func() { _ = client.Close() })
	return client
}

// DocumentedRules returns the key and command rules of the ACL SETUSER line in a README.
func (s *Server) DocumentedRules(readme string) string {
	s.tb.Helper()
	text, err := os.ReadFile(readme)
	require.NoError(s.tb, err)
	match := regexp.MustCompile(`ACL SETUSER .*?(~.*)`).FindSubmatch(text)
	require.NotNil(s.tb, match, "%s has no ACL SETUSER line", readme)
	return string(match[1])
}
