// Package test has the tests of contrib/redisstreams alone, against a real server.
package test
