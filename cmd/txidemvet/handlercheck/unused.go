package handlercheck

import (
	"go/token"
	"slices"

	"golang.org/x/tools/go/ssa"
)

// checkUnused reports a handler that does something, and nothing of it through its transaction. Doing something is to give a
// context to somebody. A handler that only returns, counts or waits has nothing to write.
func (h *handler) checkUnused(r *reporter) {
	if len(*h.tx.Referrers()) > 0 {
		return
	}
	if name, pos := h.gives(map[*ssa.Function]bool{}); name != "" {
		r.report(pos, "the handler calls %s and leaves its transaction unused: the call's effects can happen more than once; "+
			"pass it the transaction, or use txidem.WrapLease for effects outside the database", name)
	}
}

// gives returns the first function that is given a context, and where. One of this package counts if it gives it on.
func (h *handler) gives(seen map[*ssa.Function]bool) (string, token.Pos) {
	seen[h.fn] = true
	for call := range h.calls {
		fn := callee(call)
		if !takesContext(call) || fn != nil && slices.Contains([]string{"context", "log/slog"}, fn.Pkg().Path()) {
			continue
		}
		if known := called(call); known != nil && known.Blocks != nil {
			if seen[known] {
				continue
			}
			if name, _ := newHelper(known).gives(seen); name == "" {
				continue
			}
		}
		if fn == nil {
			return "a function", call.Pos()
		}
		return fn.Name(), call.Pos()
	}
	return "", token.NoPos
}

// called returns the function that is called, nil if the package does not show which one it is.
func called(call ssa.CallInstruction) *ssa.Function {
	switch v := source(call.Common().Value).(type) {
	case *ssa.MakeClosure:
		return v.Fn.(*ssa.Function)
	case *ssa.Function:
		return v
	}
	return nil
}

func takesContext(call ssa.CallInstruction) bool {
	_, args := receiver(call)
	return slices.ContainsFunc(args, func(v ssa.Value) bool { return isContext(v.Type()) })
}
