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
		Detail: "Send a unique Idempotency-Key header with this request, and reuse it for retries.",
	}
	malformedKey = problem{
		Status: http.StatusBadRequest, Title: "Idempotency-Key is malformed",
		Detail: "Send one key of 1 to 255 printable ASCII characters. Quote it if it contains a space or any of \" , ; \\.",
	}
	expiredKey = problem{
		Status: http.StatusBadRequest, Title: "Idempotency-Key is out of date",
		Detail: "The key's timestamp is missing, too old or in the future, so the server cannot detect a duplicate.",
	}
	usedKey = problem{
		Status: http.StatusUnprocessableEntity, Title: "Idempotency-Key is already used",
		Detail: "This key was used for a different request. Resend the original request unchanged, or use a new key.",
	}
	unverifiedRetry = problem{
		Status: usedKey.Status, Title: usedKey.Title,
		Detail: "A request was processed under this key. The server cannot tell whether this is the same one, because its " +
			"middleware consumed the body. A new key would process it again.",
	}
	outstanding = problem{
		Status: http.StatusConflict, Title: "A request is outstanding for this Idempotency-Key",
		Detail: "The original request is still in progress. Retry later with the same key.",
	}
	unknownCaller = problem{
		Status: http.StatusForbidden, Title: "Caller is not known",
		Detail: "An Idempotency-Key requires an identified caller. Authenticate and retry.",
	}
	longBody = problem{
		Status: http.StatusRequestEntityTooLarge, Title: "Request is too large",
		Detail: "The request body exceeds the server's size limit.",
	}
	brokenBody = problem{
		Status: http.StatusBadRequest, Title: "Request is incomplete",
		Detail: "The server could not read the whole request body. Retry with the same key.",
	}
	spentBody = problem{
		Status: http.StatusInternalServerError, Title: "Request was read before",
		Detail: "The server's middleware consumed the request body before the Idempotency-Key check and did not restore it.",
	}
	failed = problem{
		Status: http.StatusInternalServerError, Title: "Request failed",
		Detail: "No changes were stored. You can retry with the same Idempotency-Key.",
	}
	unavailable = problem{
		Status: http.StatusServiceUnavailable, Title: "Answer is not available",
		Detail: "Retry with the same Idempotency-Key. If the request was processed, the retry returns its response.",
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
