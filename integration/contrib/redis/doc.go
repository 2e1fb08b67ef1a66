// Package redis tests the Redis store against single servers, Cluster and Sentinel.
package redis
