// Package test has the tests of contrib/kafka alone, against a broker of package kafkaserver.
package test
