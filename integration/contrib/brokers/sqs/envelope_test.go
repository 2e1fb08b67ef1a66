package test

import (
	"context"
	"crypto/rand"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/eventbridge"
	eventtypes "github.com/aws/aws-sdk-go-v2/service/eventbridge/types"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/integration/harness/sqsserver"
	"github.com/txidem/txidem-go/txidem"
)

type charge struct {
	ID     string `json:"id"`
	Cents  int    `json:"cents"`
	Tenant string `json:"-"`
}

func (c *charge) ReadHeaders(h txidem.Headers) { c.Tenant = h.Get("Tenant") }

// topic returns the ARN of an SNS topic that delivers to the queue.
func (q *queue) topic(with attributes) string {
	client := sns.NewFromConfig(sqsserver.Config(q.server.URL()))
	topic, err := client.CreateTopic(q.t.Context(), &sns.CreateTopicInput{Name: aws.String(rand.Text())})
	require.NoError(q.t, err)
	_, err = client.Subscribe(q.t.Context(), &sns.SubscribeInput{
		TopicArn: topic.TopicArn, Protocol: aws.String("sqs"), Endpoint: aws.String(q.arn(q.url)), Attributes: with,
	})
	require.NoError(q.t, err)
	return *topic.TopicArn
}

func (q *queue) notify(topic, body string) {
	_, err := sns.NewFromConfig(sqsserver.Config(q.server.URL())).Publish(q.t.Context(), &sns.PublishInput{
		TopicArn: &topic, Message: &body,
		MessageAttributes: map[string]snstypes.MessageAttributeValue{
			"Tenant": {DataType: aws.String("String"), StringValue: aws.String("north")},
		},
	})
	require.NoError(q.t, err)
}

// putEvent delivers an event to target through a new EventBridge rule.
func (q *queue) putEvent(target, detail string) {
	client, name := eventbridge.NewFromConfig(sqsserver.Config(q.server.URL())), rand.Text()
	_, err := client.PutRule(q.t.Context(), &eventbridge.PutRuleInput{
		Name: &name, EventPattern: aws.String(`{"source":["` + name + `"]}`),
	})
	require.NoError(q.t, err)
	_, err = client.PutTargets(q.t.Context(), &eventbridge.PutTargetsInput{
		Rule: &name, Targets: []eventtypes.Target{{Id: &name, Arn: &target}},
	})
	require.NoError(q.t, err)
	out, err := client.PutEvents(q.t.Context(), &eventbridge.PutEventsInput{
		Entries: []eventtypes.PutEventsRequestEntry{{Source: &name, DetailType: aws.String("Charge"), Detail: &detail}},
	})
	require.NoError(q.t, err)
	require.Zero(q.t, out.FailedEntryCount)
}

// collect consumes the queue until it is empty, and returns the decoded messages.
func collect[M any](q *queue) (all []M) {
	stop := q.consume(sqstx.JSON(func(_ context.Context, m M) error {
		all = append(all, m)
		return nil
	}), sqstx.Config{})
	q.settled()
	require.NoError(q.t, stop())
	return all
}

func TestEnvelopesAreUnwrapped(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.notify(q.topic(nil), `{"id":"sns \"ü\"","cents":1}`)
	q.notify(q.topic(attributes{"RawMessageDelivery": "true"}), `{"id":"raw","cents":2}`)
	q.putEvent(q.arn(q.url), `{"id":"event","cents":3}`)
	relay := q.create("relay", nil) // moto's rules cannot target a topic
	q.putEvent(q.arn(relay), `{"id":"event in sns","cents":4}`)
	q.notify(q.topic(nil), *q.receive(relay).Body)
	require.Equal(t, []charge{
		{`sns "ü"`, 1, "north"}, {"raw", 2, "north"}, {"event", 3, ""}, {"event in sns", 4, "north"},
	}, collect[charge](q))
}

func TestForeignPayloadIsDeadLetteredInItsEnvelope(t *testing.T) {
	t.Parallel()
	q := newQueue(t, nil)
	q.notify(q.topic(nil), "disk full")
	q.putEvent(q.arn(q.url), `{"state":"stopped"}`)
	require.Empty(t, collect[charge](q))
	notification, event := q.receive(q.dead), q.receive(q.dead)
	require.Contains(t, reason(notification), "SNS")
	require.Contains(t, *notification.Body, "TopicArn")
	require.Contains(t, reason(event), "EventBridge")
	require.Contains(t, *event.Body, "detail-type")
}

func TestEnvelopeTypeGetsTheEnvelope(t *testing.T) {
	t.Parallel()
	type envelope struct {
		Message string
		Detail  charge
	}
	q := newQueue(t, nil)
	q.notify(q.topic(nil), `{"id":"a"}`)
	q.putEvent(q.arn(q.url), `{"id":"b"}`)
	require.Equal(t, []envelope{{Message: `{"id":"a"}`}, {Detail: charge{ID: "b"}}}, collect[envelope](q))
}

func TestHeaders(t *testing.T) {
	t.Parallel()
	var headers txidem.Headers
	handle := sqstx.JSON(func(ctx context.Context, _ charge) error {
		headers = txidem.HeadersFrom(ctx)
		return nil
	})
	require.NoError(t, handle(t.Context(), types.Message{
		MessageId: aws.String("m-1"), Body: aws.String(`{"id":"a"}`), Attributes: attributes{groupID: "g"},
		MessageAttributes: messageAttributes{"MessageId": text("own"), "Key": {BinaryValue: []byte{0, 255}}},
	}))
	require.Equal(t, txidem.Headers{
		"AWS.MessageId": {"m-1"}, "AWS.MessageGroupId": {"g"}, "MessageId": {"own"}, "Key": {"\x00\xff"},
	}, headers)
}
