package worker

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// commitTracer reports Committed whenever the server has confirmed a COMMIT during a delivery. It looks from below pgx, so
// it is the same for all handlers and they need not know of it. The dead-letter store commits between deliveries.
type commitTracer struct{ worker *worker }

// TraceQueryStart does nothing.
func (commitTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

// TraceQueryEnd looks at the server's answer: a COMMIT that ended in a rollback answers ROLLBACK.
func (t commitTracer) TraceQueryEnd(_ context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	if data.Err == nil && data.CommandTag.String() == "COMMIT" && t.worker.delivering.Load() {
		t.worker.report(Committed, nil)
	}
}
