package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/jackc/pgx/v5"

	idempotent "github.com/txidem/txidem-go/contrib/http"
	"github.com/txidem/txidem-go/txidem"
)

type request struct{ key, caller, body string }

func (r request) send(ctx context.Context, g *txidem.Guard, h idempotent.Handler) *httptest.ResponseRecorder {
	middleware := must(idempotent.New(g, &idempotent.Config{Scope: func(*http.Request) string { return r.caller }}))
	req := httptest.NewRequestWithContext(ctx, http.MethodPost, "/charges?currency=eur", strings.NewReader(r.body))
	req.Header.Set("Content-Type", "application/json")
	if r.key != "" {
		req.Header.Set("Idempotency-Key", r.key)
	}
	response := httptest.NewRecorder()
	response.Header().Set("Removed", "by the handler")
	middleware.Handle(h)(response, req)
	return response
}

// respond uses every part of a stored response: repeated, removed and non-UTF-8 headers, and a binary body.
func respond(status int, err error) idempotent.Handler {
	return func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
		w.Header()["Link"] = []string{"a", "b"}
		w.Header().Set("Latin1", "\xfc")
		w.Header().Del("Removed")
		w.WriteHeader(status)
		must(w.Write([]byte("charged\xff")))
		return err
	}
}

func (a app) httpStatuses(ctx context.Context) {
	g, created := a.guard(), respond(http.StatusCreated, nil)
	mustLease(ctx, g, idempotent.MessageID("alice", "held"))
	try := func(name fact, g *txidem.Guard, r request, h idempotent.Handler) {
		reportResponse("HTTP, "+name, r.send(ctx, g, h))
	}
	try("new", g, request{"a", "alice", ""}, created)
	try("repeated", g, request{"a", "alice", ""}, created)
	try("quoted key", g, request{`"a"`, "alice", ""}, created)
	try("other body", g, request{"a", "alice", "{}"}, created)
	try("other caller", g, request{"a", "bob", ""}, created)
	try("no caller", g, request{"a", "", ""}, created)
	try("no key", g, request{"", "alice", ""}, created)
	try("malformed key", g, request{"a b", "alice", ""}, created)
	try("in flight", g, request{"held", "alice", ""}, created)
	try("large body", g, request{"b", "alice", strings.Repeat("x", idempotent.DefaultMaxBody+1)}, created)
	try("required key", a.guard(func(c *txidem.Config) { c.RequireID = true }), request{"", "alice", ""}, created)
	try("no table", a.guard(func(c *txidem.Config) { c.Table = "missing" }), request{"b", "alice", ""}, created)
	try("too old", a.guard(messageAge(2*retention)), request{"b", "alice", ""}, created)
	try("handler fails", g, request{"b", "alice", ""}, respond(http.StatusOK, errHandler))
	for _, status := range []int{http.StatusPaymentRequired, http.StatusBadGateway} {
		key := fmt.Sprint(status)
		try(fact("status "+key), g, request{key, "alice", ""}, respond(status, nil))
		try(fact("repeated after "+key), g, request{key, "alice", ""}, created)
	}
}

func reportResponse(name fact, response *httptest.ResponseRecorder) {
	header := response.Header()
	name.is(response.Code, header["Content-Type"], "replayed:", header["Idempotent-Replayed"], "retry:", header["Retry-After"])
	if header.Get("Content-Type") == "application/problem+json" {
		var problem map[string]any
		check(json.Unmarshal(response.Body.Bytes(), &problem))
		for key, value := range problem {
			(name + fact(", key "+key)).is(fmt.Sprintf("%T", value))
		}
	}
}
