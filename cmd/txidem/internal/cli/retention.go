package cli

import (
	"encoding/csv"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

// period is how long one consumer's records are kept; 0 is for ever.
type period struct {
	length time.Duration
	text   string // as it was given
}

// retentions is the value of --retention, by consumer.
type retentions map[string]period

func (r *retentions) addFlag(flags *pflag.FlagSet) {
	flags.Var(r, "retention", "a consumer's Config.Retention, such as ledger=365d; 0 never expires (repeatable)")
}

// Set adds consumers that are separated by commas or line breaks, as in CSV.
func (r *retentions) Set(text string) error {
	if *r == nil {
		*r = retentions{}
	}
	values := csv.NewReader(strings.NewReader(text))
	values.TrimLeadingSpace, values.FieldsPerRecord = true, -1
	lines, err := values.ReadAll()
	if err != nil || len(lines) == 0 {
		return fmt.Errorf("%q is not a list of consumer=duration pairs, such as ledger=365d,email=30d", text)
	}
	for _, pair := range slices.Concat(lines...) {
		if err := r.add(pair); err != nil {
			return err
		}
	}
	return nil
}

func (r *retentions) add(pair string) error {
	i := strings.LastIndex(pair, "=")
	if i <= 0 {
		return fmt.Errorf("%q is not a consumer=duration pair, such as ledger=365d", pair)
	}
	consumer, text := pair[:i], strings.TrimSpace(pair[i+1:])
	length, err := parse.Duration(text)
	if err != nil {
		return err
	}
	if earlier, repeated := (*r)[consumer]; repeated && earlier.length != length {
		return fmt.Errorf("consumer %q has two retentions, %s and %s: pass only the one that matches "+
			"its Config.Retention", consumer, earlier.text, text)
	}
	(*r)[consumer] = period{length: length, text: text}
	return nil
}

// Type is what --help calls the value.
func (r *retentions) Type() string { return "consumer=time" }

// String returns the value in a form that Set reads.
func (r *retentions) String() string {
	var pairs []string
	for _, consumer := range r.consumers() {
		pairs = append(pairs, consumer+"="+(*r)[consumer].text)
	}
	var line strings.Builder
	_ = csv.NewWriter(&line).WriteAll([][]string{pairs}) // a Builder does not fail
	return strings.TrimSuffix(line.String(), "\n")
}

// consumers returns the names in their order.
func (r *retentions) consumers() []string { return slices.Sorted(maps.Keys(*r)) }

func (r *retentions) lengths() map[string]time.Duration {
	lengths := make(map[string]time.Duration, len(*r))
	for consumer, p := range *r {
		lengths[consumer] = p.length
	}
	return lengths
}

// expiring returns the consumers whose records expire. Records that store their own expiry count as one unnamed consumer.
func (r *retentions) expiring(table *txidem.Config) retentions {
	if layout.Of(table.Layout).Expiry == layout.ByColumn {
		return retentions{"": {}}
	}
	expiring := maps.Clone(*r)
	maps.DeleteFunc(expiring, func(_ string, p period) bool { return p.length == 0 })
	return expiring
}
