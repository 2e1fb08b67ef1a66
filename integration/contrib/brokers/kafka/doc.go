// Package test tests contrib/kafka and the sarama example against Apache Kafka, and against kfake where it injects faults.
package test
