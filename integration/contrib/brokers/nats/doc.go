// Package test has the tests of contrib/nats alone, against a real server.
package test
