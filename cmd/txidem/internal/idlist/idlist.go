// Package idlist reads lists of message ids as editors, spreadsheets and psql save them.
package idlist

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"github.com/txidem/txidem-go/txidem"
)

// maxListBytes limits the size of a list, as UTF-8.
const maxListBytes = 256 << 20

// ErrInvalid marks an error in the content of a list, as opposed to a failure to read it.
var ErrInvalid = errors.New("invalid id list")

var errLongID = fmt.Errorf("exceeds the id limit of %d bytes", txidem.MaxID)

// Check returns why no message can have this id, as the predicate of a sentence.
func Check(id string) error {
	switch {
	case id == "":
		return errors.New("is empty")
	case len(id) > txidem.MaxID:
		return errLongID
	case !utf8.ValidString(id) || strings.ContainsRune(id, 0):
		return errors.New("is not valid text: convert it to UTF-8")
	default:
		return nil
	}
}

// Read returns one id per line, verbatim, and skips blank lines. It reads UTF-8 and UTF-16 with LF, CRLF or CR line ends,
// and stops reading at the first invalid line or as soon as the list is too long.
func Read(r io.Reader, maxIDs int) ([]string, error) {
	text, isUTF16 := decode(r)
	lines := bufio.NewScanner(text)
	lines.Split(scanLines)
	var ids []string
	var store chunks
	line, size := 1, 0
	for ; lines.Scan(); line++ {
		id := store.add(lines.Bytes())
		if size += len(id) + 1; size > maxListBytes {
			return nil, fmt.Errorf("%w: it is larger than %d MiB: split it", ErrInvalid, maxListBytes>>20)
		}
		switch err := Check(id); {
		case strings.TrimSpace(id) == "":
		case err != nil:
			return nil, fmt.Errorf("%w: line %d %w", ErrInvalid, line, err)
		case isUTF16 && strings.ContainsRune(id, utf8.RuneError):
			return nil, fmt.Errorf("%w: line %d is not valid UTF-16: the file may be truncated", ErrInvalid, line)
		case len(ids) == maxIDs:
			return nil, fmt.Errorf("%w: it has more than %d ids: split it", ErrInvalid, maxIDs)
		default:
			ids = append(ids, id)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return nil, fmt.Errorf("%w: line %d %w: put one id on each line", ErrInvalid, line, errLongID)
	}
	return ids, lines.Err()
}

// chunks stores many short strings in few allocations, which saves memory and garbage collection time.
type chunks struct{ current strings.Builder }

func (c *chunks) add(text []byte) string {
	const chunkSize = 64 << 10
	if c.current.Len()+len(text) > c.current.Cap() {
		c.current.Reset()
		c.current.Grow(chunkSize)
	}
	start := c.current.Len()
	c.current.Write(text)
	return c.current.String()[start:]
}

// decode returns the input as UTF-8 without a byte order mark. UTF-16 without one is recognized by the zero bytes in its
// first two characters.
func decode(r io.Reader) (text io.Reader, isUTF16 bool) {
	const utf8BOM = "\ufeff"
	input := bufio.NewReader(r)
	start, _ := input.Peek(4) // a lasting read error occurs again in Read
	zerosAt := func(i int) bool { return len(start) == 4 && start[i] == 0 && start[i+2] == 0 }
	switch {
	case bytes.HasPrefix(start, []byte("\xff\xfe")), zerosAt(1):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(input), true
	case bytes.HasPrefix(start, []byte("\xfe\xff")), zerosAt(0):
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewDecoder().Reader(input), true
	case bytes.HasPrefix(start, []byte(utf8BOM)):
		_, _ = input.Discard(len(utf8BOM)) // it is buffered
	}
	return input, false
}

// scanLines is bufio.ScanLines, except that a lone CR also ends a line.
func scanLines(data []byte, atEOF bool) (advance int, token []byte, err error) {
	if i := bytes.IndexAny(data, "\r\n"); i >= 0 && i+1 < len(data) && data[i] == '\r' && data[i+1] != '\n' {
		return i + 1, data[:i], nil
	}
	return bufio.ScanLines(data, atEOF)
}
