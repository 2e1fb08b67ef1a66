package idempotent

import (
	"io"
	"reflect"
)

// isServerBody reports whether the body is still the server's own reader. One that middleware has substituted, to decompress
// it for example, can be complete although it is shorter than ContentLength.
func isServerBody(body io.Reader) bool {
	switch reflect.TypeOf(body).String() {
	case "*http.body", "*http.expectContinueReader", "*http.http2requestBody", "*http2.requestBody":
		return true
	default:
		return false
	}
}

// dataTrail names, for each of net/http's types, the field that leads to a value which stays zero unless body data arrives.
var dataTrail = map[string]string{
	"*http.maxBytesReader":       "r",
	"*http.expectContinueReader": "readCloser",
	"*http.body":                 "src",
	"*internal.chunkedReader":    "buf", // holds the CRLF that follows a chunk's data
	"*http.http2requestBody":     "stream",
	"*http.http2stream":          "bodyBytes",
	"*http2.requestBody":         "stream",
	"*http2.stream":              "bodyBytes",
}

// receivedData reports whether a body of unknown length, read to its end, contained any data. net/http has no API for that, so
// this inspects its unexported fields. known is false for any other reader, and if those fields are renamed.
func receivedData(body io.Reader) (received, known bool) {
	v := reflect.ValueOf(body)
	for v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Struct {
		v = v.Elem().FieldByName(dataTrail[v.Type().String()])
		if v.Kind() == reflect.Array || v.CanInt() {
			return !v.IsZero(), true
		}
		if v.Kind() == reflect.Interface {
			v = v.Elem()
		}
	}
	return false, false
}
