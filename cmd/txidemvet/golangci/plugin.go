// Package golangci registers [handlercheck.Analyzer] as a golangci-lint module plugin.
package golangci

import (
	"strconv"

	"github.com/golangci/plugin-module-register/register"
	"golang.org/x/tools/go/analysis"

	"github.com/txidem/txidem-go/cmd/txidemvet/handlercheck"
)

func init() { register.Plugin("txidemvet", newPlugin) }

// settings are those of the plugin in .golangci.yml.
type settings struct {
	Hints *bool `json:"hints"` // the flag of the same name
}

func newPlugin(conf any) (register.LinterPlugin, error) {
	s, err := register.DecodeSettings[settings](conf)
	if err == nil && s.Hints != nil {
		err = handlercheck.Analyzer.Flags.Set("hints", strconv.FormatBool(*s.Hints))
	}
	return plugin{}, err
}

type plugin struct{}

func (plugin) BuildAnalyzers() ([]*analysis.Analyzer, error) {
	return []*analysis.Analyzer{handlercheck.Analyzer}, nil
}

func (plugin) GetLoadMode() string { return register.LoadModeTypesInfo }
