package docs

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem"
)

func TestConfigurationListsEveryField(t *testing.T) {
	t.Parallel()
	defaults := map[string]string{}
	for _, row := range tableRows(t, section(t, "docs/configuration.md", "Fields")) {
		defaults[row["Field"]] = row["Default"]
	}
	require.ElementsMatch(t, fieldNames(reflect.TypeFor[txidem.Config](), ""), slices.Collect(maps.Keys(defaults)))
	require.Subset(t, defaults, map[string]string{
		"InFlightWait":      fmt.Sprint(txidem.DefaultInFlightWait.Seconds(), " s"),
		"IdleLimit":         fmt.Sprint(txidem.DefaultIdleLimit.Minutes(), " min"),
		"Retry.MaxAttempts": strconv.Itoa(txidem.DefaultMaxAttempts),
		"Retry.MaxTime":     fmt.Sprint(txidem.DefaultMaxTime.Seconds(), " s"),
	})
}

// fieldNames lists the exported fields of a struct, and expands those that are structs of the same package.
func fieldNames(typ reflect.Type, prefix string) []string {
	var names []string
	for _, field := range reflect.VisibleFields(typ) {
		switch {
		case !field.IsExported():
		case field.Type.Kind() == reflect.Struct && field.Type.PkgPath() == typ.PkgPath():
			names = append(names, fieldNames(field.Type, prefix+field.Name+".")...)
		default:
			names = append(names, prefix+field.Name)
		}
	}
	return names
}
