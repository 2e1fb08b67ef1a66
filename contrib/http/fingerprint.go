package idempotent

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"hash"
)

// identify sets the fingerprint, a hash of the method, target and body. Where outer middleware has consumed the body, the
// form that it parsed stands in for it. Without one the fingerprint is random, so that no other request can match.
func (c *call) identify() error {
	c.parts = c.hashParts()
	sum := c.newHash()
	switch {
	case c.parts == nil && c.hasMultipartForm():
		if err := hashForm(sum, c.r.MultipartForm); err != nil {
			return err
		}
	case len(c.body) == 0 && len(c.r.PostForm) > 0:
		sum.Write([]byte(c.r.PostForm.Encode()))
	case c.consumed():
		c.parts, c.unverified = nil, true
		sum.Write([]byte(rand.Text()))
	default:
		sum.Write(c.body)
	}
	c.fingerprint = sum.Sum(nil)
	return nil
}

// newHash starts a hash of the request. Its input is a stored format.
func (c *call) newHash() hash.Hash {
	sum := sha256.New()
	sum.Write(fmt.Appendf(nil, "%s %q\n", c.r.Method, cmp.Or(c.r.RequestURI, c.r.URL.RequestURI())))
	return sum
}

func (c *call) hasMultipartForm() bool {
	form := c.r.MultipartForm
	return form != nil && len(form.Value)+len(form.File) > 0
}

// consumed reports whether outer middleware appears to have read some of the body without restoring it.
func (c *call) consumed() bool {
	blank := len(bytes.TrimSpace(c.body)) == 0 // a JSON decoder can leave the final newline
	if c.r.ContentLength < 0 {
		if received, known := receivedData(c.r.Body); known && len(c.body) == 0 {
			return received
		}
		streamed := c.r.MultipartForm != nil && !c.hasMultipartForm() // set by Request.MultipartReader
		return streamed || blank && c.r.Header.Get("Content-Type") != ""
	}
	return int64(len(c.body)) < c.r.ContentLength && (blank || isServerBody(c.r.Body))
}
