// Package brokers is the suite that the adapter of every message broker has to pass, with the real broker: messages and
// copies of them, handlers that are slow, that fail and that refuse, while workers and the broker are killed. Each effect
// takes place once, nothing is lost, and nothing comes back sooner than txidem.Settle says.
//
// TestRetryUnderKills does the same for a deadletter.Store: the CLI retries the letters of a buggy release while the fixed
// replicas are killed.
//
// # Adding a broker
//
// Copy nats_test.go, which is all that the suite knows of NATS:
//
//  1. A type with the methods of broker (broker_test.go). Its server's launcher goes in integration/harness. The server
//     has to keep what it has confirmed when it is killed.
//  2. Give it an ack deadline, or what the broker has for that, of ackDeadline, and no limit of deliveries.
//  3. A function that connects to it and consumes by the adapter, with workerConcurrency handlers at once, until ctx ends.
//     Add it to the map consumers by its name: the workers are this test binary, started again, and look it up there.
//  4. A test that calls run with the two, and an entry in TestRetryUnderKills.
//  5. The adapter and the broker's client in integration/contrib/go.mod, and the adapter in go.work.
//
// Each adapter also has a package of its own, such as nats, whose TestPolicy runs internal/suite.
package brokers
