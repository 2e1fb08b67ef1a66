package retention

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// Years of a consumer, in random order: messages are made, delivered, and delivered again as late as a broker or an operator
// can think of, through every door, with outages and sweeps between. Time goes by as the records and the messages grow older.
// No message ever has two effects, and what was refused was too old.
func TestYears(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	rapid.Check(t, func(r *rapid.T) {
		w.Exec(`TRUNCATE biz, txidem_messages`)
		y := &years{w: w, messages: map[string]*aging{}}
		y.guard = fixture.NewGuard(t, w.Pool, &txidem.Config{
			Consumer: fixture.Consumer, Retention: yearsRetention,
			MessageTime: func(id string) (time.Time, bool) { return time.Now().Add(-y.messages[id].age), true },
		})
		r.Repeat(map[string]func(*rapid.T){
			"make":    y.make,
			"deliver": y.deliver,
			"wait":    y.wait,
			"sweep":   y.sweep,
			"":        y.check,
		})
	})
}

// yearsRetention is no whole number of hours, so that no delivery of the model comes at its very end.
const yearsRetention = 30*24*time.Hour + 30*time.Minute

// years is the model: what there is, and how old it is.
type years struct {
	w        *fixture.World
	guard    *txidem.Guard
	messages map[string]*aging
	ids      []string
}

// aging is a message and what became of it.
type aging struct {
	age       time.Duration
	processed time.Duration // ago
	effects   int
}

func (y *years) make(*rapid.T) {
	id := fmt.Sprintf("m%d", len(y.ids))
	y.ids = append(y.ids, id)
	y.messages[id] = &aging{age: time.Minute}
}

// wait is anything from an hour to an outage of three months.
func (y *years) wait(r *rapid.T) {
	by := time.Duration(rapid.SampledFrom([]int{1, 24, 7 * 24, 29 * 24, 31 * 24, 90 * 24}).Draw(r, "hours")) * time.Hour
	y.w.Age(by)
	for _, m := range y.messages {
		m.age += by
		m.processed += by
	}
}

func (y *years) deliver(r *rapid.T) {
	if len(y.ids) == 0 {
		return
	}
	id := rapid.SampledFrom(y.ids).Draw(r, "id")
	name := rapid.SampledFrom([]string{"Process", "Pipeline", "ProcessBatch", "Savepoints", "ClaimTx", "ClaimSQL"}).Draw(r, "door")
	outcome, err := fixture.EntryPoints[name](y.w.T.Context(), y.guard, y.w.Pool, id)
	if got, want := resultOf(outcome, err), y.messages[id].next(); got != want {
		r.Fatalf("%s of %s, %+v: %s, and not %s: %v", name, id, *y.messages[id], got, want, err)
	}
}

func resultOf(outcome txidem.Outcome, err error) string {
	switch {
	case errors.Is(err, txidem.ErrTooOld):
		return "too old"
	case err != nil:
		return err.Error()
	default:
		return outcome.String()
	}
}

// next is what the next delivery of the message ends in.
func (m *aging) next() string {
	switch {
	case m.effects > 0 && (m.age <= yearsRetention || m.processed <= yearsRetention):
		return txidem.Duplicate.String()
	case m.age > yearsRetention:
		return "too old"
	default:
		m.effects, m.processed = 1, 0
		return txidem.Processed.String()
	}
}

func (y *years) sweep(r *rapid.T) {
	if _, err := y.guard.Sweep(y.w.T.Context(), fixture.QuickSweep); err != nil {
		r.Fatal(err)
	}
}

// check compares the effects with those of the model.
func (y *years) check(r *rapid.T) {
	want := 0
	for _, m := range y.messages {
		want += m.effects
	}
	if got := y.w.Count(`SELECT count(*) FROM biz`); got != want {
		r.Fatalf("%d effects, and not %d", got, want)
	}
}
