package natstx

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The headers that a dead letter has in addition to the message's own.
const (
	HeaderError    = "Txidem-Error"    // why the message was dead-lettered
	HeaderSubject  = "Txidem-Subject"  // its subject in the source stream
	HeaderStream   = "Txidem-Stream"   // the source stream
	HeaderSequence = "Txidem-Sequence" // its sequence number in that stream
	HeaderConsumer = "Txidem-Consumer" // the consumer that gave up
	HeaderMsgID    = "Txidem-Msg-Id"   // its original Nats-Msg-Id, if it had one
)

const (
	// The dead-letter stream would obey headers such as Nats-TTL and Nats-Rollup, so a letter has them under another prefix.
	// Both have the same length, so that a message at the size limit still fits.
	serverPrefix  = "Nats-"
	escapedPrefix = "Txdm-"
	escapedID     = escapedPrefix + "Msg-Id"

	// headerEscaped holds "name:value" for each header whose name nats.go receives but refuses to send.
	headerEscaped = "Txidem-Header"
)

// letterHeaders returns the headers for a dead letter: complete, then with only the subject added, then with nothing added.
// original has been through restore.
func (m *message) letterHeaders(original nats.Header, reason string) []nats.Header {
	bare := escape(original)
	short := maps.Clone(bare)
	short.Set(HeaderSubject, m.msg.Subject())
	full := maps.Clone(short)
	full.Set(HeaderError, reason)
	full.Set(HeaderStream, m.meta.Stream)
	full.Set(HeaderSequence, strconv.FormatUint(m.meta.Sequence.Stream, 10))
	full.Set(HeaderConsumer, m.meta.Consumer)
	full.Set(jetstream.MsgIDHeader, m.letterID())
	if id, ok := full[escapedID]; ok {
		full[HeaderMsgID] = id
		full.Del(escapedID)
	}
	return []nats.Header{full, short, bare}
}

// escape returns headers that are safe to publish, without the description of an earlier failure.
func escape(original nats.Header) nats.Header {
	escaped := nats.Header{}
	for name, values := range original {
		switch rest, isServer := strings.CutPrefix(name, serverPrefix); {
		case strings.ContainsFunc(name, unsendable):
			for _, value := range values {
				escaped.Add(headerEscaped, name+":"+value)
			}
		case isServer:
			escaped[escapedPrefix+rest] = values
		default:
			escaped[name] = values
		}
	}
	for _, name := range []string{HeaderError, HeaderSubject, HeaderStream, HeaderSequence, HeaderConsumer, HeaderMsgID} {
		escaped.Del(name)
	}
	return escaped
}

func unsendable(r rune) bool {
	return r < '!' || r > '~' || strings.ContainsRune(`"()/,:;<=>?@[\]{}`, r)
}

// restore returns a copy of the headers with the changes of letterHeaders undone. The description of the failure stays.
func restore(stored nats.Header, subject string) nats.Header {
	header := clone(stored)
	for name := range stored {
		if rest, ok := strings.CutPrefix(name, escapedPrefix); ok {
			header[serverPrefix+rest] = header[name]
			header.Del(name)
		}
	}
	for _, line := range stored[headerEscaped] {
		name, value, _ := strings.Cut(line, ":")
		header.Add(name, value)
	}
	header.Del(headerEscaped)
	setID(header, originalID(stored, subject))
	return header
}

func clone(header nats.Header) nats.Header {
	header = maps.Clone(header)
	for name, values := range header {
		header[name] = slices.Clone(values)
	}
	return header
}
