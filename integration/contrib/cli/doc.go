// Package cli tests the txidem command against PostgreSQL and the migration tools that it prints SQL for.
package cli
