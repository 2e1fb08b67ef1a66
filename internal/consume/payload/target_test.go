package payload_test

import (
	"bytes"
	"encoding/json"
	"testing"
)

// lenient, strict and archived have an UnmarshalJSON that knows no wrapper.
type (
	lenient  payment
	strict   payment
	archived struct {
		payment
		raw string
	}
)

func (l *lenient) UnmarshalJSON(body []byte) error { return json.Unmarshal(body, (*payment)(l)) }

func (s *strict) UnmarshalJSON(body []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	return decoder.Decode((*payment)(s))
}

func (a *archived) UnmarshalJSON(body []byte) error {
	a.raw = string(body)
	return json.Unmarshal(body, &a.payment)
}

// fromSNS unwraps a notification, takes its id, and panics on other objects.
type fromSNS payment

func (p *fromSNS) UnmarshalJSON(body []byte) error {
	var n map[string]any
	if err := json.Unmarshal(body, &n); err != nil {
		return err
	}
	err := json.Unmarshal([]byte(n["Message"].(string)), (*payment)(p))
	p.ID = n["MessageId"].(string)
	return err
}

type paymentEvent struct {
	ID     string
	Detail payment
}

type fromEvent payment

func (p *fromEvent) UnmarshalJSON(body []byte) error {
	var e paymentEvent
	err := json.Unmarshal(body, &e)
	*p = fromEvent{ID: e.ID, Cents: e.Detail.Cents}
	return err
}

func TestCustomUnmarshalers(t *testing.T) {
	t.Parallel()
	decodes(t, sns(event(plain)), strict(paid))
	decodes(t, sns(event(plain)), archived{paid, plain})
	decodes(t, sns(plain), fromSNS{ID: "n", Cents: 5})
	decodes(t, sns(event(plain)), fromEvent{ID: "e", Cents: 5})
	rejects[fromEvent](t, event(`{"id":"a","cents":"5"}`), "does not match")
}

func TestTypesThatReadTheWrapperKeepIt(t *testing.T) {
	t.Parallel()
	const mail = `{"subject":"s","message":"m"}`
	decodes(t, sns(mail), struct{ Subject, Message, Receipt string }{Message: mail})
	decodes(t, confirmation, struct{ Type, Message string }{"SubscriptionConfirmation", "Confirm"})
	decodes(t, sns(event(plain)), paymentEvent{"e", paid})
	decodes(t, event("{}"), struct{ ID, Time string }{"e", "noon"})
	decodes(t, event("{}"), struct{}{})
	decodes(t, event(plain), struct {
		payment `json:"detail"`
	}{paid})
	decodes(t, cloudEvent, struct{ Data payment }{paid})
	decodes(t, cloudEvent, struct{ ID, Type string }{"e", "paid"})
	decodes(t, connect, struct{ Payload payment }{paid})
	decodes(t, s3Test, struct{ Event, Records string }{Event: "s3:TestEvent"})
}

func TestUntypedMessagesGetTheWholeBody(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		sns(plain), event(plain), cloudEvent, connect, confirmation, s3Test, pointer, "null", `{"schema":null,"payload":null}`,
	} {
		var want map[string]any
		if err := json.Unmarshal([]byte(body), &want); err != nil {
			t.Fatal(err)
		}
		decodes(t, body, want)
		decodes(t, body, json.RawMessage(body))
	}
}

func TestPayloadsThatShareNamesWithTheWrapper(t *testing.T) {
	t.Parallel()
	type note struct {
		ID      string `json:"id"`
		Type    string `json:"type"`
		Message string `json:"message"`
	}
	decodes(t, sns(`{"id":"a","type":"t","message":"m"}`), note{"a", "t", "m"})
	decodes(t, sns(plain), note{ID: "a"})
	rejects[note](t, sns("hello"), "not valid JSON")
	rejects[note](t, confirmation, "subscription confirmation")
	decodes(t, event(`{"id":"a","account":"x"}`), struct{ ID, Account string }{"a", "x"})
	rejects[struct{ ID, Account string }](t, event(plain), "matches both")
}

func TestWrapperTypesWithOtherFields(t *testing.T) {
	t.Parallel()
	type typedEvent struct {
		ID, Type string
		Detail   payment
	}
	type notification struct{ MessageID, Message, ID string }
	type tick struct{ ID, DetailType string }
	type change struct{ ID, Op, Note string }
	type signal struct{ ID, Type, Tenant string }
	decodes(t, event(`{"id":"a","type":"card","cents":5}`), typedEvent{ID: "e", Detail: paid})
	decodes(t, sns(plain), notification{MessageID: "n", Message: plain})
	decodes(t, event(`{}`), tick{ID: "e"})
	decodes(t, `{"id":"a","op":"edit","source":"ui","before":1,"after":2}`, change{ID: "a", Op: "edit"})
	decodes(t, `{"specversion":"1.0","id":"e","source":"/shop","type":"paid"}`, signal{ID: "e", Type: "paid"})
}

func TestSparsePayloads(t *testing.T) {
	t.Parallel()
	type chat struct{ MessageID, Message, To string }
	rejects[chat](t, sns(`{"messageId":"a","message":"hi"}`), "matches both")
	decodes(t, sns(`{"cents":0}`), payment{})
}
