package handlercheck

import (
	"cmp"
	"go/types"

	"golang.org/x/tools/go/ssa"
)

// outcomeFlow indexes how outcomes move through the variables and functions of one package.
type outcomeFlow struct {
	funcs    []*ssa.Function
	assigned map[variable][]ssa.Value
	escaped  map[variable]bool // its address is passed on, so it can be assigned anywhere
}

// variable is a local variable that SSA keeps in memory, such as a captured one, or an unexported field in all values of its
// struct. The zero value stands for any other memory.
type variable struct {
	local *ssa.Alloc
	field *types.Var
}

func variableAt(address ssa.Value) variable {
	switch v := address.(type) {
	case *ssa.Alloc:
		return variable{local: v}
	case *ssa.FreeVar:
		return variableAt(captured(v))
	case *ssa.FieldAddr:
		return fieldVariable(v.X.Type(), v.Field)
	}
	return variable{}
}

func fieldVariable(t types.Type, i int) variable {
	if field := fieldOf(t, i); !field.Exported() {
		return variable{field: field.Origin()}
	}
	return variable{}
}

func newOutcomeFlow(funcs []*ssa.Function) *outcomeFlow {
	f := &outcomeFlow{funcs: funcs, assigned: map[variable][]ssa.Value{}, escaped: map[variable]bool{{}: true}}
	for instr := range instructions(funcs) {
		for _, operand := range instr.Operands(nil) {
			if *operand != nil && isOutcome((*operand).Type()) {
				f.addUse(instr, *operand)
			}
		}
	}
	return f
}

// addUse records what an instruction does with an operand that may be the address of a variable.
func (f *outcomeFlow) addUse(instr ssa.Instruction, operand ssa.Value) {
	v := variableAt(operand)
	switch instr := instr.(type) {
	case *ssa.UnOp, *ssa.MakeClosure:
		return
	case *ssa.Store:
		if instr.Addr == operand {
			f.assigned[v] = append(f.assigned[v], instr.Val)
			return
		}
	}
	f.escaped[v] = true
}

// assignedTo returns every value that v is set to, or nil if they are unknown.
func (f *outcomeFlow) assignedTo(v variable) []ssa.Value {
	if f.escaped[v] {
		return nil
	}
	return f.assigned[v]
}

// returnedBy returns the values that the package's functions return as result i of a call.
func (f *outcomeFlow) returnedBy(call *ssa.Call, i int) (results []ssa.Value) {
	for instr := range instructions(f.targets(call.Common())) {
		if ret, ok := instr.(*ssa.Return); ok {
			results = append(results, ret.Results[i])
		}
	}
	return results
}

// targets returns the function that is called, or the package's implementations of an interface method.
func (f *outcomeFlow) targets(call *ssa.CallCommon) (funcs []*ssa.Function) {
	if fn := call.StaticCallee(); fn != nil {
		return []*ssa.Function{cmp.Or(fn.Origin(), fn)}
	}
	for _, fn := range f.funcs {
		if call.IsInvoke() && implements(fn, call) {
			funcs = append(funcs, fn)
		}
	}
	return funcs
}

func implements(fn *ssa.Function, call *ssa.CallCommon) bool {
	recv, methods := fn.Signature.Recv(), call.Value.Type().Underlying().(*types.Interface)
	return recv != nil && fn.Name() == call.Method.Name() &&
		(types.Implements(recv.Type(), methods) || types.Implements(types.NewPointer(recv.Type()), methods))
}
