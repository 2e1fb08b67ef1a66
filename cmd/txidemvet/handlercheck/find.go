package handlercheck

import (
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"
)

const ownModules = "github.com/txidem/txidem-go/"

// finder finds the handlers of a package.
type finder struct {
	funcs []*ssa.Function // of the package
	found map[*ssa.Function]*handler
	order []*handler
	given map[*ssa.Parameter]bool // functions that the package's own wrappers are given
}

// findHandlers begins with whatever takes a transaction and is an argument of a call of txidem, and follows the transaction.
func findHandlers(funcs []*ssa.Function) []*handler {
	f := &finder{funcs: funcs, found: map[*ssa.Function]*handler{}, given: map[*ssa.Parameter]bool{}}
	for _, caller := range funcs {
		for call := range calls(caller) {
			if !isOwn(callee(call)) {
				continue
			}
			for _, arg := range call.Common().Args {
				if i := txParam(arg.Type()); i >= 0 {
					f.add(arg, i)
				}
				f.addMethods(arg)
			}
		}
	}
	for _, h := range f.order {
		h.divide(f.found)
	}
	return f.order
}

// txParam returns which parameter of a function type is a transaction or a batch, -1 if it has none.
func txParam(t types.Type) int {
	if s, ok := t.Underlying().(*types.Signature); ok {
		for i := range s.Params().Len() {
			if p := s.Params().At(i).Type(); isTx(p) || isNamed(p, pgxPath, "Batch") {
				return i
			}
		}
	}
	return -1
}

// add takes in a function that is called with a transaction as argument i, as far as the package shows which one it is.
func (f *finder) add(v ssa.Value, i int) {
	switch v := source(v).(type) {
	case *ssa.MakeClosure:
		f.add(v.Fn, i)
	case *ssa.Function:
		f.addFunc(v, i)
	case *ssa.Call: // of a function that makes handlers
		if maker := v.Common().StaticCallee(); maker != nil {
			for _, literal := range maker.AnonFuncs {
				if used[*ssa.Return](literal) {
					f.addFunc(literal, i)
				}
			}
		}
	case *ssa.Parameter: // of a wrapper
		if !f.given[v] {
			f.given[v] = true
			for _, arg := range arguments(f.funcs, v) {
				f.add(arg, i)
			}
		}
	}
}

// addMethods takes in the methods of a value that takes transactions by an interface, as the workers of contrib/river do.
func (f *finder) addMethods(v ssa.Value) {
	given, ok := v.(*ssa.MakeInterface)
	if !ok {
		return
	}
	methods := given.Type().Underlying().(*types.Interface)
	for method := range methods.Methods() {
		if i := txParam(method.Type()); i >= 0 {
			f.addFunc(given.Parent().Prog.LookupMethod(given.X.Type(), method.Pkg(), method.Name()), i)
		}
	}
}

func (f *finder) addFunc(fn *ssa.Function, i int) {
	if method, ok := fn.Object().(*types.Func); ok && fn.Synthetic != "" { // s.handle, or an instance of something generic
		fn = fn.Prog.FuncValue(method)
	}
	if fn == nil || fn.Blocks == nil || f.found[fn] != nil {
		return
	}
	if fn.Signature.Recv() != nil {
		i++
	}
	h := &handler{fn: fn, tx: fn.Params[i]}
	f.found[fn] = h
	f.order = append(f.order, h)
	f.follow(h, fn)
}

// addCalled adds the functions that receive h's transaction as argument i of a call.
func (f *finder) addCalled(h *handler, call ssa.CallInstruction, i int) {
	known := len(f.order)
	f.add(call.Common().Value, i)
	for _, added := range f.order[known:] {
		if added.caller == nil {
			added.caller, added.call = h, call
		}
	}
}

// follow takes in the functions that a handler, or a literal in it, gives the transaction on to.
func (f *finder) follow(h *handler, part *ssa.Function) {
	for call := range calls(part) {
		if c := call.Common(); !c.IsInvoke() {
			args := c.Args[len(c.Args)-c.Signature().Params().Len():]
			if i := slices.IndexFunc(args, func(v ssa.Value) bool { return source(v) == h.tx }); i >= 0 {
				f.addCalled(h, call, i)
			}
		}
	}
	for _, literal := range part.AnonFuncs {
		f.follow(h, literal)
	}
}
