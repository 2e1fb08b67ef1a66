package handlercheck

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/ssa"
)

const pgxPath = "github.com/jackc/pgx/v5"

// isNamed reports whether t is a type of that name, or a pointer to one.
func isNamed(t types.Type, path, name string) bool {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		t = p.Elem()
	}
	n, ok := types.Unalias(t).(*types.Named)
	return ok && n.Obj().Name() == name && n.Obj().Pkg() != nil && n.Obj().Pkg().Path() == path
}

func isTx(t types.Type) bool { return isNamed(t, pgxPath, "Tx") || isNamed(t, "database/sql", "Tx") }

func isContext(t types.Type) bool { return isNamed(t, "context", "Context") }

func isError(t types.Type) bool { return types.Identical(t, types.Universe.Lookup("error").Type()) }

// isConnection reports whether t is a pool or a connection, of whatever library: it can begin transactions and run statements,
// and is no transaction itself.
func isConnection(t types.Type) bool {
	return hasMethod(t, "Begin", "BeginTx") && hasMethod(t, "Exec", "ExecContext") && !hasMethod(t, "Commit")
}

// isExecutor reports whether t executes statements like pgx or database/sql and is not a transaction: a DBTX interface, or a
// prepared statement.
func isExecutor(t types.Type) bool {
	isResult := func(t types.Type) bool {
		return isNamed(t, pgxPath+"/pgconn", "CommandTag") || isNamed(t, "database/sql", "Result")
	}
	return !hasMethod(t, "Commit") && slices.ContainsFunc([]string{"Exec", "ExecContext"}, func(name string) bool {
		m, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
		exec, ok := m.(*types.Func)
		return ok && exec.Signature().Variadic() && hasType(exec.Signature().Results(), isResult)
	})
}

// packageOf returns the import path of fn, or "" if fn is nil or predeclared.
func packageOf(fn *types.Func) string {
	if fn == nil || fn.Pkg() == nil {
		return ""
	}
	return fn.Pkg().Path()
}

func isOwn(fn *types.Func) bool { return strings.HasPrefix(packageOf(fn), ownModules) }

func hasMethod(t types.Type, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		m, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
		_, ok := m.(*types.Func)
		return ok
	})
}

// callee returns the function or method that is called, nil if that is a value.
func callee(call ssa.CallInstruction) *types.Func {
	if c := call.Common(); c.IsInvoke() {
		return c.Method
	} else if fn := c.StaticCallee(); fn != nil {
		method, _ := fn.Object().(*types.Func)
		return method
	}
	return nil
}

// receiver returns that of a method call, and its arguments.
func receiver(call ssa.CallInstruction) (ssa.Value, []ssa.Value) {
	switch c := call.Common(); {
	case c.IsInvoke():
		return c.Value, c.Args
	case c.Signature().Recv() != nil:
		return c.Args[0], c.Args[1:]
	default:
		return nil, c.Args
	}
}
