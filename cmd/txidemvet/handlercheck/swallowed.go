package handlercheck

import (
	"go/constant"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/ssa"
)

// checkErrors reports statements whose error the handler does not return. Where it writes its savepoints by itself a statement
// may fail, and nothing is said.
func (h *handler) checkErrors(r *reporter) {
	if h.writesSavepoints() {
		return
	}
	for call := range h.calls {
		name := h.statement(call)
		if name == "" {
			continue
		}
		switch err := errorOf(call); {
		case err == nil && canReturnNil(call.Block()):
			r.report(call.Pos(), "the error of %s is ignored: if the statement fails before it reaches the server, "+
				"the message is recorded without its effect; return the error", name)
		case err != nil && h.forgets(err):
			r.report(call.Pos(), "the handler returns nil after %s has failed: the transaction is aborted or "+
				"incomplete; return the error, or run the statement in a savepoint (tx.Begin)", name)
		}
	}
}

// writesSavepoints reports whether the text of a SAVEPOINT statement is in the handler.
func (h *handler) writesSavepoints() bool {
	for _, part := range h.parts {
		for _, block := range part.Blocks {
			for _, instr := range block.Instrs {
				if slices.ContainsFunc(instr.Operands(nil), func(v *ssa.Value) bool { return isSavepoint(*v) }) {
					return true
				}
			}
		}
	}
	return false
}

func isSavepoint(v ssa.Value) bool {
	c, ok := v.(*ssa.Const)
	return ok && c.Value != nil && c.Value.Kind() == constant.String &&
		strings.HasPrefix(strings.ToUpper(constant.StringVal(c.Value)), "SAVEPOINT")
}

// statement returns the name of a method that sends a statement by the transaction, or reads its only answer, and returns an
// error; "" for anything else.
func (h *handler) statement(call ssa.CallInstruction) string {
	recv, args := receiver(call)
	_, isPlain := call.(*ssa.Call)
	if recv == nil || !isPlain || !returnsAnError(callee(call)) {
		return ""
	}
	name := callee(call).Name()
	if sent, ok := recv.(*ssa.Call); ok && (name == "Scan" || name == "Close") && len(*sent.Referrers()) == 1 {
		if by, _ := receiver(sent); by != nil && source(by) == h.tx {
			return callee(sent).Name()
		}
	}
	switch {
	case source(recv) == h.tx && (strings.HasPrefix(name, "Exec") || name == "CopyFrom"):
		return name
	case h.isGenerated(recv) && len(args) > 0 && isContext(args[0].Type()):
		return name
	}
	return ""
}

// isGenerated reports whether v is the Queries of sqlc, made for the transaction.
func (h *handler) isGenerated(v ssa.Value) bool {
	made, ok := source(v).(*ssa.Call)
	return ok && hasMethod(v.Type(), "WithTx") && h.isGiven(made)
}

// isGiven reports whether the transaction is an argument of a call, or in a context that is one.
func (h *handler) isGiven(call ssa.CallInstruction) bool {
	return h.inContext && takesContext(call) ||
		slices.ContainsFunc(call.Common().Args, func(v ssa.Value) bool { return source(v) == h.tx })
}

func returnsAnError(fn *types.Func) bool {
	results := fn.Signature().Results()
	return results.Len() > 0 && isError(results.At(results.Len()-1).Type())
}

// errorOf returns the error of a call, nil if nothing looks at it.
func errorOf(call ssa.CallInstruction) ssa.Value {
	value := call.Value()
	if isError(value.Type()) && len(*value.Referrers()) > 0 {
		return value
	}
	for _, ref := range *value.Referrers() {
		if e, ok := ref.(*ssa.Extract); ok && isError(e.Type()) && len(*e.Referrers()) > 0 {
			return e
		}
	}
	return nil
}
