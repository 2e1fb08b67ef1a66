package cli

import (
	"testing"
	"time"
)

func TestRetentions(t *testing.T) {
	t.Parallel()
	var r retentions
	for _, text := range []string{"ledger=365d, email=1w2d", `"a,b=c=12h"`, "archive=0", "email=9d\nmail=1mo"} {
		if err := r.Set(text); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]time.Duration{"ledger": 365 * day, "email": 9 * day, "mail": 31 * day, "a,b=c": 12 * time.Hour, "archive": 0}
	for consumer, d := range want {
		if got, there := r[consumer]; !there || got.length != d {
			t.Errorf("%q: got %s, want %s", consumer, got.length, d)
		}
	}
	if len(r) != len(want) {
		t.Errorf("got %v", r)
	}
	for _, text := range []string{"", "ledger", "=1d", "ledger=", "ledger=-1d", "ledger=1x", "email=30d", "ledger=1d,", `"ledger=1d`, "ledger=365"} {
		if err := r.Set(text); err == nil {
			t.Errorf("%q was taken", text)
		}
	}
}
