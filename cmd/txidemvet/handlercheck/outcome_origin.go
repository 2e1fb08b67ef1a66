package handlercheck

import (
	"go/token"

	"golang.org/x/tools/go/ssa"
)

// origin describes where an outcome can come from.
type origin struct {
	claim string // "ClaimTx" or "ClaimSQL", if it can come from one of them
	other bool   // it can also come from a source that may be Processed

	// calls return the outcome. Calls inside these are left out, so that each caller of a helper is judged separately.
	calls []*ssa.Call
}

// originSearch follows one outcome backwards.
type originSearch struct {
	origin
	flow  *outcomeFlow
	seen  map[ssa.Value]bool
	depth int // the number of called functions that the search is inside
}

func (f *outcomeFlow) originOf(outcome ssa.Value) origin {
	s := originSearch{flow: f, seen: map[ssa.Value]bool{}}
	s.follow(outcome)
	return s.origin
}

func (s *originSearch) follow(v ssa.Value) {
	if s.seen[v] {
		return
	}
	s.seen[v] = true
	switch v := v.(type) {
	case *ssa.Const:
		s.other = s.other || isOutcomeConst(v, "Processed")
	case *ssa.Phi:
		s.followAll(v.Edges)
	case *ssa.Parameter:
		s.followAll(arguments(s.flow.funcs, v))
	case *ssa.UnOp:
		s.other = s.other || v.Op != token.MUL
		s.followAll(s.flow.assignedTo(variableAt(v.X)))
	case *ssa.Field:
		s.followAll(s.flow.assignedTo(fieldVariable(v.X.Type(), v.Field)))
	case *ssa.Extract:
		s.followResult(v.Tuple, v.Index)
	default:
		s.followResult(v, 0)
	}
}

// followAll follows each possible source of a value. No sources means that they are unknown.
func (s *originSearch) followAll(sources []ssa.Value) {
	s.other = s.other || len(sources) == 0
	for _, v := range sources {
		s.follow(v)
	}
}

// followResult follows result i of v, if v is a call.
func (s *originSearch) followResult(v ssa.Value, i int) {
	call, ok := v.(*ssa.Call)
	if !ok {
		s.other = true
		return
	}
	if s.depth == 0 {
		s.calls = append(s.calls, call)
	}
	if fn := callee(call); isClaim(fn) {
		s.claim = fn.Name()
		return
	}
	s.depth++
	s.followAll(s.flow.returnedBy(call, i))
	s.depth--
}
