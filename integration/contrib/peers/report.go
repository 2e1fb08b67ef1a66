package main

import (
	"runtime"
	"runtime/debug"

	"github.com/txidem/txidem-go/integration/bench/results"
)

func newReport() *results.Peers {
	r := &results.Peers{Go: runtime.Version(), Cores: runtime.NumCPU(), Modules: map[string]string{}}
	for _, p := range peers() {
		if p.module != "" {
			r.Modules[p.module] = version(p.module)
		}
	}
	return r
}

// version of a module in this build. One that comes from a folder has none.
func version(module string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	for _, m := range info.Deps {
		switch {
		case m.Path != module:
		case m.Replace != nil, m.Version == "(devel)":
			return "(local checkout)"
		default:
			return m.Version
		}
	}
	return "unknown"
}
