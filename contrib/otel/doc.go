// Package txidemotel instruments txidem with OpenTelemetry traces and metrics.
//
//	telemetry, err := txidemotel.New(txidemotel.Config{})
//	guard, err := txidem.New(pool, &txidem.Config{
//		Consumer: "ledger", Observer: telemetry.Observer, Tracer: telemetry.Tracer,
//	})
//
// Each delivery is a consumer span with child spans for the claim, the handler and COMMIT. The handler's context carries the
// handler span. [Telemetry.From] links a delivery to its producer's span.
//
// As the Observer of a broker adapter, a Telemetry also records pauses, retries and dead letters.
// [Telemetry.WatchDeadLetters] reports the letters that wait in PostgreSQL.
//
// Spans and attributes follow version 1.43.0 of the semantic conventions for messaging, which are not yet stable. The README
// lists every span, metric and attribute. Metrics never include message ids.
package txidemotel
