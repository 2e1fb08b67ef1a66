package handlercheck

import (
	"cmp"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/passes/buildssa"
	"golang.org/x/tools/go/ssa"
)

// repositoryAnalyzer exports a fact for each function that uses a connection of its own. An analyzer with facts runs on every
// dependency, so this one is separate from Analyzer and builds SSA only for packages that can reach a database.
var repositoryAnalyzer = &analysis.Analyzer{
	Name:       "txidemrepositories",
	Doc:        "find functions that use a pool or connection from their receiver or a global variable",
	Run:        exportRepositories,
	Requires:   buildssa.Analyzer.Requires,
	FactTypes:  []analysis.Fact{new(usesConnection)},
	ResultType: reflect.TypeFor[connectionNames](),
}

type usesConnection struct{ Name string }

func (*usesConnection) AFact() {}

// connectionNames maps functions of other packages to the name of the connection that they use.
type connectionNames map[types.Object]string

func exportRepositories(pass *analysis.Pass) (any, error) {
	imported := connectionNames{}
	for _, f := range pass.AllObjectFacts() {
		if uses, ok := f.Fact.(*usesConnection); ok {
			imported[f.Object] = uses.Name
		}
	}
	if isDriver(pass.Pkg) || pass.Pkg.Path() == txidemPath || len(imported) == 0 && !importsDriver(pass.Pkg, map[*types.Package]bool{}) {
		return imported, nil
	}
	built, err := buildssa.Analyzer.Run(pass)
	if err != nil {
		return nil, err
	}
	funcs := built.(*buildssa.SSA).SrcFuncs
	repos := newRepositories(funcs, imported)
	for _, fn := range funcs {
		if object := fn.Object(); object != nil && object.Exported() {
			if name := repos.usedIn(fn, map[*ssa.Function]bool{}); name != "" {
				pass.ExportObjectFact(object, &usesConnection{Name: name})
			}
		}
	}
	return imported, nil
}

func isDriver(pkg *types.Package) bool {
	return pkg.Path() == "database/sql" || strings.HasPrefix(pkg.Path(), pgxPath)
}

func importsDriver(pkg *types.Package, seen map[*types.Package]bool) bool {
	seen[pkg] = true
	return slices.ContainsFunc(pkg.Imports(), func(p *types.Package) bool { return isDriver(p) || !seen[p] && importsDriver(p, seen) })
}

// repositories finds the connections that called functions use, in this package or another.
type repositories struct {
	imported    connectionNames
	conversions []*ssa.MakeInterface
}

func newRepositories(funcs []*ssa.Function, imported connectionNames) *repositories {
	r := &repositories{imported: imported}
	for instr := range instructions(funcs) {
		if conversion, ok := instr.(*ssa.MakeInterface); ok {
			r.conversions = append(r.conversions, conversion)
		}
	}
	return r
}

// usedBy returns the name of a connection that the function called by h uses, or "". It skips functions that can reach the
// transaction, which includes the methods of any value that h has created.
func (r *repositories) usedBy(h *handler, call ssa.CallInstruction, seen map[*ssa.Function]bool) string {
	if recv, _ := receiver(call); h.mayJoin(call) || recv != nil && !h.outside(recv) {
		return ""
	}
	fn := callee(call)
	if call.Common().IsInvoke() {
		fn = r.implementation(call.Common())
	}
	if fn == nil {
		return ""
	}
	return cmp.Or(r.imported[fn.Origin()], r.usedIn(h.fn.Prog.FuncValue(fn.Origin()), seen))
}

// usedIn returns the name of a connection that a function of this package uses, directly or through its calls, or "".
func (r *repositories) usedIn(fn *ssa.Function, seen map[*ssa.Function]bool) string {
	if fn == nil || fn.Blocks == nil || seen[fn] {
		return ""
	}
	seen[fn] = true
	h := newHelper(fn)
	for call := range h.calls {
		if name := cmp.Or(h.connection(call), r.usedBy(h, call, seen)); name != "" {
			return name
		}
	}
	return ""
}

// implementation resolves an interface method if this package converts exactly one type to that interface.
func (r *repositories) implementation(call *ssa.CallCommon) (only *types.Func) {
	for _, conversion := range r.conversions {
		if !types.Identical(conversion.Type(), call.Value.Type()) {
			continue
		}
		found, _, _ := types.LookupFieldOrMethod(conversion.X.Type(), true, call.Method.Pkg(), call.Method.Name())
		if only != nil && found != only {
			return nil
		}
		only, _ = found.(*types.Func)
	}
	return only
}
