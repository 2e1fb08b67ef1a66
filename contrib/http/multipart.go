package idempotent

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/textproto"
	"net/url"
	"slices"
	"strings"
)

// hashParts returns a hash of a multipart request that leaves out its boundary, which clients generate anew for a retry. It
// returns nil unless the body is well-formed multipart.
func (c *call) hashParts() []byte {
	mediaType, params, err := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	if err != nil || !strings.HasPrefix(mediaType, "multipart/") {
		return nil
	}
	parts, sum := multipart.NewReader(bytes.NewReader(c.body), params["boundary"]), c.newHash()
	for n := 0; ; n++ {
		part, err := parts.NextRawPart()
		if err == io.EOF && n > 0 { // a wrapped EOF is a truncated body
			return sum.Sum(nil)
		}
		if err != nil || hashPart(sum, part.Header, part) != nil {
			return nil
		}
	}
}

// hashForm adds a parsed multipart form to sum.
func hashForm(sum hash.Hash, form *multipart.Form) error {
	sum.Write([]byte(url.Values(form.Value).Encode()))
	for _, name := range slices.Sorted(maps.Keys(form.File)) {
		for _, upload := range form.File[name] {
			file, err := upload.Open()
			if err != nil {
				return err
			}
			if err := errors.Join(hashPart(sum, upload.Header, file), file.Close()); err != nil {
				return err
			}
		}
	}
	return nil
}

func hashPart(sum hash.Hash, header textproto.MIMEHeader, content io.Reader) error {
	inner := sha256.New()
	_, err := io.Copy(inner, content)
	sum.Write(fmt.Appendf(nil, "\n%s %x", url.Values(header).Encode(), inner.Sum(nil)))
	return err
}

// partsNote marks a stored response with the hash of its request's parts. The fingerprint stays a hash of the raw body, which
// is what the previous release stores and compares.
func (c *call) partsNote() note { return note(fmt.Sprintf("parts %x", c.parts)) }

// sameParts reports whether a stored response belongs to a request with the same parts.
func (c *call) sameParts(stored []byte) bool {
	var a answer
	return json.Unmarshal(stored, &a) == nil && a.has(c.partsNote())
}
