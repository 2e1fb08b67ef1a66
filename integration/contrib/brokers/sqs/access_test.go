package test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/readme"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// restrict gives the consumer the README's IAM policy, without the last grant of each of these actions.
func (q *queue) restrict(without ...string) {
	policy := readme.Blocks(q.t, "../../../../contrib/sqs/README.md", "json")[0].Code
	policy = strings.NewReplacer("SOURCE_ARN", q.arn(q.url), "DEAD_LETTER_ARN", q.arn(q.dead)).Replace(policy)
	for _, action := range without {
		at := strings.LastIndex(policy, action)
		policy = policy[:at] + "Not" + policy[at:]
	}
	user := q.server.NewUser(q.t)
	user.SetPolicy(q.t, policy)
	q.adapter = user.Client
}

func failBad(_ context.Context, msg types.Message) error {
	if *msg.Body == "bad" {
		return errors.New("declined")
	}
	return nil
}

func TestMinimalPermissions(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.redrive(2)
	q.restrict()
	q.send("good", "bad")
	q.consume(failBad, sqstx.Config{})
	q.settled()
	require.Equal(t, "declined", reason(q.receive(q.dead)))
	require.NotContains(t, q.logs.String(), "AccessDenied")
}

func TestEssentialPermissionIsMissing(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"ReceiveMessage", "DeleteMessage", "GetQueueUrl"} {
		t.Run(action, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, nil)
			q.redrive(1000)
			q.restrict(action)
			q.send("good")
			require.ErrorContains(t, q.failure(sqstx.Config{}), "allow sqs:"+action)
			require.Equal(t, 1, q.left(q.url))
		})
	}
}

// The queue drains all the same: the visibility timeout retries the message, and the redrive policy moves it.
func TestOtherPermissionsAreMissing(t *testing.T) {
	t.Parallel()
	missing := []string{"SendMessage", "ChangeMessageVisibility", "GetQueueAttributes"}
	q := newQueue(t, nil)
	q.redrive(2)
	q.restrict(missing...)
	q.send("bad", "good")
	q.consume(failBad, sqstx.Config{})
	q.settled()
	require.Equal(t, 1, q.left(q.dead))
	require.Equal(t, "bad", *q.receive(q.dead).Body)
	for _, action := range missing {
		require.Contains(t, q.logs.String(), "allow sqs:"+action)
	}
}

// A redelivery would be deleted as a duplicate, so the message is not left to the redrive policy.
func TestRefusedDeadLetterOfPartialCommit(t *testing.T) {
	t.Parallel()
	q := newQueue(t, attributes{"VisibilityTimeout": "3600"})
	q.redrive(5)
	failOnce[sqs.SendMessageInput](q, &types.KmsDisabled{})
	guard, err := txidem.New(testdb.New(t).Pool(t), &txidem.Config{Consumer: "ledger"})
	require.NoError(t, err)
	id := func(msg types.Message) string { return *msg.Body }
	q.consume(txidem.Wrap(guard, id, func(ctx context.Context, tx pgx.Tx, _ types.Message) error {
		_, err := tx.Conn().Exec(ctx, "COMMIT")
		return err
	}), sqstx.Config{Backoff: quick})
	q.send("x")
	require.Contains(t, reason(q.receive(q.dead)), "ended by a statement")
}

func TestQueueInAnotherAccount(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	caller := q.client
	q.client = sqs.New(caller.Options(), sqs.WithAPIOptions(smithyhttp.SetHeaderValue("X-Moto-Account-Id", "222222222222")))
	q.url, q.dead = q.create("charges", attributes{"ReceiveMessageWaitTimeSeconds": "1"}), q.create("dead", nil)
	q.client = caller
	namesake := q.createLike(q.dead)
	q.redrive(5)
	q.send("x")
	q.consume(refuse, sqstx.Config{})
	q.settled()
	require.Zero(t, q.left(namesake), "dead letters in the caller's account")
	require.Equal(t, "no such account", reason(q.receive(q.dead)))
}

func TestUnusableKey(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	for _, cause := range []error{&types.KmsAccessDenied{}, &smithy.GenericAPIError{Code: "KMS.DisabledException"}} {
		failOnce[sqs.ReceiveMessageInput](q, cause)
		err := q.failure(sqstx.Config{DeadLetter: q.dead})
		require.ErrorIs(t, err, cause)
		require.ErrorContains(t, err, "KMS key")
	}
}

func TestTransientReceiveErrors(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	causes := []error{
		&types.KmsThrottled{}, &types.OverLimit{},
		&smithy.OperationError{ServiceID: "STS", Err: &smithy.GenericAPIError{Code: "AccessDenied"}},
	}
	for _, cause := range causes {
		failOnce[sqs.ReceiveMessageInput](q, cause)
	}
	q.send("good")
	stop := q.consume(refuseBad, sqstx.Config{Concurrency: 10 * len(causes)}) // three requests fail concurrently
	q.settled()
	require.NoError(t, stop())
	for _, cause := range causes {
		require.Contains(t, q.logs.String(), cause.Error())
	}
}
