package sqstx

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

const (
	// minVisibility is the shortest VisibilityTimeout that can be extended in time.
	minVisibility = 2 * time.Second

	// minRetention is how long a dead-letter queue must keep a letter, unless the source keeps messages for less.
	minRetention = 24 * time.Hour

	// checkTimeout bounds the start-up requests. The SDK has no timeout of its own.
	checkTimeout = time.Minute
)

// check reads the settings of the queues, and rejects those that would lose messages or defeat Config.
func (c *consumer) check(ctx context.Context) (err error) {
	if c.policy.Timeout >= maxInvisible {
		problem := fmt.Sprintf("is %s: set less than 12h, after which SQS redelivers a message", c.policy.Timeout)
		return &txidem.ConfigError{Field: "Timeout", Problem: problem}
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if c.source, err = readSettings(ctx, c.client, c.queue); err != nil {
		return fmt.Errorf("sqstx: read the settings of queue %s: %w", c.queue, err)
	}
	c.policy.AckDeadline = c.source.visibility
	if c.policy.GiveUpAfter == consume.Never && c.source.maxReceives > 0 {
		c.policy.GiveUpAfter = c.source.maxReceives
	}
	if problem := c.sourceProblem(); problem != "" {
		return fmt.Errorf("sqstx: queue %s has %s", c.queue, problem)
	}
	switch {
	case c.policy.DeadLetterStore != nil:
		return nil
	case c.deadLetter == "":
		return c.checkRedriveTarget(ctx)
	default:
		return c.checkDeadLetter(ctx)
	}
}

func (c *consumer) sourceProblem() string {
	switch s := c.source; {
	case s.visibility < minVisibility:
		return fmt.Sprintf("VisibilityTimeout %s, which is too short to extend: set %s or more; 30s is usual",
			s.visibility, minVisibility)
	case s.maxReceives > 0 && s.maxReceives < c.policy.GiveUpAfter:
		return fmt.Sprintf("maxReceiveCount %d in its redrive policy, which moves messages without a reason: raise it to "+
			"GiveUpAfter (%d) or more", s.maxReceives, c.policy.GiveUpAfter)
	case c.deadLetter == "" && s.redriveTarget == "" && c.policy.DeadLetterStore == nil:
		return "no redrive policy: give it one, or name a queue in Config.DeadLetter, or set Config.DeadLetterStore"
	default:
		return ""
	}
}

// checkDeadLetter checks Config.DeadLetter, and the redrive policy's queue if that is another one.
func (c *consumer) checkDeadLetter(ctx context.Context) error {
	dead, err := readSettings(ctx, c.client, c.deadLetter)
	if err != nil {
		return fmt.Errorf("sqstx: read the settings of the DeadLetter queue %s: %w", c.deadLetter, err)
	}
	if err := checkDestination(c.source, dead); err != nil {
		return err
	}
	if target := c.source.redriveTarget; target == "" || target == dead.arn {
		return nil
	}
	return c.checkRedriveTarget(ctx)
}

// checkRedriveTarget checks the redrive policy's queue as far as the role may, and makes it the default destination.
func (c *consumer) checkRedriveTarget(ctx context.Context) error {
	url, err := findQueue(ctx, c.client, c.source.redriveTarget)
	if c.deadLetter == "" {
		if err != nil {
			return fmt.Errorf("sqstx: find the dead-letter queue %s of the redrive policy: %w", c.source.redriveTarget, err)
		}
		c.deadLetter = url
	}
	var dead settings
	if err == nil {
		dead, err = readSettings(ctx, c.client, url)
	}
	if err != nil {
		c.policy.Log(ctx, slog.LevelWarn, "dead-letter queue of the redrive policy not checked", slog.Any("error", err))
		return nil
	}
	return checkDestination(c.source, dead)
}

func checkDestination(source, dead settings) error {
	retention := min(source.retention, minRetention)
	if dead.arn == source.redriveTarget && !isFIFO(source.arn) {
		retention = source.retention // a message keeps its age when SQS moves it, and could expire on arrival
	}
	switch {
	case dead.arn == source.arn:
		return fmt.Errorf("sqstx: the dead-letter queue %s is the source queue: use a different one", dead.arn)
	case dead.maxSize > 0 && dead.maxSize < source.maxSize:
		return fmt.Errorf("sqstx: the dead-letter queue %s has MaximumMessageSize %d, and would reject messages that the source "+
			"accepts: set %d or more", dead.arn, dead.maxSize, source.maxSize)
	case dead.retention > 0 && dead.retention < retention:
		return fmt.Errorf("sqstx: the dead-letter queue %s has MessageRetentionPeriod %.0f, so dead letters could expire "+
			"unseen: set %.0f or more", dead.arn, dead.retention.Seconds(), retention.Seconds())
	default:
		return nil
	}
}
