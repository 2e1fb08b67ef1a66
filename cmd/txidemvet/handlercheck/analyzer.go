// Package handlercheck defines an analyzer for mistakes that duplicate or lose a txidem handler's effects, such as writing
// outside the transaction, ignoring a statement's error, or misreading the result of a claim.
package handlercheck

import (
	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/passes/buildssa"
	"golang.org/x/tools/go/ssa"
)

const doc = `report mistakes in txidem handlers

Only writes through the handler's transaction happen exactly once. The analyzer reports handlers that use another connection,
leave the transaction unused, share it with goroutines, ignore its errors, or call Commit or Rollback. It also prints hints
for HTTP calls and emails inside the transaction.

In any function, it reports ignoring the result of ClaimTx, ClaimSQL, Claim or Lease, and comparing the outcome of ClaimTx or
ClaimSQL with txidem.Processed, which they never return.

To suppress a report, put "//txidem:ignore reason" on its line or the line above.`

// Analyzer checks the function literals, functions and methods that a package declares and passes to txidem's modules as
// handlers, including workers for contrib/river. It checks the results of claims in every function.
var Analyzer = &analysis.Analyzer{
	Name:     "txidemvet",
	Doc:      doc,
	URL:      "https://github.com/txidem/txidem-go/tree/main/cmd/txidemvet",
	Run:      run,
	Requires: []*analysis.Analyzer{buildssa.Analyzer, repositoryAnalyzer},
}

var hints bool

func init() {
	Analyzer.Flags.BoolVar(&hints, "hints", true, "also report HTTP calls and emails inside the transaction")
}

func run(pass *analysis.Pass) (any, error) {
	r := newReporter(pass)
	built := pass.ResultOf[buildssa.Analyzer].(*buildssa.SSA)
	funcs := append(withLiterals(built.Pkg.Func("init")), built.SrcFuncs...) // SrcFuncs omits variable initializers
	checkOutcomes(r, funcs)
	checkIgnored(r, funcs)
	repos := newRepositories(funcs, pass.ResultOf[repositoryAnalyzer].(connectionNames))
	for _, h := range findHandlers(built.SrcFuncs) {
		if !h.checkConnections(r, repos) {
			h.checkUnused(r)
		}
		h.checkGoroutines(r)
		h.checkErrors(r)
		h.checkControl(r)
		if hints {
			h.checkCalls(r)
		}
	}
	return nil, nil
}

// withLiterals returns fn and the function literals in it, at any depth.
func withLiterals(fn *ssa.Function) []*ssa.Function {
	funcs := []*ssa.Function{fn}
	for _, literal := range fn.AnonFuncs {
		funcs = append(funcs, withLiterals(literal)...)
	}
	return funcs
}
