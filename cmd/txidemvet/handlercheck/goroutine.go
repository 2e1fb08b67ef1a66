package handlercheck

import (
	"go/token"
	"slices"

	"golang.org/x/tools/go/ssa"
)

// checkGoroutines reports goroutines that use the transaction, be they started by a go statement or by a method Go, as
// sync.WaitGroup and errgroup.Group have it. One that the handler waits for is fine. So are those of database/sql, whose
// statements wait for each other.
func (h *handler) checkGoroutines(r *reporter) {
	if isNamed(h.tx.Type(), "database/sql", "Tx") {
		return
	}
	var started []ssa.CallInstruction
	for call := range h.calls {
		if startsGoroutine(call) && slices.ContainsFunc(call.Common().Operands(nil), h.reaches) {
			started = append(started, call)
		}
	}
	if len(started) == 1 && !repeats(started[0].Block()) && h.waits() {
		return
	}
	for _, call := range started {
		r.report(call.Pos(), "a goroutine uses the transaction, which is not safe for concurrent use and ends when the "+
			"handler returns; run the statements sequentially, or send them in one pgx.Batch")
	}
}

func startsGoroutine(call ssa.CallInstruction) bool {
	_, ok := call.(*ssa.Go)
	fn := callee(call)
	return ok || fn != nil && fn.Name() == "Go"
}

// reaches reports whether a value is the transaction, or a literal that has captured it.
func (h *handler) reaches(v *ssa.Value) bool {
	if *v == nil {
		return false
	}
	closure, ok := source(*v).(*ssa.MakeClosure)
	if !ok {
		return source(*v) == h.tx
	}
	return slices.ContainsFunc(closure.Bindings, func(b ssa.Value) bool { return h.reaches(&b) })
}

// waits reports whether the handler receives from a channel, or calls something that is called Wait.
func (h *handler) waits() bool {
	for _, b := range h.fn.Blocks {
		for _, instr := range b.Instrs {
			switch instr := instr.(type) {
			case *ssa.Select:
				return true
			case *ssa.UnOp:
				if instr.Op == token.ARROW {
					return true
				}
			case ssa.CallInstruction:
				if fn := callee(instr); fn != nil && fn.Name() == "Wait" {
					return true
				}
			}
		}
	}
	return false
}
