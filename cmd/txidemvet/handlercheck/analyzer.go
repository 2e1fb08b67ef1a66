// Package handlercheck finds mistakes in the handlers that a program gives to txidem: work beside the transaction, which a
// redelivery doubles, and errors of it that nobody looks at. It also finds code that ignores the result of a claim, or
// expects txidem.Processed from ClaimTx or ClaimSQL.
package handlercheck

import (
	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/passes/buildssa"
	"golang.org/x/tools/go/ssa"
)

const doc = `report mistakes in handlers that are given to txidem

What a handler writes through its transaction happens exactly once. This check reports handlers that work beside it, leave it
unused, use it in a goroutine, or return nil although it has failed; and hints at HTTP calls and mails inside of it.

In any function, it reports ignoring the result of ClaimTx, ClaimSQL, Claim or Lease, and comparing the outcome of ClaimTx or
ClaimSQL with txidem.Processed, which they never return.

A comment "//txidem:ignore reason", on the line or the one above, silences a report.`

// Analyzer reports the mistakes. It looks at the functions that are given to a function or method of txidem's modules, where
// they are literals, functions or methods of the same package, and at the workers that contrib/river is given. The
// results of claims are checked in every function.
var Analyzer = &analysis.Analyzer{
	Name:     "txidemvet",
	Doc:      doc,
	URL:      "https://github.com/txidem/txidem-go/tree/main/cmd/txidemvet",
	Run:      run,
	Requires: []*analysis.Analyzer{buildssa.Analyzer, repositoryAnalyzer},
}

var hints bool

func init() {
	Analyzer.Flags.BoolVar(&hints, "hints", true, "report HTTP calls and mails inside the transaction, too")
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
