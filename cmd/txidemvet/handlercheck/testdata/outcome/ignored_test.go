package outcome

func seedRecord() { _, _ = guard.ClaimTx(ctx, tx, "m") }
