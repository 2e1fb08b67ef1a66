package age

import (
	"testing"
	"time"
)

func TestString(t *testing.T) {
	for d, want := range map[time.Duration]string{
		-time.Second: "0s", time.Minute - 1: "59s", time.Minute: "1min", 61 * time.Minute: "1h1min", day - 1: "23h59min", 25 * time.Hour: "1d1h",
	} {
		if got := String(d); got != want {
			t.Errorf("String(%s) = %q, want %q", d, got, want)
		}
	}
}
