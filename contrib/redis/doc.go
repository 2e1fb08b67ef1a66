// Package redisstore keeps the records of txidem.WrapSeen and txidem.WrapClaim in Redis, for consumers whose effects are not
// in PostgreSQL.
//
// # Guarantee
//
// A handler's effect happens at least once, because no transaction covers both the effect and its record. Pass the message
// id as an idempotency key to any service that the handler calls. The handler can run again if:
//
//   - the process crashes, or Redis is unavailable, between the effect and the record
//   - duplicates are delivered concurrently, which WrapClaim prevents for [txidem.ClaimTime]
//   - the record has expired ([Config.Retention])
//   - Redis has lost the record or the claim
//
// # Durability
//
// With appendonly yes and appendfsync always, acknowledged writes survive a crash. With appendfsync everysec, a crash can
// lose the last two seconds, and with snapshots alone, everything since the last snapshot. Replication is asynchronous, so
// any failover can lose recent writes regardless of these settings; WAIT only makes that less likely. Eviction can remove
// any record. [Store.Check] reports eviction and missing persistence.
package redisstore
