// Package http tests the Idempotency-Key middleware against PostgreSQL, with common routers.
package http
