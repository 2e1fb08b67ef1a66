package handlercheck

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/ssa"
)

// checkIgnored reports claims whose result is discarded or only logged, so that the caller cannot skip a duplicate. Test files
// are exempt: they claim to set up a record or to provoke an error.
func checkIgnored(r *reporter, funcs []*ssa.Function) {
	reported := map[ssa.CallInstruction]bool{}
	for claim := range calls(funcs...) {
		fn := callee(claim)
		for _, call := range ignoring(funcs, claim, verdictResults(fn), map[ssa.CallInstruction]bool{}) {
			if !reported[call] && !strings.HasSuffix(r.pass.Fset.Position(call.Pos()).Filename, "_test.go") {
				reported[call] = true
				r.report(call.Pos(), "the result of %s is ignored: a duplicate is not an error, so its work runs again; "+
					"check the result and skip the work for a duplicate", fn.Name())
			}
		}
	}
}

// verdictResults returns the indexes of the results that tell a new message from a duplicate, or nil if fn is not a claim.
func verdictResults(fn *types.Func) []int {
	switch {
	case isClaim(fn), isOwn(fn) && fn.Name() == "Claim":
		return []int{0}
	case isOwn(fn) && fn.Name() == "Lease":
		return []int{0, 1} // a duplicate has a nil lease
	}
	return nil
}

// ignoring returns call if it ignores all the given results. If it only returns them, its callers are checked instead.
func ignoring(funcs []*ssa.Function, call ssa.CallInstruction, results []int, seen map[ssa.CallInstruction]bool) []ssa.CallInstruction {
	if len(results) == 0 || seen[call] {
		return nil
	}
	seen[call] = true
	u := usage{seen: map[ssa.Value]bool{}}
	u.followResults(call.Value(), results)
	if u.checked {
		return nil
	}
	if len(u.returned) == 0 {
		return []ssa.CallInstruction{call}
	}
	var found []ssa.CallInstruction
	for _, caller := range callsOf(funcs, call.Parent()) {
		found = append(found, ignoring(funcs, caller, u.returned, seen)...)
	}
	return found
}

// usage is what one function does with the result of a claim.
type usage struct {
	checked  bool  // it is tested, or goes where it cannot be followed
	returned []int // the function's results that return it
	seen     map[ssa.Value]bool
}

func (u *usage) followResults(call *ssa.Call, results []int) {
	if call == nil { // a go or defer statement
		return
	}
	if call.Call.Signature().Results().Len() == 1 {
		u.follow(call)
	}
	for _, ref := range *call.Referrers() {
		if result, ok := ref.(*ssa.Extract); ok && slices.Contains(results, result.Index) {
			u.follow(result)
		}
	}
}

func (u *usage) follow(v ssa.Value) {
	if u.seen[v] {
		return
	}
	u.seen[v] = true
	for _, ref := range *v.Referrers() {
		switch ref := ref.(type) {
		case *ssa.Phi, *ssa.MakeInterface, *ssa.UnOp, *ssa.Slice:
			u.follow(ref.(ssa.Value))
		case *ssa.IndexAddr:
			u.checked = u.checked || ref.Index == v
			u.follow(ref)
		case *ssa.Return:
			u.returned = append(u.returned, slices.Index(ref.Results, v))
		case *ssa.Store:
			if ref.Val == v {
				u.followStore(ref.Addr)
			}
		case ssa.CallInstruction:
			u.followCall(ref)
		default:
			u.checked = true
		}
	}
}

// followStore follows a local variable, or the array behind variadic arguments.
func (u *usage) followStore(address ssa.Value) {
	if element, ok := address.(*ssa.IndexAddr); ok {
		address = element.X
	}
	if local, ok := address.(*ssa.Alloc); ok {
		u.follow(local)
	} else {
		u.checked = true
	}
}

func (u *usage) followCall(call ssa.CallInstruction) {
	fn := callee(call)
	recv, _ := receiver(call)
	switch {
	case isOwn(fn) && fn.Name() == "String":
		u.followResults(call.Value(), nil)
	case isLogging(fn), recv != nil && isNamed(recv.Type(), txidemPath, "Lease"):
	default:
		u.checked = true
	}
}

func isLogging(fn *types.Func) bool {
	return packageOf(fn) == "log" || packageOf(fn) == "log/slog" || packageOf(fn) == "fmt" && strings.HasPrefix(fn.Name(), "Print")
}
