package handlercheck

import (
	"go/token"
	"go/types"
	"iter"
	"slices"

	"golang.org/x/tools/go/ssa"
)

// source follows a value back to where it comes from: a parameter, a global variable, a call. A field comes from its struct,
// and an element from its map.
func source(v ssa.Value) ssa.Value {
	seen := map[ssa.Value]bool{} // node = node.next comes from itself
	for from := v; from != nil && !seen[from]; from = step(v) {
		v = from
		seen[v] = true
	}
	return v
}

func step(v ssa.Value) ssa.Value {
	switch v := v.(type) {
	case *ssa.UnOp:
		if v.Op == token.MUL {
			return v.X
		}
	case *ssa.FieldAddr:
		return v.X
	case *ssa.Field:
		return v.X
	case *ssa.Lookup:
		return v.X
	case *ssa.ChangeType:
		return v.X
	case *ssa.ChangeInterface:
		return v.X
	case *ssa.MakeInterface:
		return v.X
	case *ssa.Alloc:
		return stored(v)
	case *ssa.FreeVar:
		return captured(v)
	}
	return nil
}

// stored returns what a variable is set to, when that happens once.
func stored(variable *ssa.Alloc) ssa.Value {
	var value ssa.Value
	for _, ref := range *variable.Referrers() {
		if store, ok := ref.(*ssa.Store); ok && store.Addr == variable {
			if value != nil {
				return nil
			}
			value = store.Val
		}
	}
	return value
}

// captured returns what a literal has captured.
func captured(free *ssa.FreeVar) ssa.Value {
	literal := free.Parent()
	for _, ref := range *literal.Referrers() {
		if closure, ok := ref.(*ssa.MakeClosure); ok {
			for i, v := range literal.FreeVars {
				if v == free {
					return closure.Bindings[i]
				}
			}
		}
	}
	return nil
}

// arguments returns what the callers among funcs pass for a parameter.
func arguments(funcs []*ssa.Function, p *ssa.Parameter) (args []ssa.Value) {
	at := slices.Index(p.Parent().Params, p)
	for _, call := range callsOf(funcs, p.Parent()) {
		args = append(args, call.Common().Args[at])
	}
	return args
}

// callsOf returns the static calls of target in funcs.
func callsOf(funcs []*ssa.Function, target *ssa.Function) (found []ssa.CallInstruction) {
	for call := range calls(funcs...) {
		if fn := call.Common().StaticCallee(); fn != nil && (fn == target || fn.Origin() == target) {
			found = append(found, call)
		}
	}
	return found
}

func instructions(funcs []*ssa.Function) iter.Seq[ssa.Instruction] {
	return func(yield func(ssa.Instruction) bool) {
		for _, fn := range funcs {
			for _, b := range fn.Blocks {
				for _, instr := range b.Instrs {
					if !yield(instr) {
						return
					}
				}
			}
		}
	}
}

// calls yields the calls that the functions make themselves, including defer and go statements.
func calls(funcs ...*ssa.Function) iter.Seq[ssa.CallInstruction] {
	return func(yield func(ssa.CallInstruction) bool) {
		for instr := range instructions(funcs) {
			if call, ok := instr.(ssa.CallInstruction); ok && !yield(call) {
				return
			}
		}
	}
}

// concrete returns what an interface was made of.
func concrete(v ssa.Value) ssa.Value {
	if made, ok := v.(*ssa.MakeInterface); ok {
		return made.X
	}
	return v
}

// nameOf returns how a variable or field is called in the program.
func nameOf(v ssa.Value) string {
	switch v := v.(type) {
	case *ssa.FieldAddr:
		return nameOf(v.X) + "." + fieldOf(v.X.Type(), v.Field).Name()
	case *ssa.Field:
		return nameOf(v.X) + "." + fieldOf(v.X.Type(), v.Field).Name()
	case *ssa.Alloc:
		return v.Comment
	case *ssa.Global, *ssa.FreeVar, *ssa.Parameter:
		return v.Name()
	}
	if from := step(v); from != nil {
		return nameOf(from)
	}
	return "a connection"
}

func fieldOf(t types.Type, i int) *types.Var {
	if p, ok := t.Underlying().(*types.Pointer); ok {
		t = p.Elem()
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		return s.Field(i)
	}
	return types.NewField(token.NoPos, nil, "_", nil, false) // a composite literal of a type parameter
}
