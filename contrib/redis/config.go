package redisstore

import (
	"fmt"
	"time"

	"github.com/txidem/txidem-go/txidem"
)

// DefaultPrefix is the default for [Config.Prefix].
const DefaultPrefix = "txidem"

// DefaultRetention is the default for [Config.Retention]: 14 days, the maximum message retention of SQS.
const DefaultRetention = 14 * 24 * time.Hour

// Config configures a [Store]. Only Consumer is required.
type Config struct {
	// Consumer names the logical consumer, such as "ledger" or "email", as in [txidem.Config]. Messages are deduplicated per
	// consumer, so all instances of a service must use the same name. After a rename, every message counts as new. Required.
	Consumer string

	// Prefix namespaces the keys, for shared servers and ACLs. A message's key is prefix:consumer:id, with consumer and id
	// escaped as in a URL query. Default "txidem" ([DefaultPrefix]).
	Prefix string

	// Retention is the TTL of a processed message's record, rounded up to a millisecond. Recording the message again does
	// not extend it. It must cover the latest possible redelivery, so allow for the broker's retention and the longest
	// consumer outage. Each record takes about 200 bytes of memory. Default 14 days ([DefaultRetention]).
	Retention time.Duration
}

// resolve fills in the defaults.
func (c Config) resolve() Config {
	if c.Prefix == "" {
		c.Prefix = DefaultPrefix
	}
	if c.Retention == 0 {
		c.Retention = DefaultRetention
	}
	return c
}

// validate returns the first thing that is wrong, as a *txidem.ConfigError.
func (c Config) validate() error {
	if c.Consumer == "" {
		return &txidem.ConfigError{Field: "Consumer", Problem: "is empty"}
	}
	if c.Retention < 0 {
		return &txidem.ConfigError{Field: "Retention", Problem: fmt.Sprintf("is %s: it must be positive", c.Retention)}
	}
	return nil
}
