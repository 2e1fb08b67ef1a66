package handlercheck

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/ssa"
)

// checkConnections reports pools and connections from outside that a handler works with, and whether there are any.
func (h *handler) checkConnections(r *reporter, repos *repositories) (found bool) {
	for call := range h.calls {
		if name := h.connection(call); name != "" {
			found = true
			r.report(call.Pos(), "the handler uses %s outside its transaction: "+beside, name)
		} else if name := repos.usedBy(h, call, map[*ssa.Function]bool{}); name != "" {
			found = true
			r.report(call.Pos(), "the handler calls %s, which uses %s outside its transaction: "+beside, callee(call).Name(), name)
		}
	}
	return found
}

const beside = "those writes survive a rollback and are repeated on redelivery; use the handler's transaction"

// connection returns the name of a connection that a call sends statements to, or hands on to somebody who can.
func (h *handler) connection(call ssa.CallInstruction) string {
	recv, args := receiver(call)
	if recv != nil {
		fn, t, outside := callee(call).Name(), recv.Type(), h.outside(recv)
		switch {
		case h.isOutsideConnection(recv) && sendsStatements(fn),
			outside && takesContext(call) && joins(t, "WithTx"),   // as the Queries of sqlc have it
			(outside || h.fromContext(recv)) && joins(t, fn+"Tx"): // as River's Insert has InsertTx
			return nameOf(recv)
		}
	}
	if h.mayJoin(call) || h.isGivenLater(call) { // who gets both knows what for
		return ""
	}
	for i, arg := range args {
		if params := call.Common().Signature().Params(); i < params.Len() && h.isOutsideConnection(concrete(arg)) &&
			hasMethod(params.At(i).Type(), "Exec", "ExecContext", "Begin", "BeginTx", "Acquire") {
			return nameOf(arg)
		}
	}
	return ""
}

// isOutsideConnection reports whether statements sent to v bypass the transaction. An executor that is older than the
// transaction can only use it if the handler stores it there or in a context.
func (h *handler) isOutsideConnection(v ssa.Value) bool {
	return h.outside(v) && (isConnection(v.Type()) || isExecutor(v.Type()) && !h.inContext && !h.carries(v))
}

// isGivenLater reports whether a call only makes something whose methods are all given the transaction, as in
// newStore(pool).WithTx(tx).
func (h *handler) isGivenLater(call ssa.CallInstruction) bool {
	made, ok := call.(*ssa.Call)
	if !ok || takesContext(call) || len(*made.Referrers()) == 0 {
		return false
	}
	return !slices.ContainsFunc(*made.Referrers(), func(user ssa.Instruction) bool {
		method, ok := user.(ssa.CallInstruction)
		if !ok {
			return true
		}
		recv, _ := receiver(method)
		return recv != made || !h.isGiven(method)
	})
}

// fromContext reports whether a value was found in a context without the transaction, as River's client is in a worker.
func (h *handler) fromContext(v ssa.Value) bool {
	found, ok := source(v).(*ssa.Call)
	return ok && !h.inContext && takesContext(found) && len(found.Call.Args) == 1
}

// joins reports whether a method of that name takes a transaction.
func joins(t types.Type, method string) bool {
	m, _, _ := types.LookupFieldOrMethod(t, true, nil, method)
	return m != nil && txParam(m.Type()) >= 0
}

// newHelper makes a handler without a transaction of a function that a handler calls.
func newHelper(fn *ssa.Function) *handler {
	h := &handler{fn: fn}
	h.divide(nil)
	return h
}

func sendsStatements(method string) bool {
	return slices.ContainsFunc([]string{"Exec", "Query", "Begin", "SendBatch", "CopyFrom", "Prepare", "Acquire", "Conn"},
		func(prefix string) bool { return strings.HasPrefix(method, prefix) })
}
