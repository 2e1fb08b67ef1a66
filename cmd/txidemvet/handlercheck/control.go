package handlercheck

import "golang.org/x/tools/go/ssa"

// checkControl reports a handler that ends its transaction by itself. To roll back and return an error is fine.
func (h *handler) checkControl(r *reporter) {
	for call := range h.calls {
		recv, _ := receiver(call)
		if recv == nil || source(recv) != h.tx {
			continue
		}
		if name := callee(call).Name(); name == "Commit" || name == "Rollback" && h.canSucceedAfter(call.Block()) {
			r.report(call.Pos(), "the handler calls %s on its transaction: the delivery fails with ErrTxControl; "+
				"return nil to commit, or an error to roll back", name)
		}
	}
}

// canSucceedAfter reports whether a handler that comes to b can return nil. In a literal, such as a deferred one, only what it
// does in any case counts.
func (h *handler) canSucceedAfter(b *ssa.BasicBlock) bool {
	if b.Parent() != h.fn {
		return b.Index == 0
	}
	return canReturnNil(b)
}
