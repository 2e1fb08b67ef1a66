package payload_test

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/consume/payload"
	"github.com/txidem/txidem-go/txidem/envelope"
)

type payment struct {
	ID    string `json:"id"`
	Cents int    `json:"cents"`
}

const (
	plain        = `{"id":"a","cents":5}`
	cloudEvent   = `{"specversion":"1.0","id":"e","source":"/shop","type":"paid","data":` + plain + `}`
	connect      = `{"schema":{"type":"struct"},"payload":` + plain + `}`
	confirmation = `{"Type":"SubscriptionConfirmation","TopicArn":"arn","Message":"Confirm","SubscribeURL":"u","Token":"t"}`
	s3Test       = `{"Service":"Amazon S3","Event":"s3:TestEvent","Bucket":"b"}`
	pointer      = `{"s3BucketName":"b","s3Key":"k"}`
)

var paid = payment{ID: "a", Cents: 5}

func sns(message string) string {
	return `{"Type":"Notification","MessageId":"n","TopicArn":"arn","Timestamp":"2026-01-01T00:00:00Z","Message":` +
		strconv.Quote(message) + `,"MessageAttributes":{"s":{"Type":"String","Value":"text"},"b":{"Type":"Binary","Value":"AP8="}}}`
}

func event(detail string) string {
	return `{"version":"0","id":"e","detail-type":"paid","source":"shop","account":"1","time":"noon","detail":` + detail + `}`
}

func decodes[M any](t *testing.T, body string, want M) {
	t.Helper()
	got, _, err := payload.Decode[M]([]byte(body))
	assert.NoError(t, err, body)
	assert.Equal(t, want, got, body)
}

func rejects[M any](t *testing.T, body, cause string) {
	t.Helper()
	got, _, err := payload.Decode[M]([]byte(body))
	assert.ErrorContains(t, err, cause, "%T from %q", got, body)
	assert.Zero(t, got)
}

func TestUnwraps(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		plain, "\ufeff" + plain + "\r\n", sns(plain), event(plain), "\ufeff" + sns("\ufeff"+plain),
		sns(event(plain)), event(sns(plain)), sns(sns(plain)),
		`{"id":"a","cents":5,"schema":1,"payload":{},"TopicArn":"arn","s3BucketName":"b","s3Key":"k"}`,
	} {
		decodes(t, body, paid)
		decodes(t, body, &paid)
		decodes(t, body, struct{ payment }{paid})
		decodes(t, body, lenient(paid))
	}
	decodes(t, sns("["+plain+"]"), []payment{paid})
}

func TestNamesTheCause(t *testing.T) {
	t.Parallel()
	loop := plain
	for range 100 {
		loop = event(loop)
	}
	encoded := base64.StdEncoding.EncodeToString([]byte(plain))
	for _, c := range [][2]string{
		{"", "empty"},
		{"\ufeff\r\n", "empty"},
		{" null\n", "null"},
		{event("null"), "null"},
		{"\xff\xfe{\x00}\x00", "UTF-16"},
		{"{\x00}\x00", "UTF-16"},
		{"\x00{\x00 \x00}", "UTF-16"},
		{"{\"id\":\"\xe9\"}", "not valid UTF-8"},
		{event("{\"id\":\"\xe9\"}"), "not valid UTF-8"},
		{"\x1f\x8b\x08\x00", "gzip"},
		{"\x00\x00\x00\x00\x07" + plain, "schema registry"},
		{strconv.Quote(plain), "double-encoded"},
		{encoded, "base64"},
		{strconv.Quote(encoded), "base64"},
		{plain[:9], "truncated"},
		{`{"id":"a","cents":"5"}`, "does not match"},
		{sns("hello"), "inside an SNS notification: the body is not valid JSON"},
		{event("{}"), "sets no field"},
		{cloudEvent, "CloudEvents"},
		{sns(cloudEvent), "CloudEvents"},
		{connect, "Kafka Connect"},
		{`{"before":null,"after":` + plain + `,"source":{},"op":"c"}`, "Debezium"},
		{confirmation, "subscription confirmation"},
		{s3Test, "S3 test event"},
		{sns(s3Test), "S3 test event"},
		{pointer, "extended client"},
		{`["software.amazon.payloadoffloading.PayloadS3Pointer",` + pointer + "]", "extended client"},
		{loop, "forwarding loop"},
	} {
		rejects[payment](t, c[0], c[1])
		rejects[*payment](t, c[0], c[1])
		rejects[lenient](t, c[0], c[1])
	}
}

func TestReturnsSNSAttributes(t *testing.T) {
	t.Parallel()
	_, attributes, err := payload.Decode[payment]([]byte(sns(event(plain))))
	require.NoError(t, err)
	assert.Equal(t, map[string][]string{"s": {"text"}, "b": {"\x00\xff"}}, attributes)
}

func TestEnvelopeInsideAWrapper(t *testing.T) {
	t.Parallel()
	const body = `{"job":"pay","data":{"cents":5},"meta":{"id":"a","schema_version":1}}`
	want, err := envelope.Decode([]byte(body))
	require.NoError(t, err)
	decodes(t, sns(body), want)
	decodes(t, sns(event(body)), want)
	_, _, err = payload.Decode[envelope.Envelope]([]byte(sns(`{"meta":{"schema_version":1}}`)))
	assert.ErrorIs(t, err, envelope.ErrNoJob)
}

func BenchmarkDecode(b *testing.B) {
	body := []byte(`{"id":"0198c5c2-7d0e-7c55-b1f0-3c1d5f0a9e11","cents":1250,"currency":"EUR","note":"subscription, December"}`)
	b.Run("json.Unmarshal", func(b *testing.B) {
		for b.Loop() {
			if err := json.Unmarshal(body, new(payment)); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("Decode", func(b *testing.B) {
		for b.Loop() {
			if _, _, err := payload.Decode[payment](body); err != nil {
				b.Fatal(err)
			}
		}
	})
}
