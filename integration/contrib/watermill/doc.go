// Package watermill tests the Watermill adapter against PostgreSQL.
package watermill
