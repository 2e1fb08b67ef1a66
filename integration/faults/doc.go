// Package faults breaks deliveries on purpose and asserts what txidem promises about them: a message whose delivery was
// broken anywhere is redelivered until it is acked, and then has one effect and one record. Under a lease, and beside the
// seen-set, it has at least one effect: those beyond the first are counted as doubled there, and are within the promise.
//
//	cd integration/faults && go test -race -timeout 30m
//
// runs it and prints one table at its end (report_test.go): how often each fault was injected at which point of a delivery,
// and how many effects were doubled, messages lost and connections leaked. With a package argument (./faults) go test
// shows the table when -v is given, or when the run fails.
//
// A server that takes 100 connections is enough for the crash matrix. Parts of it are chosen by name, from mode, start,
// handler, fault and message, as in
//
//	go test -run 'TestMatrix/^Process$/^warm$/^one_statement$/^drop'
//
// The start is what a delivery finds: a connection that is warm or cold, or, on a warm one, messages whose record has
// expired, or whose lease has ended without a confirmation (leased).
//
// The modes GroupedWrap and GroupedPipeline break a group of concurrent calls (GroupBy). They also check each caller's result
// against the database.
//
// The modes StorePut, StoreRetry and StoreRun break one step of a dead letter's way through a deadletter.Store, and do the other
// steps without faults. The message must have a letter or an effect after the step, and one effect and no letter in the end.
//
// -short runs a sample of the matrix (every mode but StoreRetry, warm, with its first handler) and leaves out the mutants of the
// library, each of which is a build of the suite. TXIDEM_MATRIX=full runs every handler
// of every mode from every start; without it only Process and Pipeline have new connections, and one handler of a mode finds
// records. The variables that choose the server are those of package pgserver. TestRollingDeploy compiles a former version
// of the library, and needs a checkout with its history.
package faults
