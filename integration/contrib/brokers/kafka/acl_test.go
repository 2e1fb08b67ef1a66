package test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
)

// account is a user whose permissions the broker enforces.
type account struct {
	kafkaserver.User
	q *topic
}

func (q *topic) newAccount(acls ...*kadm.ACLBuilder) account {
	q.t.Helper()
	a := account{kafkaserver.Shared(q.t).NewUser(), q}
	for _, acl := range acls {
		a.grant(acl)
	}
	return a
}

func (a account) grant(acl *kadm.ACLBuilder) {
	t := a.q.t
	t.Helper()
	acl.ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:" + a.Name).AllowHosts("*")
	created, err := a.q.admin.CreateACLs(t.Context(), acl)
	require.NoError(t, err)
	require.NoError(t, created[0].Err)
	await.Until(t, "the ACL to reach the broker", func() bool {
		found, err := a.q.admin.DescribeACLs(t.Context(), acl)
		require.NoError(t, err)
		return len(found[0].Described) > 0
	})
}

func (a account) login() []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(a.Address), kgo.SASL(plain.Auth{User: a.Name, Pass: a.Password}.AsMechanism())}
}

func onTopic(name string, op kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(name).Operations(op)
}

// minimalACLs are those of the README.
func (q *topic) minimalACLs() (source, group, dead *kadm.ACLBuilder) {
	return onTopic(q.name, kadm.OpRead), kadm.NewACLs().Groups(q.name).Operations(kadm.OpRead), onTopic(q.dead, kadm.OpWrite)
}

func TestMinimalPermissions(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 1, func(q *topic) {
		q.publish(0, "fine", "refused")
		stop := q.consume(new(journal).handle, kafkatx.Config{}, q.newAccount(q.minimalACLs()).login()...)
		q.awaitCommitted(0, 2)
		require.NoError(q.t, stop())
		require.Len(q.t, q.letters(), 1)
		require.Contains(q.t, q.log.String(), "grant DescribeConfigs")
		require.NotContains(q.t, q.log.String(), "grant Write")
	})
}

func TestMissingPermissions(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 1, func(q *topic) {
		denied := func(want error, resource string, acls ...*kadm.ACLBuilder) {
			err := q.start(refuse, q.newAccount(acls...).login()...)()
			require.ErrorIs(q.t, err, want)
			require.ErrorContains(q.t, err, resource)
		}
		source, group, dead := q.minimalACLs()
		denied(kerr.GroupAuthorizationFailed, q.name, source, dead)
		denied(kerr.TopicAuthorizationFailed, q.name, group, dead)
		denied(kerr.TopicAuthorizationFailed, q.name, group, dead, onTopic(q.name, kadm.OpDescribe))
		denied(kerr.TopicAuthorizationFailed, q.dead, source, group)
	})
}

func TestWrongPassword(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	a := q.newAccount()
	a.Password = "wrong"
	require.ErrorIs(t, q.start(refuse, a.login()...)(), kerr.SaslAuthenticationFailed)
}

func TestNoWritePermission(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	source, group, dead := q.minimalACLs()
	a := q.newAccount(source, group, onTopic(q.dead, kadm.OpDescribe))
	var j journal
	stop := q.consume(j.handle, kafkatx.Config{Backoff: quick}, a.login()...)
	q.requireKept(&j, "TOPIC_AUTHORIZATION_FAILED")
	require.Contains(t, q.log.String(), "grant Write")
	require.NoError(t, stop())
	require.Zero(t, q.committed(0))

	a.grant(dead)
	q.consume(j.handle, kafkatx.Config{}, a.login()...)
	q.awaitCommitted(0, 2)
	require.Len(t, q.letters(), 1)
}
