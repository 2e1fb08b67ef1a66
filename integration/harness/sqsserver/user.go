package sqsserver

import (
	"crypto/rand"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/stretchr/testify/require"
)

// User is an IAM user in moto.
type User struct {
	Client *sqs.Client // limited by the user's policy

	server *Server
	name   string
}

// NewUser creates a user without permissions.
func (s *Server) NewUser(tb testing.TB) *User {
	tb.Helper()
	u := &User{server: s, name: rand.Text()}
	u.call(tb, "CreateUser", url.Values{})
	var key struct {
		ID     string `xml:"CreateAccessKeyResult>AccessKey>AccessKeyId"`
		Secret string `xml:"CreateAccessKeyResult>AccessKey>SecretAccessKey"`
	}
	require.NoError(tb, xml.Unmarshal(u.call(tb, "CreateAccessKey", url.Values{}), &key))
	config := Config(s.URL())
	config.Credentials = static(key.ID, key.Secret)
	u.Client = sqs.NewFromConfig(config)
	return u
}

// SetPolicy replaces the user's policy document.
func (u *User) SetPolicy(tb testing.TB, document string) {
	tb.Helper()
	u.call(tb, "PutUserPolicy", url.Values{"PolicyName": {"test"}, "PolicyDocument": {document}})
}

// call sends an IAM request. moto takes the service from the credential scope, and needs no signature.
func (u *User) call(tb testing.TB, action string, form url.Values) []byte {
	tb.Helper()
	form.Set("Action", action)
	form.Set("UserName", u.name)
	request, err := http.NewRequestWithContext(tb.Context(), http.MethodPost, u.server.URL(), strings.NewReader(form.Encode()))
	require.NoError(tb, err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential="+administrator+"/20260101/"+region+"/iam/aws4_request")
	response, err := httpClient.Do(request)
	require.NoError(tb, err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	require.NoError(tb, err)
	require.Equal(tb, http.StatusOK, response.StatusCode, "%s: %s", action, body)
	return body
}
