package txidemtest

import "slices"

// mistake is what a handler does wrong, and what to do about it.
type mistake struct{ cause, next string }

// What there is to do about most of them.
const (
	useTx   = "write through the tx that the handler gets"
	useWrap = "use txidem.Wrap, where effect and record are in one transaction, or Guard.ClaimTx in a transaction of yours"
)

// The mistakes that need no statement to be named.
var (
	leftOpen = mistake{
		"a transaction, rows, or a connection of the pool, that a path of the handler leaves open",
		"end them on every path: defer tx.Rollback(ctx), defer rows.Close(), defer conn.Release()",
	}
	ignoresContext = mistake{
		"a statement was sent with another context than the one that the handler got, such as context.Background()",
		"hand that ctx to everything that waits",
	}
	otherPool = mistake{
		"the delivery did not use the pool that it was given, but the one that Break was called with",
		"make the Guard, and all that needs a pool, with the one that deliver gets",
	}
	duplicateIgnored = mistake{
		"the copy was found to be a duplicate, and the handler has worked on it all the same",
		"look at what ClaimTx returns, and write nothing when that is txidem.Duplicate",
	}
	expectsProcessed = mistake{
		"the handler does its work only if ClaimTx or ClaimSQL returns txidem.Processed, which they never do: " +
			"a new message is txidem.Claimed",
		"remove the comparison with txidem.Processed, and do the work unless the outcome is txidem.Duplicate",
	}
	otherID = mistake{
		"the copy was claimed as a new message: its id is not the same at each delivery, or the Consumer of the Guard is not",
		"take the id from the message, and make it where the message is made",
	}
	sharedID = mistake{
		"it was taken for a copy of the first: what is its id here is not its own, such as that of an account",
		"take an id that no other message has",
	}
	noGuard = mistake{
		"no Guard claims the message, and what looks first and writes then lets two copies at once pass",
		useWrap,
	}
	emptyID = mistake{
		"the Guard was given an empty id, and lets such a message pass without a claim",
		"take the id from the message; with Config.RequireID one without an id is refused",
	}
	goesOn = mistake{
		"something was still at work when the handler had returned: a goroutine that goes on",
		useTx + ", and before it returns",
	}
	uncounted = mistake{
		"what counts the effects does not see this one, or an error was ignored, be it in a goroutine that uses the tx too late",
		"compare the effects that Break was given with what the handler writes",
	}
	swallowed = mistake{
		"the handler returned nil although something in it had failed: an error was logged or ignored, or a panic recovered",
		"return the error, so that the message is delivered again",
	}
	otherMemory = mistake{
		"a delivery failed, and the next one was acked without the work: something outside of the transaction, such as memory " +
			"or a cache, had the message down as done",
		"leave it to the Guard to know which messages are done",
	}
	acksInFlight = mistake{
		"deliver returned nil for txidem.ErrInFlight: another delivery had the message, and failed after that ack",
		"return that error, and have the message delivered again: txidem.Settle says when",
	}
	unseen = mistake{
		"the effect is in no transaction that was seen: a call, a mail, memory, another database, or " +
			"a connection that was closed since",
		useTx + "; what no transaction can hold needs txidem.WrapLease, and may still repeat",
	}
)

// doubled names the mistake of a handler whose effect was there again.
func (e evidence) doubled() mistake {
	m, found := e.elsewhere()
	if !found {
		return unseen
	}
	return m
}

// lost names the mistake of a handler whose effect was missing.
func (s *shot) lost() mistake {
	m, found := s.clean.elsewhere()
	switch {
	case found:
		return m
	case s.gone:
		return acksInFlight
	case s.failed:
		return otherMemory
	default:
		return swallowed
	}
}

// repeated names the mistake of a handler whose effect was there again without any fault, after the copy has sent these.
func (e evidence) repeated(copied []statement) mistake {
	m, found := e.elsewhere()
	switch {
	case found:
		return m
	case slices.ContainsFunc(copied, statement.looks):
		return duplicateIgnored
	default:
		return otherID
	}
}

// elsewhere looks for an effect outside of the transaction that claims the message: a write, or else the call of a function.
func (e evidence) elsewhere() (m mistake, found bool) {
	if len(e.sent) == 0 && e.borrowed {
		return otherPool, true
	}
	if m, found = e.outsideOfClaim(isWrite); !found {
		m, found = e.outsideOfClaim(isCall)
	}
	return m, found
}

// outsideOfClaim looks for such a statement.
func (e evidence) outsideOfClaim(such func(text string) bool) (m mistake, found bool) {
	for _, text := range e.outside {
		if such(text) {
			return e.past(statement{text: text}), true
		}
	}
	claim := e.claim()
	switch {
	case claim < 0 && e.guarded():
		return emptyID, true
	case claim < 0:
		return noGuard, true
	}
	for i, s := range e.sent {
		if s.part() == atHandler && such(s.text) && !s.with(e.sent[claim]) {
			return e.beside(i, claim), true
		}
	}
	return mistake{}, false
}

// past is a write that did not go by the pool that the delivery was given.
func (e evidence) past(write statement) mistake {
	way := "a connection of its own"
	if e.borrowed {
		way = "a pool from outside of the handler, in a variable, a field or a closure"
	}
	return mistake{write.String() + " goes by " + way + ", not in the transaction of the claim", useTx}
}

// beside is a write by the right pool, but in another transaction than the claim's.
func (e evidence) beside(write, claim int) mistake {
	text, of := e.sent[write].String(), e.sent[claim]
	open := false // the claim's transaction, when the write is sent
	for _, s := range e.sent[write:] {
		open = open || s.with(of)
	}
	switch {
	case open && claim < write:
		return mistake{text + " goes by the pool, beside the transaction of the claim", useTx}
	case open:
		return mistake{text + " is committed before the message is remembered", useWrap}
	case of.marks(): // Remember does not
		return mistake{text + " comes after the transaction of the claim: from a goroutine that goes on", useTx}
	default:
		return mistake{text + " comes after the message was remembered", useWrap}
	}
}

// endsTransaction names the statement that does so.
func endsTransaction(sent []statement) mistake {
	if i := slices.IndexFunc(sent, statement.ends); i >= 0 {
		return mistake{sent[i].String() + " ends the transaction that it is in", "leave COMMIT to the Guard; use savepoints"}
	}
	return mistake{}
}
