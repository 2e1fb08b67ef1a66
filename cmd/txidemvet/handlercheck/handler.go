package handlercheck

import (
	"slices"

	"golang.org/x/tools/go/ssa"
)

// handler is a function that txidem calls with a transaction, or with the batch of a pipeline, or one that such a function
// gives it on to.
type handler struct {
	fn    *ssa.Function
	tx    *ssa.Parameter
	parts []*ssa.Function // fn, and the literals in it that run while it does

	// inContext is set when the handler makes a context that has the transaction: whoever gets a context may work with it.
	inContext bool
	carriers  map[ssa.Value]bool // the sources of values that may hold the transaction

	// caller passes the transaction to this handler in call. Both are nil if txidem calls it.
	caller *handler
	call   ssa.CallInstruction
}

// calls yields those that the handler makes.
func (h *handler) calls(yield func(ssa.CallInstruction) bool) {
	for _, part := range h.parts {
		for call := range calls(part) {
			if !yield(call) {
				return
			}
		}
	}
}

// isReceiver reports whether v is the receiver of a handler that is a method.
func (h *handler) isReceiver(v ssa.Value) bool {
	return h.fn.Signature.Recv() != nil && v == h.fn.Params[0]
}

// outside reports whether a value is older than the call of the handler: global, captured, or reached through the receiver.
func (h *handler) outside(v ssa.Value) bool {
	from := source(v)
	if _, ok := from.(*ssa.Global); ok {
		return true
	}
	return h.isReceiver(from) || from.Parent() != nil && !slices.Contains(h.parts, from.Parent())
}

// divide finds the parts: all literals that are called, or given to somebody who can call them, and are no handlers. Then it
// looks for values and contexts that hold the transaction.
func (h *handler) divide(handlers map[*ssa.Function]*handler) {
	h.parts = []*ssa.Function{h.fn}
	for i := 0; i < len(h.parts); i++ {
		for _, literal := range h.parts[i].AnonFuncs {
			if handlers[literal] == nil && used[ssa.CallInstruction](literal) {
				h.parts = append(h.parts, literal)
			}
		}
	}
	if h.tx != nil {
		h.findCarriers()
	}
}

// used reports whether a literal is an operand of such an instruction.
func used[I ssa.Instruction](literal *ssa.Function) bool {
	for _, ref := range *literal.Referrers() {
		users := []ssa.Instruction{ref}
		if closure, ok := ref.(*ssa.MakeClosure); ok {
			users = *closure.Referrers()
		}
		if slices.ContainsFunc(users, func(i ssa.Instruction) bool { _, ok := i.(I); return ok }) {
			return true
		}
	}
	return false
}
