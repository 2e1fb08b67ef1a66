package sqlgen

// PlainDates makes the catalog print partition bounds in the form that PartitionEdges reads, until the transaction ends.
const PlainDates = `SELECT set_config('TimeZone', 'UTC', true), set_config('DateStyle', 'ISO', true)`

// PartitionEdges reads the times low and high from the bounds of a range partition.
const PartitionEdges = `SELECT substring(bounds FROM 'FROM \(''([^'']+)''\)')::timestamptz AS low,
      substring(bounds FROM 'TO \(''([^'']+)''\)')::timestamptz AS high`

// Partitions returns the bounds of the partitions that accept rows, in ascending order. It follows PlainDates. Parameter: the
// qualified name of the table.
const Partitions = `WITH edges AS MATERIALIZED (` + PartitionEdges + `
  FROM (SELECT pg_get_expr(c.relpartbound, c.oid) AS bounds FROM pg_catalog.pg_inherits AS i
    JOIN pg_catalog.pg_class AS c ON c.oid = i.inhrelid WHERE i.inhparent = $1::text::regclass AND NOT i.inhdetachpending) AS part
)
SELECT greatest(low, '0001-01-02'), least(high, '9999-12-31') FROM edges WHERE low < high ORDER BY low`
