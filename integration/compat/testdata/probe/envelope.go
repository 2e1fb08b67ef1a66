package main

import (
	"encoding/hex"
	"strings"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

const payment = `{"job":"urn:shop:charge","trace_id":"t","data":{"note":"\u00fc<", "cents":1.50},"attempts":1,` +
	`"meta":{"id":"m","queue":"q","lang":"go","schema_version":1,"created_at":1700000000000},` +
	`"dead_letter":{"reason":"failed","error":"e","failed_at":1700000001000,"original_queue":"q","attempts":3,"lang":"go"}}`

func envelopes() {
	e := must(envelope.Decode([]byte(payment)))
	fact("envelope").is(e.ID(), e.CreatedAt().UTC(), hex.EncodeToString(e.Fingerprint()))
	fact("envelope.Encode").is(string(must(envelope.Encode(e))))
	for name, body := range map[fact]string{
		"valid":           payment,
		"truncated":       payment[:20],
		"no job":          strings.Replace(payment, "urn:shop:charge", "", 1),
		"unknown version": strings.Replace(payment, `"schema_version":1`, `"schema_version":99`, 1),
		"two ids":         strings.Replace(payment, `"id":"m"`, `"id":"m","id":"n"`, 1),
	} {
		_, err := envelope.Decode([]byte(body))
		("envelope.Decode, " + name).is(envelope.Accepts([]byte(body)), err)
	}
	fact("TimeOfUUIDv7").is(txidem.TimeOfUUIDv7("0193b0a2-7e1c-7cc3-98c4-dc0c0c07398f"))
	fact("TimeOfULID").is(txidem.TimeOfULID("01ARZ3NDEKTSV4RRFFQ69G5FAV"))
}
