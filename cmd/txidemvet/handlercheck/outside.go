package handlercheck

import (
	"golang.org/x/tools/go/ssa"
)

// checkCalls hints at HTTP calls and mails.
func (h *handler) checkCalls(r *reporter) {
	for call := range h.calls {
		if what := outsideCall(call); what != "" {
			r.report(call.Pos(), "hint: %s inside the transaction is repeated on every retry and holds the connection; "+
				"write to an outbox table and send after the commit", what)
		}
	}
}

// outsideCall says what a call sends, "" if it is nothing that is known.
func outsideCall(call ssa.CallInstruction) string {
	fn := callee(call)
	if fn == nil || fn.Pkg() == nil {
		return ""
	}
	results := fn.Signature().Results()
	switch {
	case fn.Pkg().Path() == "net/smtp":
		return "an email"
	case results.Len() == 2 && isNamed(results.At(0).Type(), "net/http", "Response") && fn.Name() != "ReadResponse":
		return "an HTTP call"
	}
	return ""
}
