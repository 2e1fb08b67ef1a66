package sqstx

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// defaultWait is the duration of a long poll if the queue has no ReceiveMessageWaitTimeSeconds.
const defaultWait = 5 * time.Second

// settings are a queue's attributes. One that the server does not report is zero.
type settings struct {
	arn        string
	visibility time.Duration
	wait       time.Duration
	retention  time.Duration
	maxSize    int

	// From the redrive policy.
	redriveTarget string // an ARN
	maxReceives   int
}

// isFIFO takes a queue's name, ARN or URL. SQS requires the suffix, and allows no dot in other names.
func isFIFO(queue string) bool { return strings.HasSuffix(queue, ".fifo") }

func readSettings(ctx context.Context, client *sqs.Client, queue string) (settings, error) {
	out, err := client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &queue, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return settings{}, withRemedy(err, "GetQueueAttributes")
	}
	s := settings{
		arn:        out.Attributes["QueueArn"],
		visibility: seconds(out.Attributes["VisibilityTimeout"]),
		wait:       cmp.Or(seconds(out.Attributes["ReceiveMessageWaitTimeSeconds"]), defaultWait),
		retention:  seconds(out.Attributes["MessageRetentionPeriod"]),
		maxSize:    number(out.Attributes["MaximumMessageSize"]),
	}
	if policy := out.Attributes["RedrivePolicy"]; policy != "" {
		err = s.readRedrivePolicy(policy)
	}
	return s, err
}

func number(text string) int {
	n, _ := strconv.Atoi(text) // SQS sends whole numbers
	return n
}

func seconds(text string) time.Duration { return time.Duration(number(text)) * time.Second }

func (s *settings) readRedrivePolicy(text string) error {
	var policy struct {
		DeadLetterTargetArn string
		MaxReceiveCount     json.Number // which may be quoted
	}
	if err := json.Unmarshal([]byte(text), &policy); err != nil {
		return fmt.Errorf("its RedrivePolicy: %w", err)
	}
	s.redriveTarget = policy.DeadLetterTargetArn
	var err error
	s.maxReceives, err = strconv.Atoi(policy.MaxReceiveCount.String())
	return err
}

// findQueue returns the URL of a queue. Without the owner, SQS would look for the name in the caller's account.
func findQueue(ctx context.Context, client *sqs.Client, queueARN string) (string, error) {
	parts, err := arn.Parse(queueARN)
	if err != nil {
		return "", err
	}
	out, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &parts.Resource, QueueOwnerAWSAccountId: &parts.AccountID})
	if err != nil {
		return "", withRemedy(err, "GetQueueUrl")
	}
	return aws.ToString(out.QueueUrl), nil
}
