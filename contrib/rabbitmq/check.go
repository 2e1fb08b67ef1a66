package rabbitmqtx

import (
	"context"
	"fmt"
	"log/slog"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/internal/consume"
)

// check verifies the queues and declares the delay queues. A shutdown gives it consume.BrokerTimeout to finish.
func (c *consumer) check(ctx context.Context) error {
	checking, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		consume.Sleep(checking, consume.BrokerTimeout)
		cancel()
	})()
	if err := c.checkBroker(checking); err != nil {
		return fmt.Errorf("rabbitmqtx: %w", err)
	}
	return nil
}

func (c *consumer) checkBroker(ctx context.Context) error {
	conn, err := c.consuming.await(ctx)
	if err != nil {
		return err
	}
	if err := c.checkQueue(ctx, c.queue, c.checkSource); err != nil {
		return err
	}
	if c.policy.DeadLetterStore != nil {
		err = c.openStore(conn.Config.Vhost)
	} else {
		err = c.checkQueue(ctx, c.deadLetter, settings.checkDeadLetter)
	}
	if err != nil {
		return err
	}
	for _, ttl := range c.delays {
		err := c.declareDelay(ctx, ttl)
		if isDenied(err, "access to queue") && c.lookUp(ctx, delayQueue(c.queue, ttl)) == nil {
			c.warn(ctx, "using an existing delay queue without checking its arguments", err)
		} else if err != nil {
			return err
		}
	}
	c.checkWritePermission(ctx)
	return nil
}

func (c *consumer) checkSource(s settings) error {
	c.quorum = s.args[amqp.QueueTypeArg] == amqp.QueueTypeQuorum
	c.unordered = s.args != nil && !s.has(amqp.SingleActiveConsumerArg)
	return s.checkSource()
}

func (c *consumer) checkQueue(ctx context.Context, name string, check func(settings) error) error {
	const unchecked = "queue settings not checked; make sure that they match the README"
	if err := c.lookUp(ctx, name); isDenied(err, "access to queue") { // needs a permission since RabbitMQ 4.3.1
		c.warn(ctx, unchecked, err)
		return nil
	} else if err != nil {
		return fmt.Errorf("check that queue %q exists: %w", name, err)
	}
	s, err := c.inspect(ctx, name)
	if err != nil {
		c.warn(ctx, unchecked, err)
		return nil
	}
	if err := check(s); err != nil {
		return fmt.Errorf("the queue %q %w", name, err)
	}
	return nil
}

// checkWritePermission only logs, because messages that succeed do not need the permission.
func (c *consumer) checkWritePermission(ctx context.Context) {
	err := c.withPublisher(ctx, probe)
	if isDenied(err, "access to exchange") {
		c.policy.Log(ctx, slog.LevelError, "failed messages cannot be republished, and the queue's delivery limit can drop them: "+
			"grant the write permission for amq.default", slog.Any("error", err))
	} else {
		c.warn(ctx, "permission to publish not checked", err)
	}
}

func (c *consumer) lookUp(ctx context.Context, name string) error {
	return c.withPublisher(ctx, func(channel *amqp.Channel) error {
		_, err := channel.QueueDeclarePassive(name, true, false, false, false, nil)
		return err
	})
}

// declare declares a durable queue.
func (c *consumer) declare(ctx context.Context, name string, args amqp.Table) error {
	return c.withPublisher(ctx, func(channel *amqp.Channel) error {
		_, err := channel.QueueDeclare(name, true, false, false, false, args)
		return err
	})
}
