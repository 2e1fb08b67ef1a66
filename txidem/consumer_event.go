package txidem

import "context"

// ConsumerObserver receives the events of a broker adapter. Package contrib/otel has one that records metrics. It is called
// concurrently and must not block. A panic in it is dropped.
type ConsumerObserver interface {
	ObserveConsumer(ctx context.Context, e ConsumerEvent)
}

// ConsumerInfo describes one running consumer. All events of one call of Consume have the same pointer.
type ConsumerInfo struct {
	Broker string // "kafka", "nats", "rabbitmq", "redis", "sqs", "river" or "watermill"
	Source string // what is consumed: a queue, or a stream or topics with their group
}

// ConsumerEvent is what a [ConsumerObserver] receives.
type ConsumerEvent struct {
	Consumer *ConsumerInfo
	Kind     ConsumerEventKind
	Cause    Cause // set for ConsumerPaused and MessageDeadLettered
	Err      error // what caused the event, if an error did
}

// ConsumerEventKind says what happened. Later releases may add kinds.
type ConsumerEventKind string

// The kinds of [ConsumerEvent].
const (
	ConsumerStarted     ConsumerEventKind = "started"       // the start-up checks passed
	ConsumerPaused      ConsumerEventKind = "paused"        // repeated if the cause changes
	ConsumerResumed     ConsumerEventKind = "resumed"       // the pause has ended
	ConsumerStopped     ConsumerEventKind = "stopped"       // Consume returns Err, possibly without having started
	MessageRetried      ConsumerEventKind = "retried"       // a failure counted towards GiveUpAfter
	MessageDeadLettered ConsumerEventKind = "dead_lettered" // the broker has stored the dead letter
	DeadLetterFailed    ConsumerEventKind = "dead_letter_failed"
)

// Cause says why a consumer paused or a message was dead-lettered. It is suitable as a metric label.
type Cause string

// The causes of a pause.
const (
	CauseUnavailable Cause = "unavailable" // the database, or a dependency marked with [Unavailable]
	CauseHandler     Cause = "handler"     // consecutive messages failed with [ErrMisuse] or a schema error
	CauseBroker      Cause = "broker"      // messages cannot be fetched
	CauseBacklog     Cause = "backlog"     // too many messages wait in the process
)

// The causes of a dead letter.
const (
	CauseUndecodable Cause = "undecodable" // JSON could not decode the body
	CausePermanent   Cause = "permanent"   // the error is not [Retryable]
	CauseExhausted   Cause = "exhausted"   // GiveUpAfter was reached
)
