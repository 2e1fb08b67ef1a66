package sqlgen

import (
	"embed"
	"strings"
	"sync"
	"text/template"
)

//go:embed sql/*.sql.tmpl
var files embed.FS

// templates parses the files on first use, so that importing the package does not pay for it.
var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"interval":        interval,
		"literal":         literal,
		"micros":          micros,
		"forever":         func() string { return forever },
		"futureTolerance": func() string { return interval(FutureTolerance) },
		"minHorizonAge":   func() string { return interval(MinHorizonAge) },
		"notClaimedText":  func() string { return NotClaimedText },
		"sweptText":       func() string { return SweptText },
	}).ParseFS(files, "sql/*.sql.tmpl"))
})

// render executes a statement's template. Table names are data and are never parsed, so only a bug in a template can make it panic.
func (t Table) render(name string, o options) string {
	var sql strings.Builder
	if err := templates().ExecuteTemplate(&sql, t.variant(name), t.view(o)); err != nil {
		panic(err)
	}
	return sql.String()
}

// variant returns the name of the most specific template that exists for a statement on this table.
func (t Table) variant(name string) string {
	for _, v := range []struct {
		prefix  string
		applies bool
	}{
		{"citus/", t.Layout.Sharded},
		{"php/", t.Former != "" && t.FormerIDLimit > 0},
		{"former/", t.Former != ""},
	} {
		if v.applies && templates().Lookup(v.prefix+name) != nil {
			return v.prefix + name
		}
	}
	return name
}
