package cli

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
)

// durationFlag is pflag's duration with the units of parse.Duration.
type durationFlag time.Duration

func addDuration(flags *pflag.FlagSet, d *time.Duration, name string, value time.Duration, help string) {
	*d = value
	flags.Var((*durationFlag)(d), name, help)
}

func (d *durationFlag) Set(text string) error {
	value, err := parse.Duration(text)
	*d = durationFlag(value)
	return err
}

func (d *durationFlag) Type() string   { return "duration" }
func (d *durationFlag) String() string { return time.Duration(*d).String() }

// singleFlag is a string flag that selects records. It rejects a second value, where pflag would drop the first.
type singleFlag string

func (s *singleFlag) Set(text string) error {
	if *s != "" && string(*s) != text {
		return fmt.Errorf("it conflicts with %q: run the command once for each", string(*s))
	}
	*s = singleFlag(text)
	return nil
}

func (s *singleFlag) Type() string   { return "string" }
func (s *singleFlag) String() string { return string(*s) }

// timeFlag reads the value of a flag.
func timeFlag(name, text string) (time.Time, error) {
	t, err := parse.Time(text)
	if err != nil {
		return t, usage("--%s: %w", name, err)
	}
	return t, nil
}
