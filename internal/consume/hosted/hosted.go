// Package hosted applies the consumer policy inside a framework that owns the fetch loop, such as River or Watermill.
//
// Such a framework reveals its sources only with their messages, and takes a failed message back, possibly for another
// process.
package hosted

import (
	"context"
	"sync"
	"time"

	"github.com/txidem/txidem-go/internal/consume"
)

// grace is how long past its delay a suspended message is expected back.
const grace = time.Minute

// Policy has one consumer per source, so that a working handler does not hide a broken one. K identifies a message within
// its source. A Policy is safe for concurrent use.
type Policy[K comparable] struct {
	cfg consume.Config

	mu      sync.Mutex
	sources map[string]*Source[K]
}

// New returns a Policy, or a *txidem.ConfigError. cfg.Health is healthy from now on, even if no message arrives.
func New[K comparable](cfg consume.Config) (*Policy[K], error) {
	idle, err := consume.New(cfg)
	if err != nil {
		return nil, err
	}
	idle.Observer = nil // it has no source to report
	idle.Start(context.Background())
	return &Policy[K]{cfg: cfg, sources: map[string]*Source[K]{}}, nil
}

// Source returns the named source, which it starts on first use.
func (p *Policy[K]) Source(name string) *Source[K] {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sources[name] == nil {
		cfg := p.cfg
		cfg.Info.Source = name
		consumer, _ := consume.New(cfg) // New has validated cfg
		consumer.Start(context.Background())
		p.sources[name] = &Source[K]{Consumer: consumer, suspended: map[K]*suspension{}}
	}
	return p.sources[name]
}

// Source is a consumer whose deliveries can stay open while the framework has the message. That preserves a pause, and the
// history that tells a poison message from a bad release. It is safe for concurrent use.
type Source[K comparable] struct {
	*consume.Consumer

	mu        sync.Mutex
	suspended map[K]*suspension
}

type suspension struct {
	delivery *consume.Delivery
	expiry   *time.Timer
}

// Resume returns the message's suspended Delivery, or a new one. The caller must close or suspend it.
func (s *Source[K]) Resume(key K, r consume.Receipt) *consume.Delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.suspended[key]
	if found == nil {
		return s.Receive(r)
	}
	found.expiry.Stop()
	delete(s.suspended, key)
	return found.delivery
}

// Suspend keeps d open for a message that is due after the delay. It closes d if the message does not return, or if too many
// are suspended.
func (s *Source[K]) Suspend(key K, d *consume.Delivery, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.suspended[key] != nil || len(s.suspended) >= consume.MaxKept {
		d.Close()
		return
	}
	entry := &suspension{delivery: d}
	entry.expiry = time.AfterFunc(delay+grace, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.suspended[key] == entry {
			delete(s.suspended, key)
			d.Close()
		}
	})
	s.suspended[key] = entry
}
