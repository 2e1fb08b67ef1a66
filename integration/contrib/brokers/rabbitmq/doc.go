// Package test has the tests of contrib/rabbitmq alone, against a real server.
package test
