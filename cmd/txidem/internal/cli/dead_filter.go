package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// letterFlags holds the filters that all subcommands of txidem dead share.
type letterFlags struct {
	consumer      string
	filter        deadletter.Filter // without Since and Before, which need the server's clock
	since, before timeOrAge
	all           bool
}

var causes = []string{
	string(txidem.CauseUndecodable), string(txidem.CausePermanent), string(txidem.CauseExhausted), string(deadletter.CauseCommitted),
}

func (f *letterFlags) addFlags(c *cobra.Command, limitHelp, allHelp string) {
	flags := c.Flags()
	flags.Var((*singleFlag)(&f.consumer), "consumer", "only letters of the consumer with this `name`")
	flags.Var((*singleFlag)(&f.filter.Source), "source", "only letters from this `source`, such as a queue or topic")
	flags.Func("id", "only letters with this message `id` (repeatable)", func(id string) error {
		f.filter.MessageIDs = append(f.filter.MessageIDs, id)
		return nil
	})
	flags.Var((*singleFlag)(&f.filter.Error), "error", "only letters whose error contains this `text` or pattern")
	flags.Var((*singleFlag)(&f.filter.Cause), "cause", "only letters with this `cause`")
	flags.Var(&f.since, "since", "only letters that failed at or after this `time` or age")
	flags.Var(&f.before, "before", "only letters that failed before this `time` or age")
	flags.Int64Var(&f.filter.After, "after", 0, "only letters after the one with this `number`, for paging")
	flags.IntVar(&f.filter.Limit, "limit", 0, limitHelp)
	flags.BoolVar(&f.all, "all", false, allHelp)
	complete(c, "cause", causes...)
	for _, name := range []string{"consumer", "source", "id", "error", "cause"} {
		flag := flags.Lookup(name)
		flag.Value = filterValue{flag.Value}
	}
}

// parse validates the flags and adds the letter numbers.
func (f *letterFlags) parse(c *cobra.Command, args []string) error {
	for _, arg := range args {
		number, err := strconv.ParseInt(arg, 10, 64)
		if err != nil || number < 1 {
			return usage("%q is not a letter number from txidem dead list: to select a message id, use --id", arg)
		}
		f.filter.IDs = append(f.filter.IDs, number)
	}
	if c.Flags().Changed("limit") && f.filter.Limit < 1 {
		return usage("--limit must be at least 1, not %d", f.filter.Limit)
	}
	if f.filter.After < 0 {
		return usage("--after must be a letter number, not %d", f.filter.After)
	}
	if cause := string(f.filter.Cause); cause != "" && !slices.Contains(causes, cause) { // Store.Put accepts any
		notef(c, "warning: --cause %q is not one of %s", cause, strings.Join(causes, ", "))
	}
	return nil
}

// at returns the filter, with ages counted back from now. It omits the letters' content.
func (f *letterFlags) at(now time.Time) (deadletter.Filter, error) {
	filter := f.filter
	filter.Since, filter.Before, filter.OmitContent = f.since.at(now), f.before.at(now), true
	if !filter.Before.IsZero() && !filter.Since.Before(filter.Before) {
		return filter, usage("--since (%s) must be earlier than --before (%s)", moment(&filter.Since), moment(&filter.Before))
	}
	return filter, nil
}

// limitTo sets the limit for a command that prints one page by default.
func (f *letterFlags) limitTo(page int) {
	if !f.all && f.filter.Limit == 0 {
		f.filter.Limit = page
	}
}

// confirm keeps a command from changing all letters by accident.
func (f *letterFlags) confirm(c *cobra.Command, s selection) error {
	if f.all || s.narrowed() {
		return nil
	}
	return usage("this could %[1]s every letter%[2]s: pass --all to confirm, or select letters by number or with a filter "+
		"(see %[3]s --help)", c.Name(), f.ofConsumer(), c.CommandPath())
}

// ofConsumer names the consumer in a message, because it may come from the environment unnoticed.
func (f *letterFlags) ofConsumer() string {
	if f.consumer == "" {
		return ""
	}
	return fmt.Sprintf(" of consumer %q", f.consumer)
}

// narrowed reports whether the filter is meant to leave out some letters. The consumer and the source do not count, because a
// database often has only one. Nor do the values that a script computes from unset variables: punctuation, the current time, the
// Unix epoch.
func (s selection) narrowed() bool {
	f := s.filter
	return f.IDs != nil || f.MessageIDs != nil || f.Cause != "" ||
		strings.ContainsFunc(f.Error, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) }) ||
		f.Since.UTC().Year() > epochYear ||
		!f.Before.IsZero() && s.now.Sub(f.Before) >= time.Minute
}

const epochYear = 1970

// filterValue rejects an empty value, which would otherwise switch the filter off.
type filterValue struct{ pflag.Value }

func (v filterValue) Set(text string) error {
	switch {
	case text == "":
		return errors.New("it is empty: check for an unset variable, or omit the flag")
	case !utf8.ValidString(text):
		return errors.New("it is not valid UTF-8")
	default:
		return v.Value.Set(text)
	}
}

// timeOrAge is the value of --since or --before.
type timeOrAge struct {
	singleFlag
	time time.Time
	age  time.Duration
}

func (t *timeOrAge) Set(text string) (err error) {
	if err := t.singleFlag.Set(text); err != nil {
		return err
	}
	if strings.Count(text, "-") >= 2 { // a date
		if t.time, err = parse.Time(text); err == nil && t.time.Year() < epochYear-1 { // a zero time would be no filter
			return errors.New("it is too far in the past")
		}
		return err
	}
	if t.age, err = parse.Duration(text); err != nil {
		return fmt.Errorf("%w; a time looks like 2026-01-31T12:00:00Z", err)
	}
	if t.age == 0 {
		return errors.New("an age must be greater than 0")
	}
	return nil
}

// at returns the zero time if the flag is not set.
func (t *timeOrAge) at(now time.Time) time.Time {
	if t.age > 0 {
		return now.Add(-t.age)
	}
	return t.time
}
