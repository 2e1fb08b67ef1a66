// Package river tests the River workers against PostgreSQL.
package river
