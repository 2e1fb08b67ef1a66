package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/txidem/txidem-go/txidem"
)

// leaseState is what there is of a message, or what it is to somebody who has had it.
type leaseState string

const (
	stateFree      leaseState = "free"      // no record
	stateLeased    leaseState = "leased"    //
	stateEnded     leaseState = "ended"     // the time of its lease has passed, and nobody has taken it over
	stateProcessed leaseState = "processed" //
	stateLost      leaseState = "lost"      // somebody else has had it since, or it was forgotten
)

// leaseModel is what the model knows of one message.
type leaseModel struct {
	state   leaseState
	token   uint64 // of the lease that the record is from; 0: it is from none
	last    uint64 // the greatest token that there was
	effects int
}

// modelLease is a lease of any time of the check: most of them have ended.
type modelLease struct {
	*txidem.Lease
	worker *modelWorker
	over   bool // it was confirmed or released, so that a further Release does nothing
}

// leaseMachine runs the commands of one check against the database and the model at once. Its messages are its own.
type leaseMachine struct {
	bench    *modelBench
	prefix   string
	messages map[string]*leaseModel
	leases   []*modelLease

	wrong bool // the model lets an owner confirm past the end: for the test that a wrong model is found out
}

func (b *modelBench) leaseMachine() *leaseMachine {
	b.checks++
	return &leaseMachine{bench: b, prefix: fmt.Sprintf("check-%d-", b.checks), messages: map[string]*leaseModel{}}
}

func (m *leaseMachine) actions() map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"":        m.check,
		"lease":   m.lease,
		"extend":  m.extend,
		"confirm": m.confirm,
		"release": m.release,
		"pass":    m.pass,
		"process": m.process,
		"other":   m.other,
	}
}

// other is a command of somebody who has no lease. Most of them forget the message, so that there can be further leases.
func (m *leaseMachine) other(t *rapid.T) {
	switch rapid.IntRange(0, 5).Draw(t, "command") {
	case 0:
		m.replay(t)
	case 1:
		m.remember(t)
	case 2:
		m.seen(t)
	default:
		m.forget(t)
	}
}

// draw returns a worker and a message, and counts the command.
func (m *leaseMachine) draw(t *rapid.T, command string) (*modelWorker, string, *leaseModel) {
	w := rapid.SampledFrom(m.bench.workers).Draw(t, "worker")
	id := m.prefix + rapid.SampledFrom([]string{"a", "b"}).Draw(t, "message")
	if m.messages[id] == nil {
		m.messages[id] = &leaseModel{state: stateFree}
	}
	m.bench.ran[command]++
	return w, id, m.messages[id]
}

// drawLease returns one of the last leases, and its message. Most of them are stale.
func (m *leaseMachine) drawLease(t *rapid.T, command string) (*modelLease, *leaseModel) {
	if len(m.leases) == 0 {
		t.Skip("there was no lease yet")
	}
	l := rapid.SampledFrom(m.leases[max(0, len(m.leases)-2):]).Draw(t, "lease")
	s := m.messages[l.ID()]
	m.bench.ran[fmt.Sprintf("%s, %s", command, l.standing(s))]++
	return l, s
}

// standing is what the message is to the owner of the lease.
func (l *modelLease) standing(s *leaseModel) leaseState {
	if s.token != l.Token() {
		return stateLost
	}
	return s.state
}

// breaking runs an operation of a worker and, if the dice say so, breaks the connection at a message of it: at the next
// one, or at the COMMIT. It reports whether it did.
func (m *leaseMachine) breaking(t *rapid.T, w *modelWorker, arm func(wireFault), run func()) (broke bool) {
	f := rapid.SampledFrom([]wireFault{noFault, noFault, noFault, noFault, loseRequest, loseReply}).Draw(t, "fault")
	before := w.wire.count(f)
	arm(f)
	run()
	if f == noFault {
		return false
	}
	require.Equal(t, before+1, w.wire.count(f), "the fault fired")
	m.bench.ran["connection broken"]++
	return true
}

// lease takes a lease, if there is one to be had. Its COMMIT may get lost, or the answer to it. Every other owner
// oversleeps.
func (m *leaseMachine) lease(t *rapid.T) {
	w, id, s := m.draw(t, "lease")
	arm := w.wire.arm
	if s.state == stateLeased {
		arm = w.wire.armNext // there is no COMMIT
	}
	var l *txidem.Lease
	var outcome txidem.Outcome
	var err error
	m.breaking(t, w, arm, func() { l, outcome, err = w.patient.Lease(context.Background(), id, leaseTime) })
	if !s.requireClaim(t, txidem.Claimed, outcome, err) {
		require.Nil(t, l)
		return
	}
	require.Greater(t, l.Token(), s.last, "the token of %s, which had %d before", id, s.last)
	s.state, s.token, s.last = stateLeased, l.Token(), l.Token()
	m.leases = append(m.leases, &modelLease{Lease: l, worker: w})
	if rapid.Bool().Draw(t, "oversleeps") {
		m.end(t, id, s)
	}
}

// requireClaim asserts what the model expects of a claim, and reports whether the message is the caller's.
func (s *leaseModel) requireClaim(t *rapid.T, ours, outcome txidem.Outcome, err error) bool {
	switch s.state {
	case stateLeased:
		require.ErrorIs(t, err, txidem.ErrInFlight)
		return false
	case stateProcessed:
		require.NoError(t, err)
		require.Equal(t, txidem.Duplicate.String(), outcome.String())
		return false
	default:
		require.NoError(t, err)
		require.Equal(t, ours.String(), outcome.String())
		return true
	}
}

func (m *leaseMachine) extend(t *rapid.T) {
	l, s := m.drawLease(t, "extend")
	var err error
	m.breaking(t, l.worker, l.worker.wire.armNext, func() { err = l.Extend(context.Background(), leaseTime) })
	if l.standing(s) == stateLeased {
		require.NoError(t, err)
	} else {
		require.ErrorIs(t, err, txidem.ErrLeaseLost)
	}
}

func (m *leaseMachine) confirm(t *rapid.T) {
	l, s := m.drawLease(t, "confirm")
	var err error
	m.breaking(t, l.worker, l.worker.wire.armNext, func() { err = l.Confirm(context.Background()) })
	standing := l.standing(s)
	if standing == stateLeased || standing == stateProcessed || standing == stateEnded && m.wrong {
		require.NoError(t, err)
		s.state, l.over = stateProcessed, true
	} else {
		require.ErrorIs(t, err, txidem.ErrLeaseLost)
	}
}

// release gives a lease up. When the answer is lost, and there is no such lease, it may have been released by that: then
// Release is content although the lease had ended before.
func (m *leaseMachine) release(t *rapid.T) {
	l, s := m.drawLease(t, "release")
	ctx := context.Background()
	if l.over {
		require.NoError(t, l.Release(ctx))
		return
	}
	var err error
	broke := m.breaking(t, l.worker, l.worker.wire.armNext, func() { err = l.Release(ctx) })
	switch {
	case l.standing(s) == stateLeased:
		require.NoError(t, err)
		s.state, s.token = stateFree, 0
	case !broke || err != nil:
		require.ErrorIs(t, err, txidem.ErrLeaseLost)
	}
	l.over = err == nil
}

// pass ends the lease of a message, as time does.
func (m *leaseMachine) pass(t *rapid.T) {
	if _, id, s := m.draw(t, "pass"); s.state == stateLeased {
		m.end(t, id, s)
	}
}

func (m *leaseMachine) end(t *rapid.T, id string, s *leaseModel) {
	require.NoError(t, passLease(context.Background(), m.bench.side, id))
	s.state = stateEnded
}

// process delivers the message to a handler that succeeds or fails, or whose COMMIT gets lost.
func (m *leaseMachine) process(t *rapid.T) {
	w, id, s := m.draw(t, "process")
	m.deliver(t, w, id, s, w.patient.Process)
}

// replay is a delivery that takes no record for an answer, but a lease.
func (m *leaseMachine) replay(t *rapid.T) {
	w, id, s := m.draw(t, "replay")
	if s.state == stateProcessed {
		before := *s
		s.state = stateFree
		defer func() {
			if s.state == stateFree {
				*s = before // it has failed
			}
		}()
	}
	m.deliver(t, w, id, s, w.patient.Replay)
}

func (m *leaseMachine) deliver(
	t *rapid.T, w *modelWorker, id string, s *leaseModel,
	by func(context.Context, string, txidem.Handler, ...txidem.Option) (txidem.Outcome, error),
) {
	e := rapid.SampledFrom([]modelEnding{endsWell, endsInError, endsNoCommit, endsNoReply}).Draw(t, "ending")
	calls := 0
	outcome, err := by(context.Background(), id, func(ctx context.Context, tx pgx.Tx) error {
		m.requireTakenOver(t, id)
		if err := transfer(ctx, tx, id); err != nil {
			return err
		}
		if e == endsInError {
			return errModel
		}
		if calls++; calls == 1 {
			w.wire.arm(e.wireFault())
		}
		return nil
	})
	if e == endsInError && errors.Is(err, errModel) {
		require.Contains(t, []leaseState{stateFree, stateEnded}, s.state, "the handler ran")
		return
	}
	if s.requireClaim(t, txidem.Processed, outcome, err) {
		s.state, s.token = stateProcessed, 0
		s.effects++
	}
}

// requireTakenOver asserts, in a transaction that has taken a message over from an owner whose time has passed, that he is
// told so at once and does not wait for its end.
func (m *leaseMachine) requireTakenOver(t *rapid.T, id string) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second) // so that a wait for ourselves ends
	defer cancel()
	for _, l := range m.leases {
		if l.ID() != id || l.standing(m.messages[id]) != stateEnded {
			continue
		}
		require.ErrorIs(t, l.Confirm(ctx), txidem.ErrLeaseLost)
		require.ErrorIs(t, l.Extend(ctx, leaseTime), txidem.ErrLeaseLost)
		if !l.over {
			require.ErrorIs(t, l.Release(ctx), txidem.ErrLeaseLost)
		}
		m.bench.ran["taken over by a transaction"]++
	}
}

func (m *leaseMachine) forget(t *rapid.T) {
	w, id, s := m.draw(t, "forget")
	if err := w.patient.Forget(context.Background(), id); s.requireFree(t, err) {
		s.state, s.token = stateFree, 0
	}
}

func (m *leaseMachine) remember(t *rapid.T) {
	w, id, s := m.draw(t, "remember")
	if err := w.patient.Remember(context.Background(), id); s.requireFree(t, err) && s.state != stateProcessed {
		s.state, s.token = stateProcessed, 0
	}
}

func (m *leaseMachine) seen(t *rapid.T) {
	w, id, s := m.draw(t, "seen")
	seen, err := w.patient.Seen(context.Background(), id)
	s.requireFree(t, err)
	require.Equal(t, s.state == stateProcessed, seen)
}

// requireFree asserts that an operation was refused if somebody has the message, and only then.
func (s *leaseModel) requireFree(t *rapid.T, err error) bool {
	if s.state == stateLeased {
		require.ErrorIs(t, err, txidem.ErrInFlight)
		return false
	}
	require.NoError(t, err)
	return true
}

// check compares what the database shows with the model.
func (m *leaseMachine) check(t *rapid.T) {
	for id, s := range m.messages {
		shown := leaseModel{last: s.last}
		require.NoError(t, m.bench.side.QueryRow(context.Background(), `SELECT
			(SELECT count(*) FROM debits WHERE message_id = $1), coalesce(max(lease_token), 0),
			coalesce(max(CASE WHEN processed_at IS NOT NULL THEN 'processed'
				WHEN lease_until > clock_timestamp() THEN 'leased' ELSE 'ended' END), 'free')
			FROM txidem_messages WHERE message_id = $1`, id).Scan(&shown.effects, &shown.token, &shown.state))
		require.Equal(t, *s, shown, "%s in the model, and in the database", id)
	}
}

// Random schedules of leases by three workers, which confirm, extend and release them, also when their time has passed,
// while others process, replay, forget and remember the same messages, and connections break: every answer and the database
// are what a model says, and each lease of a message has a greater token than all before it.
func TestLeaseModel(t *testing.T) {
	setChecks(t, size(t, envChecks, 40))
	b := newModelBench(t)
	rapid.Check(t, func(t *rapid.T) { t.Repeat(b.leaseMachine().actions()) })
	for _, command := range []string{"confirm", "extend", "release"} {
		for _, standing := range []leaseState{stateLeased, stateEnded, stateLost} {
			name := fmt.Sprintf("%s, %s", command, standing)
			require.Positive(t, b.ran[name], name)
		}
	}
	require.Positive(t, b.ran["taken over by a transaction"])
	require.Positive(t, b.ran["connection broken"])
	for _, name := range slices.Sorted(maps.Keys(b.ran)) {
		t.Logf("%-28s %d", name, b.ran[name])
	}
}

// A model that lets an owner confirm past the end is found out: the checks of TestLeaseModel can fail.
func TestWrongLeaseModelIsFoundOut(t *testing.T) {
	requireFoundOut(t, "txidem: the lease has expired", func(t *rapid.T, b *modelBench) {
		m := b.leaseMachine()
		m.wrong = true
		t.Repeat(m.actions())
	})
}
