-- name: InsertCharge :exec
INSERT INTO charges (account, cents) VALUES ($1, $2);
