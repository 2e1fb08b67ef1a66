// Package envelope encodes and decodes version 1 of the BabelQueue message envelope, a JSON format shared by producers in
// several languages. The package is optional: txidem works with any message type that has an id.
//
// An envelope has the members job, trace_id, data, meta and attempts, plus dead_letter on a dead-letter queue. Its JSON
// Schema is https://babelqueue.com/contracts/message-envelope.schema.json, and [Decode] documents where this package differs
// from it.
//
// Consumers deduplicate by meta.id, so different ids must never decode to the same value. encoding/json does not guarantee
// that: it replaces invalid UTF-8 and lone surrogates with U+FFFD, keeps the last of two equal keys, and matches keys
// case-insensitively. [Decode] rejects such input with [ErrAmbiguous], and is lenient where ids cannot collide.
//
// All functions of this package are pure and safe for concurrent use.
package envelope
