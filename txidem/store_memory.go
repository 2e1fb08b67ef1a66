package txidem

import (
	"cmp"
	"container/list"
	"context"
	"maps"
	"sync"
	"time"
)

// The defaults of [MemoryConfig].
const (
	DefaultMemoryLimit = 100_000
	DefaultMemoryAge   = 24 * time.Hour
)

// MemoryConfig sets the limits of a [MemoryStore]. A nil *MemoryConfig means the defaults.
type MemoryConfig struct {
	// Limit is the maximum number of ids. The oldest is evicted first. Default 100,000 ([DefaultMemoryLimit]).
	Limit int

	// Age is how long an id is kept. Remembering it again does not extend that. Default 24 h ([DefaultMemoryAge]).
	Age time.Duration
}

// MemoryStore is an in-memory [ClaimingStore], for tests and for single-process consumers that can lose the set on a restart.
// It is safe for concurrent use, and the zero value is an empty store with the default limits. Adding an id frees the
// expired ids. Its methods return an [*IDError] for an invalid id.
type MemoryStore struct {
	mu     sync.Mutex
	limit  int
	age    time.Duration
	byAge  list.List // of memoryEntry, oldest first
	ids    map[string]*list.Element
	claims map[string]time.Time // when each expires
}

type memoryEntry struct {
	id         string
	remembered time.Time
}

// NewMemoryStore returns an empty store, or a [*ConfigError] for a negative limit.
func NewMemoryStore(cfg *MemoryConfig) (*MemoryStore, error) {
	cfg = cmp.Or(cfg, &MemoryConfig{})
	if err := cmp.Or(fieldError("Limit", notNegative(cfg.Limit)), fieldError("Age", notNegative(cfg.Age))); err != nil {
		return nil, err
	}
	return &MemoryStore{limit: cfg.Limit, age: cfg.Age}, nil
}

// lock also fills in the defaults.
func (s *MemoryStore) lock() {
	s.mu.Lock()
	if s.ids != nil {
		return
	}
	s.limit, s.age = cmp.Or(s.limit, DefaultMemoryLimit), cmp.Or(s.age, DefaultMemoryAge)
	s.ids, s.claims = map[string]*list.Element{}, map[string]time.Time{}
}

// Seen implements [Store].
func (s *MemoryStore) Seen(_ context.Context, id string) (bool, error) {
	if guarded, err := checkID(id, false); err != nil || !guarded {
		return false, err
	}
	s.lock()
	defer s.mu.Unlock()
	return s.has(id), nil
}

// Remember implements [Store].
func (s *MemoryStore) Remember(_ context.Context, id string) error {
	if guarded, err := checkID(id, false); err != nil || !guarded {
		return err
	}
	s.lock()
	defer s.mu.Unlock()
	delete(s.claims, id)
	if s.has(id) {
		return nil
	}
	s.drop(s.ids[id])
	s.ids[id] = s.byAge.PushBack(memoryEntry{id: id, remembered: time.Now()})
	for s.byAge.Len() > s.limit || s.byAge.Len() > 0 && s.expired(s.byAge.Front()) {
		s.drop(s.byAge.Front())
	}
	return nil
}

// Forget implements [Store].
func (s *MemoryStore) Forget(_ context.Context, id string) error {
	if guarded, err := checkID(id, false); err != nil || !guarded {
		return err
	}
	s.lock()
	defer s.mu.Unlock()
	s.drop(s.ids[id])
	return nil
}

// Claim implements [ClaimingStore].
func (s *MemoryStore) Claim(_ context.Context, id string) (bool, error) {
	if guarded, err := checkID(id, false); err != nil || !guarded {
		return err == nil, err
	}
	s.lock()
	defer s.mu.Unlock()
	if s.has(id) {
		return false, nil
	}
	now := time.Now()
	maps.DeleteFunc(s.claims, func(_ string, ends time.Time) bool { return !now.Before(ends) })
	if _, taken := s.claims[id]; taken {
		return false, &InFlightError{ID: id, Cause: "it is claimed"}
	}
	s.claims[id] = now.Add(ClaimTime)
	return true, nil
}

// Release implements [ClaimingStore]. It ends the claim of any caller.
func (s *MemoryStore) Release(_ context.Context, id string) error {
	if guarded, err := checkID(id, false); err != nil || !guarded {
		return err
	}
	s.lock()
	defer s.mu.Unlock()
	delete(s.claims, id)
	return nil
}

// Len returns the number of ids, including expired ones that have not been freed.
func (s *MemoryStore) Len() int {
	s.lock()
	defer s.mu.Unlock()
	return s.byAge.Len()
}

// has reports whether the id is kept. The caller has the lock.
func (s *MemoryStore) has(id string) bool {
	e, ok := s.ids[id]
	return ok && !s.expired(e)
}

func (s *MemoryStore) expired(e *list.Element) bool {
	return time.Since(e.Value.(memoryEntry).remembered) >= s.age
}

func (s *MemoryStore) drop(e *list.Element) {
	if e == nil {
		return
	}
	s.byAge.Remove(e)
	delete(s.ids, e.Value.(memoryEntry).id)
}
