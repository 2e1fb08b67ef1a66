package handlercheck

import (
	"go/types"
	"maps"
	"slices"

	"golang.org/x/tools/go/ssa"
)

// findCarriers finds the values that may hold the handler's transaction, such as a repository or a context built from it.
func (h *handler) findCarriers() {
	h.carriers = map[ssa.Value]bool{h.tx: true}
	if h.caller != nil {
		maps.Copy(h.carriers, h.caller.carriers)
		h.inContext = h.caller.inContext
		if recv, _ := receiver(h.call); recv != nil && h.carries(recv) {
			h.carriers[h.fn.Params[0]] = true
		}
	}
	for known := 0; known < len(h.carriers); {
		known = len(h.carriers)
		for instr := range instructions(h.parts) {
			h.spread(instr)
		}
	}
}

// spread records where an instruction puts the transaction.
func (h *handler) spread(instr ssa.Instruction) {
	switch instr := instr.(type) {
	case *ssa.Store:
		if h.carries(instr.Val) {
			h.carriers[source(instr.Addr)] = true
		}
	case *ssa.Call:
		if h.receivesCarrier(instr) {
			h.spreadByCall(instr)
		}
	case *ssa.Extract, *ssa.Phi, *ssa.Slice, *ssa.TypeAssert:
		if slices.ContainsFunc(instr.Operands(nil), func(v *ssa.Value) bool { return *v != nil && h.carries(*v) }) {
			h.carriers[instr.(ssa.Value)] = true
		}
	}
}

func (h *handler) spreadByCall(call *ssa.Call) {
	signature := call.Call.Signature()
	recv, _ := receiver(call)
	switch {
	case hasType(signature.Results(), isContext), hasType(signature.Params(), isContextCallback):
		h.inContext = true
	case recv != nil && signature.Results().Len() == 0 && !takesContext(call): // a setter
		h.carriers[source(recv)] = true
	case !takesContext(call), hasType(signature.Results(), hasContextMethod): // a constructor, unlike a query
		h.carriers[call] = true
	}
}

// carries reports whether v may hold the transaction. Any other transaction may be a savepoint in it.
func (h *handler) carries(v ssa.Value) bool {
	return h.carriers[source(v)] && !isError(v.Type()) || isTx(source(v).Type()) && !isNil(source(v))
}

func (h *handler) receivesCarrier(call ssa.CallInstruction) bool {
	return h.carries(call.Common().Value) || slices.ContainsFunc(call.Common().Args, h.carries)
}

// mayJoin reports whether the called function can reach the transaction.
func (h *handler) mayJoin(call ssa.CallInstruction) bool {
	return h.isGiven(call) || h.receivesCarrier(call)
}

func isContextCallback(t types.Type) bool {
	s, ok := t.Underlying().(*types.Signature)
	return ok && hasType(s.Params(), isContext)
}

func hasContextMethod(t types.Type) bool {
	for method := range types.NewMethodSet(t).Methods() {
		if isContextCallback(method.Type()) {
			return true
		}
	}
	return false
}

func hasType(tuple *types.Tuple, match func(types.Type) bool) bool {
	for v := range tuple.Variables() {
		if match(v.Type()) {
			return true
		}
	}
	return false
}
