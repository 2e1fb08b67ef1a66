package payload

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"slices"
)

// Misencoding explains a body that is not JSON because it is empty or in a known encoding. Otherwise it returns "".
func Misencoding(body []byte) string {
	switch {
	case len(bytes.TrimSpace(body)) == 0:
		return "the body is empty (check the producer)"
	case hasPrefix(body, "\x1f\x8b", "H4sI"):
		return "the body is gzip-compressed (decompress it in a handler of raw messages)"
	case hasPrefix(body, "\xff\xfe", "\xfe\xff", "\x00\x00\xfe\xff", "{\x00", "[\x00", "\x00{\x00", "\x00[\x00"):
		return "the body is UTF-16 or UTF-32 (make the producer send UTF-8)"
	case len(body) > 5 && body[0] == 0: // a magic byte and a four-byte schema id
		return "the body appears to have schema registry framing (use the registry's deserializer in a handler of raw messages)"
	case isBase64JSON(bytes.Trim(body, `"`)):
		return "the body is base64-encoded JSON (make the producer send plain JSON)"
	}
	return ""
}

// diagnose returns the likely reason why body did not decode, and the next step.
func diagnose(body []byte) string {
	var text string
	switch cause := Misencoding(body); {
	case cause != "":
		return cause
	case !json.Valid(body):
		return "the body is not valid JSON (it is truncated or in another format)"
	case json.Unmarshal(body, &text) == nil && isDocument([]byte(text)):
		return "the body is double-encoded JSON (make the producer encode it once)"
	case body[0] == '[' && bytes.Contains(body, []byte(`S3Pointer"`)):
		return "the body is " + s3Pointer.name + " (" + s3Pointer.remedy + ")"
	}
	return "the JSON body does not match the message type"
}

func hasPrefix(body []byte, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return bytes.HasPrefix(body, []byte(p)) })
}

func isDocument(text []byte) bool {
	return hasPrefix(bytes.TrimSpace(text), "{", "[") && json.Valid(text)
}

func isBase64JSON(text []byte) bool {
	decoded, err := base64.StdEncoding.AppendDecode(nil, text)
	return err == nil && isDocument(decoded)
}
