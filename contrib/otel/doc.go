// Package txidemotel has the deliveries of package txidem told to OpenTelemetry, as traces and metrics.
//
//	telemetry, err := txidemotel.New(txidemotel.Config{})
//	guard, err := txidem.New(pool, &txidem.Config{
//		Consumer: "ledger", Observer: telemetry.Observer, Tracer: telemetry.Tracer,
//	})
//
// A delivery is a consumer span, and its claim, handler and COMMIT are spans in it. What the handler does with its context
// is in the handler's. See [Telemetry.From] for how the producer's span is found.
//
// As the Observer of a broker adapter, a Telemetry also records pauses, retries and dead letters.
//
// The spans and attributes are those of the semantic conventions for messaging, version 1.43.0, which are still in
// development there. README.md has the tables of all spans, metrics and attributes. No metric has an id in it.
package txidemotel
