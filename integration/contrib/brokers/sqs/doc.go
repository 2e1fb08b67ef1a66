// Package test has the tests of contrib/sqs alone, against a server that speaks SQS.
package test
