package txidemtest

import "slices"

// mistake is what a handler does wrong, and what to do about it.
type mistake struct{ cause, next string }

// What there is to do about most of them.
const (
	useTx   = "write through the tx passed to the handler"
	useWrap = "commit the effect and the record together: use txidem.Wrap, or Guard.ClaimTx in your own transaction"
)

// The mistakes that need no statement to be named.
var (
	leftOpen = mistake{
		"a code path in the handler leaves a transaction, rows or a pool connection open",
		"release them on every path: defer tx.Rollback(ctx), defer rows.Close(), defer conn.Release()",
	}
	ignoresContext = mistake{
		"a statement uses a context that is not derived from the handler's, such as context.Background()",
		"pass the handler's ctx to every blocking call",
	}
	otherPool = mistake{
		"the delivery used the pool passed to Break instead of the pool passed to deliver",
		"build the Guard and the handler's other dependencies from deliver's pool argument",
	}
	duplicateIgnored = mistake{
		"the claim reported a duplicate, but the handler did its work anyway",
		"check what ClaimTx returns, and skip the work if it is txidem.Duplicate",
	}
	expectsProcessed = mistake{
		"the handler does its work only if ClaimTx or ClaimSQL returns txidem.Processed, which they never do: " +
			"a new message is txidem.Claimed",
		"remove the comparison with txidem.Processed, and do the work unless the outcome is txidem.Duplicate",
	}
	otherID = mistake{
		"the redelivery was claimed as a new message: the id or the Guard's Consumer changes between deliveries",
		"generate the id in the producer, read it from the message, and use a fixed Consumer",
	}
	sharedID = mistake{
		"it was treated as a duplicate of the first: the handler uses an id that messages share, such as an account id",
		"use an id that is unique to each message",
	}
	noGuard = mistake{
		"no Guard claims the message, and checking before writing does not stop concurrent duplicates",
		useWrap,
	}
	emptyID = mistake{
		"the Guard received an empty id, so it ran the handler without deduplication",
		"read the id from the message, and set Config.RequireID to reject empty ids",
	}
	goesOn = mistake{
		"the work is done by a goroutine that outlives the handler",
		useTx + ", and finish before the handler returns",
	}
	uncounted = mistake{
		"the effects function does not count this effect, or an error was ignored, " +
			"possibly in a goroutine that uses tx after the handler returns",
		"compare the effects function with what the handler writes",
	}
	swallowed = mistake{
		"the handler returned nil although an operation failed: it logged or ignored an error, or recovered a panic",
		"return the error so that the message is redelivered",
	}
	otherMemory = mistake{
		"a delivery failed and its redelivery skipped the work: state outside the transaction, " +
			"such as a map or a cache, already marked the message as processed",
		"remove that check and rely on the Guard to detect duplicates",
	}
	acksInFlight = mistake{
		"deliver returned nil for txidem.ErrInFlight, and the delivery in progress failed after that ack",
		"return the error so that the message is redelivered; txidem.Settle computes the delay",
	}
	unseen = mistake{
		"the effect is outside every observed transaction: it may be an API call, an email, in-memory state, " +
			"or a write to another database or on a connection that is now closed",
		useTx + "; for effects outside the database use txidem.WrapLease, which is at-least-once",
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
	way := "a separate connection"
	if e.borrowed {
		way = "a pool captured in a variable, field or closure"
	}
	return mistake{write.String() + " runs on " + way + ", outside the claim's transaction", useTx}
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
		return mistake{text + " runs on the pool, outside the claim's transaction", useTx}
	case open:
		return mistake{text + " is committed before the message is recorded", useWrap}
	case of.marks(): // Remember does not
		return mistake{text + " runs after the claim's transaction, in a goroutine that outlives the handler", useTx}
	default:
		return mistake{text + " runs after the message is recorded", useWrap}
	}
}

// endsTransaction names the statement that does so.
func endsTransaction(sent []statement) mistake {
	if i := slices.IndexFunc(sent, statement.ends); i >= 0 {
		return mistake{sent[i].String() + " ends the handler's transaction", "let the Guard commit; nest with savepoints"}
	}
	return mistake{}
}
