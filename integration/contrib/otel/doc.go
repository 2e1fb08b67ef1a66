// Package otel tests the traces, metrics, dashboard and alerts of contrib/otel.
package otel
