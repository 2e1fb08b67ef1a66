package handlercheck

import (
	"go/constant"
	"go/token"
	"go/types"
	"iter"
	"slices"

	"golang.org/x/tools/go/ssa"
)

const txidemPath = ownModules + "txidem"

// checkOutcomes reports comparisons of txidem.Processed with an outcome that can only come from ClaimTx or ClaimSQL, unless
// the package also compares that outcome with txidem.Claimed. In SSA form each case of a switch is such a comparison.
func checkOutcomes(r *reporter, funcs []*ssa.Function) {
	flow := newOutcomeFlow(funcs)
	var handled []*ssa.Call
	for _, outcome := range comparisons(funcs, "Claimed") {
		handled = append(handled, flow.originOf(outcome).calls...)
	}
	unhandled := func(call *ssa.Call) bool { return !slices.Contains(handled, call) }
	for pos, outcome := range comparisons(funcs, "Processed") {
		if from := flow.originOf(outcome); from.claim != "" && !from.other && slices.ContainsFunc(from.calls, unhandled) {
			r.report(pos, "%s never returns txidem.Processed: a new message is txidem.Claimed, so work that depends on this "+
				"comparison is skipped; do the work unless the outcome is txidem.Duplicate", from.claim)
		}
	}
}

// comparisons yields the position and the other operand of each == and != with the named Outcome constant.
func comparisons(funcs []*ssa.Function, name string) iter.Seq2[token.Pos, ssa.Value] {
	return func(yield func(token.Pos, ssa.Value) bool) {
		for instr := range instructions(funcs) {
			op, ok := instr.(*ssa.BinOp)
			if !ok || op.Op != token.EQL && op.Op != token.NEQ {
				continue
			}
			if isOutcomeConst(op.X, name) && !yield(op.Pos(), op.Y) || isOutcomeConst(op.Y, name) && !yield(op.Pos(), op.X) {
				return
			}
		}
	}
}

func isOutcome(t types.Type) bool { return isNamed(t, txidemPath, "Outcome") }

// isOutcomeConst reports whether v has the value of the named constant of package txidem.
func isOutcomeConst(v ssa.Value, name string) bool {
	c, isConst := v.(*ssa.Const)
	t, named := types.Unalias(v.Type()).(*types.Named)
	if !isConst || !named || !isOutcome(t) {
		return false
	}
	want, declared := t.Obj().Pkg().Scope().Lookup(name).(*types.Const)
	return declared && constant.Compare(c.Value, token.EQL, want.Val())
}

// isClaim reports whether fn is Guard.ClaimTx or Guard.ClaimSQL, or an interface method of that name that takes txidem.Options.
func isClaim(fn *types.Func) bool {
	if fn == nil || fn.Name() != "ClaimTx" && fn.Name() != "ClaimSQL" || fn.Signature().Recv() == nil {
		return false
	}
	s := fn.Signature()
	return isNamed(s.Recv().Type(), txidemPath, "Guard") || types.IsInterface(s.Recv().Type()) && takesOptions(s)
}

func takesOptions(s *types.Signature) bool {
	return s.Variadic() && isNamed(s.Params().At(s.Params().Len()-1).Type().(*types.Slice).Elem(), txidemPath, "Option")
}
