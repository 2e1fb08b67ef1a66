package otel

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
)

// server is a running Prometheus.
type server struct {
	t   *testing.T
	url string
}

// startPrometheus has a Prometheus scrape a target, with the alerts loaded.
func startPrometheus(t *testing.T, program, target string) *server {
	t.Helper()
	dir := t.TempDir()
	alerts, err := filepath.Abs("../../../contrib/otel/operations/alerts.yaml")
	require.NoError(t, err)
	config := fmt.Sprintf("global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}\n"+
		"rule_files: [%q]\nscrape_configs: [{job_name: shop, static_configs: [{targets: [%q]}]}]\n", alerts, target)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600))
	address := fmt.Sprintf("127.0.0.1:%d", child.FreePort())
	log, err := os.Create(filepath.Join(dir, "log"))
	require.NoError(t, err)
	defer log.Close() //nolint:errcheck // Prometheus has its own
	cmd := exec.Command(program, "--config.file="+filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+address)
	cmd.Stdout, cmd.Stderr = log, log
	child.Start(t, cmd)
	s := &server{t: t, url: "http://" + address}
	await.Until(t, "a Prometheus that is ready; its log is "+log.Name(), func() bool {
		response, err := http.Get(s.url + "/-/ready")
		if err != nil {
			return false
		}
		defer response.Body.Close() //nolint:errcheck // it was read
		return response.StatusCode == http.StatusOK
	})
	return s
}

// get asks the API.
func (s *server) get(path string, data any) {
	s.t.Helper()
	response, err := http.Get(s.url + path)
	require.NoError(s.t, err)
	defer response.Body.Close() //nolint:errcheck // it was read
	answer := struct {
		Error string
		Data  any
	}{Data: data}
	require.NoError(s.t, json.NewDecoder(response.Body).Decode(&answer))
	require.Empty(s.t, answer.Error, path)
}

// hasData reports whether a query has a value that is neither zero nor NaN.
func (s *server) hasData(query string) bool {
	var data struct{ Result []struct{ Value [2]any } }
	s.get("/api/v1/query?query="+url.QueryEscape(query), &data)
	for _, r := range data.Result {
		if v := r.Value[1]; v != "0" && v != "NaN" {
			return true
		}
	}
	return false
}

// rules returns "ok" when all rules are, or what is wrong with the first one.
func (s *server) rules() string {
	var data struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError string }
		}
	}
	health := "none"
	await.Until(s.t, "rules that were evaluated", func() bool {
		s.get("/api/v1/rules", &data)
		for _, group := range data.Groups {
			for _, rule := range group.Rules {
				if health = rule.Health; health != "ok" {
					health += ": " + rule.Name + ": " + rule.LastError
					return health[0] != 'u' // unknown: not evaluated yet
				}
			}
		}
		return true
	})
	return health
}
