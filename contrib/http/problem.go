package idempotent

import (
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/txidem/txidem-go/txidem"
)

// problem is an answer of the middleware's own, in the form of RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Title  string `json:"title"`
	Detail string `json:"detail"`

	after time.Duration // when to repeat the request; 0: not said
}

var (
	missingKey = problem{
		Status: http.StatusBadRequest, Title: "Idempotency-Key is missing",
		Detail: "This request needs a key of its own in the header Idempotency-Key, and the same one when it is repeated.",
	}
	malformedKey = problem{
		Status: http.StatusBadRequest, Title: "Idempotency-Key is malformed",
		Detail: "Send one key of 1 to 255 characters of ASCII, in quotes, or else without any of space \" , ; \\.",
	}
	expiredKey = problem{
		Status: http.StatusBadRequest, Title: "Idempotency-Key is out of date",
		Detail: "By the time in the key it cannot be told whether this request was answered before.",
	}
	usedKey = problem{
		Status: http.StatusUnprocessableEntity, Title: "Idempotency-Key is already used",
		Detail: "Another request was answered under this key. Repeat that one as it was, or take a new key.",
	}
	unverifiedRetry = problem{
		Status: usedKey.Status, Title: usedKey.Title,
		Detail: "A request was processed under this key. The server cannot tell whether this is the same one, because its " +
			"middleware consumed the body. A new key would process it again.",
	}
	outstanding = problem{
		Status: http.StatusConflict, Title: "A request is outstanding for this Idempotency-Key",
		Detail: "Repeat the request later to get its answer.",
	}
	unknownCaller = problem{
		Status: http.StatusForbidden, Title: "Caller is not known",
		Detail: "An Idempotency-Key belongs to somebody, and this request does not say to whom.",
	}
	longBody = problem{
		Status: http.StatusRequestEntityTooLarge, Title: "Request is too large",
		Detail: "The body is longer than is accepted.",
	}
	brokenBody = problem{
		Status: http.StatusBadRequest, Title: "Request is incomplete",
		Detail: "The body could not be read to its end.",
	}
	spentBody = problem{
		Status: http.StatusInternalServerError, Title: "Request was read before",
		Detail: "Something in front of the check of the Idempotency-Key has read the body, and has not put it back.",
	}
	failed = problem{
		Status: http.StatusInternalServerError, Title: "Request failed",
		Detail: "Nothing of it was stored. It can be repeated under the same Idempotency-Key.",
	}
	unavailable = problem{
		Status: http.StatusServiceUnavailable, Title: "Answer is not available",
		Detail: "Repeat it under the same Idempotency-Key: if it was processed after all, its answer is given then.",
	}
)

func (p *problem) send(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/problem+json")
	if p.after > 0 {
		seconds := (p.after + time.Second - 1) / time.Second
		w.Header().Set("Retry-After", strconv.Itoa(int(seconds)))
	}
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // the client may be gone
}

// fail answers a request that ended in an error.
func fail(w http.ResponseWriter, c *call, err error) {
	var own *failure
	if errors.As(err, &own) && own.answer.Status >= 400 {
		own.answer.send(w)
		return
	}
	p := problemOf(err, own != nil, c.r.Context().Err() != nil)
	if p == usedKey && c.unverified {
		p = unverifiedRetry
	}
	if p.Status == http.StatusConflict || p.Status == http.StatusServiceUnavailable {
		p.after = max(txidem.RetryAfter(err), time.Second)
	}
	p.send(w)
}

// problemOf finds out what an error means to the client. own says that it is the handler's, and late that the request is
// over.
func problemOf(err error, own, late bool) problem {
	switch {
	case late:
		return unavailable
	case own:
		return failed
	case errors.Is(err, txidem.ErrInFlight):
		return outstanding
	case errors.Is(err, txidem.ErrFingerprintMismatch):
		return usedKey
	case errors.Is(err, txidem.ErrInvalidID):
		return missingKey
	case errors.Is(err, txidem.ErrTooOld), errors.Is(err, txidem.ErrFromFuture), errors.Is(err, txidem.ErrNoMessageTime):
		return expiredKey
	case txidem.Retryable(err):
		return unavailable
	default:
		return failed
	}
}
