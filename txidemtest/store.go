package txidemtest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/txidem/txidem-go/txidem"
)

// TestStore checks that a store meets the contract of [txidem.Store], which [txidem.WrapSeen] relies on. If the store
// implements [txidem.ClaimingStore], it checks that contract too. open is called once per subtest and must return an empty
// store. TestStore does not cover outages of the store's server.
func TestStore(t *testing.T, open func(t *testing.T) txidem.Store) {
	t.Helper()
	for name, test := range map[string]func(*storeTest){
		"Remembers":        (*storeTest).remembers,
		"IDsAreVerbatim":   (*storeTest).idsAreVerbatim,
		"EmptyID":          (*storeTest).emptyID,
		"ConcurrentUse":    (*storeTest).concurrentUse,
		"Claims":           (*storeTest).claims,
		"OneOfManyClaims":  (*storeTest).oneOfManyClaims,
		"ReleaseIsNoError": (*storeTest).releaseIsNoError,
		"WrapClaim":        (*storeTest).wrapClaim,
		"OneOfManyCopies":  (*storeTest).oneOfManyCopies,
	} {
		t.Run(name, func(t *testing.T) { test(&storeTest{T: t, store: open(t)}) })
	}
}

// storeTest is one subtest.
type storeTest struct {
	*testing.T
	store txidem.Store
}

func (t *storeTest) must(doing string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", doing, err)
	}
}

func (t *storeTest) seen(id string, want bool) {
	t.Helper()
	got, err := t.store.Seen(t.Context(), id)
	t.must(fmt.Sprintf("Seen(%q)", id), err)
	if got != want {
		t.Errorf("Seen(%q) = %v, want %v", id, got, want)
	}
}

func (t *storeTest) remembers() {
	t.seen("m", false)
	for range 2 {
		t.must("Remember (must be idempotent)", t.store.Remember(t.Context(), "m"))
		t.seen("m", true)
		t.seen("n", false)
	}
	for range 2 {
		t.must("Forget (must accept an unknown id)", t.store.Forget(t.Context(), "m"))
		t.seen("m", false)
	}
	t.must("Remember after Forget", t.store.Remember(t.Context(), "m"))
	t.seen("m", true)
}

// idsAreVerbatim: what looks alike, and what a key with separators could run together, are different ids.
func (t *storeTest) idsAreVerbatim() {
	ids := []string{
		"abc", "ABC", "abc ", " abc", "a:b", "a::b", "a:b:", "\u00e9", "e\u0301", `{"a",'b',%s}`, "a\nb", "*", "a*", "😀",
		fmt.Sprintf("%01024d", 7),
	}
	for i, id := range ids {
		t.seen(id, false)
		t.must("Remember", t.store.Remember(t.Context(), id))
		for j, other := range ids {
			t.seen(other, j <= i)
		}
	}
}

// emptyID is that of no message, or refused.
func (t *storeTest) emptyID() {
	if err := t.store.Remember(t.Context(), ""); errors.Is(err, txidem.ErrInvalidID) {
		return
	}
	t.seen("", false)
	t.must("Forget", t.store.Forget(t.Context(), ""))
}

func (t *storeTest) concurrentUse() {
	var users sync.WaitGroup
	for user := range 8 {
		users.Go(func() {
			for i := range 20 {
				id := fmt.Sprintf("m%d", i)
				if _, err := t.store.Seen(t.Context(), id); err != nil {
					t.Errorf("Seen: %v", err)
				}
				if err := t.store.Remember(t.Context(), id); err != nil {
					t.Errorf("Remember in goroutine %d: %v", user, err)
				}
			}
		})
	}
	users.Wait()
	for i := range 20 {
		t.seen(fmt.Sprintf("m%d", i), true)
	}
}

// claiming returns the store as one that claims.
func (t *storeTest) claiming() txidem.ClaimingStore {
	t.Helper()
	s, ok := t.store.(txidem.ClaimingStore)
	if !ok {
		t.Skipf("%T does not implement the optional txidem.ClaimingStore", t.store)
	}
	return s
}

func (t *storeTest) claims() {
	s := t.claiming()
	claim := func(want bool) {
		t.Helper()
		got, err := s.Claim(t.Context(), "m")
		t.must("Claim", err)
		if got != want {
			t.Fatalf("Claim = %v, want %v", got, want)
		}
	}
	claim(true)
	//txidem:ignore only the error is under test
	if _, err := s.Claim(t.Context(), "m"); !errors.Is(err, txidem.ErrInFlight) {
		t.Fatalf("Claim of a claimed id: got error %v, want ErrInFlight", err)
	}
	t.must("Release", s.Release(t.Context(), "m"))
	claim(true)
	t.must("Remember after Claim", s.Remember(t.Context(), "m"))
	t.seen("m", true)
	claim(false)
	t.must("Release after Remember", s.Release(t.Context(), "m"))
	t.seen("m", true)
	t.must("Forget", s.Forget(t.Context(), "m"))
	claim(true)
}

func (t *storeTest) oneOfManyClaims() {
	s := t.claiming()
	for round := range 10 {
		id := fmt.Sprintf("m%d", round)
		var claimers sync.WaitGroup
		var mu sync.Mutex
		won := 0
		for range 10 {
			claimers.Go(func() {
				mine, err := s.Claim(t.Context(), id)
				if err != nil && !errors.Is(err, txidem.ErrInFlight) {
					t.Errorf("Claim: %v", err)
				}
				mu.Lock()
				defer mu.Unlock()
				if mine {
					won++
				}
			})
		}
		claimers.Wait()
		if won != 1 {
			t.Fatalf("%d of 10 concurrent claims succeeded, want 1", won)
		}
	}
}

func (t *storeTest) releaseIsNoError() {
	s := t.claiming()
	t.must("Release of an unclaimed id", s.Release(t.Context(), "m"))
	mine, err := s.Claim(t.Context(), "m")
	t.must("Claim", err)
	if !mine {
		t.Fatal("Claim after Release of an unclaimed id = false, want true")
	}
}

func itself(id string) string { return id }

// wrapClaim: a copy is in flight while the handler runs, may run when it has failed, and is a duplicate when it has
// succeeded.
func (t *storeTest) wrapClaim() {
	s := t.claiming()
	failed := errors.New("handler error")
	copyOf := func(want error) {
		t.Helper()
		err := txidem.WrapClaim(s, itself, func(context.Context, string) error { return failed })(t.Context(), "m")
		if !errors.Is(err, want) {
			t.Fatalf("a delivery returned %v, want %v", err, want)
		}
	}
	copyOf(failed)
	err := txidem.WrapClaim(s, itself, func(context.Context, string) error {
		copyOf(txidem.ErrInFlight)
		return nil
	})(t.Context(), "m")
	t.must("redelivery after a failure", err)
	t.seen("m", true)
	copyOf(nil)
}

// oneOfManyCopies: the one that runs is done in an instant, and nobody runs after it.
func (t *storeTest) oneOfManyCopies() {
	s := t.claiming()
	for round := range 20 {
		var copies sync.WaitGroup
		var runs atomic.Int32
		deliver := txidem.WrapClaim(s, itself, func(context.Context, string) error {
			runs.Add(1)
			return nil
		})
		for range 10 {
			copies.Go(func() {
				if err := deliver(t.Context(), fmt.Sprintf("m%d", round)); err != nil && !errors.Is(err, txidem.ErrInFlight) {
					t.Errorf("concurrent delivery: %v", err)
				}
			})
		}
		copies.Wait()
		if runs.Load() != 1 {
			t.Fatalf("%d of 10 concurrent deliveries ran the handler, want 1", runs.Load())
		}
	}
}
