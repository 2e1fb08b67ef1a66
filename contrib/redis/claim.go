package redisstore

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/txidem"
)

// giveUpLimit bounds the attempt to end a claim that may have been made.
const giveUpLimit = time.Second

var (
	// A claim that finds itself was made by an earlier sending of the script, whose answer was lost.
	claimScript = redis.NewScript(`
local found = redis.call('GET', KEYS[1])
if found and found ~= ARGV[1] then
  return found
end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return false`)

	// Only the very claim is ended: when the answer was lost, and the script is sent again, a copy may have the message.
	releaseScript = redis.NewScript(`
if redis.call('GET', KEYS[1]) == ARGV[1] then
  redis.call('DEL', KEYS[1])
end
return false`)
)

// claim is one that this Store has made.
type claim struct {
	token string      // the value of the key
	end   *time.Timer // forgets it when its time has passed
}

// Claim implements [txidem.ClaimingStore]. If it fails because Redis is unavailable, the message may remain claimed for up
// to [txidem.ClaimTime].
func (s *Store) Claim(ctx context.Context, id string) (bool, error) {
	token := "claimed " + rand.Text()
	found, err := s.run(ctx, claimScript, id, token, txidem.ClaimTime.Milliseconds())
	switch {
	case err != nil:
		s.giveUp(ctx, id, token)
		return false, err
	case found == processed:
		return false, nil
	case found != "":
		return false, s.inFlight(id)
	case id != "":
		s.keep(id, token)
	}
	return true, nil
}

// giveUp ends a claim that may have been made although there was no answer.
func (s *Store) giveUp(ctx context.Context, id, token string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), giveUpLimit)
	defer cancel()
	_, _ = s.run(ctx, releaseScript, id, token)
}

// Release implements [txidem.ClaimingStore]. It releases only a claim made through this Store.
func (s *Store) Release(ctx context.Context, id string) error {
	token := s.take(id)
	if token == "" {
		return nil
	}
	_, err := s.run(ctx, releaseScript, id, token)
	return err
}

// keep notes a claim for Release, for as long as it can last.
func (s *Store) keep(id, token string) {
	c := &claim{token: token}
	c.end = time.AfterFunc(txidem.ClaimTime, func() { s.claims.CompareAndDelete(id, c) })
	if former, ok := s.claims.Swap(id, c); ok {
		former.(*claim).end.Stop()
	}
}

// take returns the token of the claim that this Store has, or "", and forgets it.
func (s *Store) take(id string) string {
	c, ok := s.claims.LoadAndDelete(id)
	if !ok {
		return ""
	}
	c.(*claim).end.Stop()
	return c.(*claim).token
}
