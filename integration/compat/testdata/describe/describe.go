package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// TestCLI adds this file to cmd/txidem/internal/cli with go build -overlay. It reads the command tree because --help omits
// deprecated commands and flags, and the types of some flags.
func init() {
	if len(os.Args) != 2 || os.Args[1] != "__describe" {
		return
	}
	root := newRoot()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	describeCommand(root.Name(), root)
	os.Exit(0)
}

func describeCommand(path string, c *cobra.Command) {
	fmt.Printf("%s\tcommand\n", path)
	c.InitDefaultHelpFlag() // also merges the inherited flags
	c.Flags().VisitAll(func(f *pflag.Flag) {
		_, required := f.Annotations[cobra.BashCompOneRequiredFlag]
		fmt.Printf("%s --%s\ttype=%s default=%q bare=%q required=%t\n",
			path, f.Name, f.Value.Type(), f.DefValue, f.NoOptDefVal, required)
		if f.Shorthand != "" {
			fmt.Printf("%s -%s\t--%s\n", path, f.Shorthand, f.Name)
		}
	})
	for _, sub := range c.Commands() {
		for _, name := range append([]string{sub.Name()}, sub.Aliases...) {
			describeCommand(path+" "+name, sub)
		}
	}
}
