// Package test tests contrib/sqs on moto.
package test
