package demo

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/examples/payments/internal/worker"
	"github.com/txidem/txidem-go/examples/payments/payment"
)

func good() Result {
	return Result{
		Mode: worker.Transactional, Messages: 10, Deliveries: 14, Kills: 3, AfterCommit: 2, Charges: 10,
		Receipts: Receipts{Mailed: 11, Twice: 1, Killed: 1},
	}
}

func TestVerdict(t *testing.T) {
	t.Parallel()
	assert.NoError(t, Verdict([]Result{good()}))
	tests := map[string]struct {
		change func(*Result)
		says   string
	}{
		"charged twice":   {func(r *Result) { r.Twice, r.Charges = 1, 11 }, "charged 1 messages more than once"},
		"lost":            {func(r *Result) { r.Lost, r.Charges = 1, 9 }, "lost 1"},
		"twice and lost":  {func(r *Result) { r.Twice, r.Lost = 1, 1 }, "more than once"},
		"charges made up": {func(r *Result) { r.Charges = 11 }, "11 charges for 10"},
		"unbalanced":      {func(r *Result) { r.Unbalanced = 1 }, "does not balance"},
		"wrong amount":    {func(r *Result) { r.Overcharged = -5 }, "-0.05"},
		"no receipt":      {func(r *Result) { r.Receipts.Lost = 2 }, "2 charges have no receipt"},
		"mails doubled":   {func(r *Result) { r.Receipts.Twice = 4 }, "4 receipts were sent more than once"},
		"did not run":     {func(r *Result) { r.Mode = worker.SeenSet }, "did not run"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := good()
			tt.change(&r)
			assert.ErrorContains(t, Verdict([]Result{r}), tt.says)
		})
	}
}

func TestVerdictIsAboutTheTransactionalHandler(t *testing.T) {
	t.Parallel()
	assert.NoError(t, Verdict([]Result{{Mode: worker.Plain, Messages: 10, Charges: 15, Twice: 5}, good()}))
}

func TestCount(t *testing.T) {
	t.Parallel()
	ordered := []payment.Command{{MessageID: "once"}, {MessageID: "thrice"}, {MessageID: "never"}}
	all, twice, lost := count(ordered, map[string]int{"once": 1, "thrice": 3})
	assert.Equal(t, []int{4, 1, 1}, []int{all, twice, lost})
}

func TestWriteTables(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	r := good()
	r.Overcharged, r.Unbalanced = 1250, 1
	require.NoError(t, WriteTables(&b, []Result{r}))
	assert.Equal(t, `
                              Transaction
CHARGES                            (Wrap)
Distinct messages                      10
Deliveries                             14
Workers killed                          3
  between COMMIT and ack                2
Charges made                           10
Charged more than once                  0
Never charged                           0
Amount overcharged                  12.50
Unbalanced in the ledger                1

                                    Lease
EMAIL RECEIPTS                (WrapLease)
Receipts sent                          11
Sent more than once                     1
  after a worker was killed             1
Never sent                              0
`, "\n"+b.String())
}
