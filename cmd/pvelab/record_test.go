package main

import (
	"bytes"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// TestRecord compares the lab with a second lab, which is a cluster and has the template elsewhere.
func TestRecord(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"9.3", "9.2", "8.4"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			node, err := pvelab.New(pvelab.Options{Version: version})
			if err != nil {
				t.Fatal(err)
			}
			if err := node.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = node.Close() })
			id, secret := node.Token("full")
			dir := t.TempDir()
			ca, kept := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "answers.jsonl")
			if err := os.WriteFile(ca, node.CAPEM(), 0o600); err != nil {
				t.Fatal(err)
			}
			env := map[string]string{
				"PROXMOX_ENDPOINT": node.URL(), "PROXMOX_TOKEN_ID": id, "PROXMOX_TOKEN_SECRET": secret, "PROXMOX_CA_FILE": ca,
				"PROXMOX_NODE": "pve1", "PROXMOX_TEMPLATE_VMID": templateVMID,
			}
			var out bytes.Buffer
			before := node.Counters().Snapshot()
			if err := record(t.Context(), []string{"--out", kept}, func(name string) string { return env[name] }, &out, io.Discard); err != nil {
				t.Fatal(err)
			}
			for call := range node.Counters().Snapshot().Sub(before).Requests {
				if !strings.HasPrefix(call, "GET ") {
					t.Errorf("the recorder sent %s, want only GET requests", call)
				}
			}
			checkRecord(t, version, out.String())
			if responses, err := os.ReadFile(kept); err != nil || !strings.Contains(string(responses), `"path":"/version"`) || strings.Contains(string(responses), secret) {
				t.Errorf("want a recording with /version and without the secret, got %v %.200s", err, responses)
			}
		})
	}
}

// checkRecord checks that most responses match, and that the difference between a cluster and a
// standalone node is reported.
func checkRecord(t *testing.T, version, out string) {
	t.Helper()
	if !strings.Contains(out, "simulates Proxmox VE "+version) || !strings.Contains(out, "GET /cluster/status\n") || strings.Contains(out, "GET /version\n") {
		t.Errorf("want the version, and a difference in /cluster/status but none in /version, got\n%s", out)
	}
	if !regexp.MustCompile(`(?m)^\d\d+ requests: \d\d+ match, \d differ; \d+ skipped`).MatchString(out) {
		t.Errorf("want a summary with fewer than 10 differences, got\n%s", out)
	}
}

func TestDifferences(t *testing.T) {
	t.Parallel()
	list := func(elements ...any) any { return elements }
	type object = map[string]any
	for name, c := range map[string]struct {
		real, lab any
		want      []string
	}{
		"alike":         {object{"a": 1.0, "b": "x"}, object{"a": 2.0, "b": "y"}, nil},
		"lacks":         {object{"a": 1.0, "b": "x"}, object{"a": 2.0}, []string{"data.b: only the node has it"}},
		"more":          {object{"a": 1.0}, object{"a": 2.0, "b": true}, []string{"data.b: only the lab has it"}},
		"kind":          {object{"a": 1.0}, object{"a": "1"}, []string{"data.a: the node has number, the lab text"}},
		"list":          {list(object{"a": 1.0}, object{"b": 1.0}), list(object{"a": 1.0}), []string{"data[].b: only the node has it"}},
		"empty list":    {list(), list(object{"a": 1.0}), nil},
		"list, null":    {list(), nil, []string{"data: the node has list, the lab null"}},
		"keys are data": {object{"/vms/1": object{"a": 1.0}}, object{"/pool/x": object{"a": 1.0}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := differences("data", formOf(c.real), formOf(c.lab)); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestRecord_unset(t *testing.T) {
	t.Parallel()
	err := record(t.Context(), nil, func(string) string { return "" }, io.Discard, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "set PROXMOX_ENDPOINT, PROXMOX_TOKEN_ID") {
		t.Errorf("got %v", err)
	}
}

func TestRecordRejectsArguments(t *testing.T) {
	t.Parallel()
	err := record(t.Context(), []string{"out.jsonl"}, func(string) string { return "" }, io.Discard, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "--out FILE") {
		t.Errorf("got %v", err)
	}
}

// The token is never sent without TLS or to a redirect's target.
func TestTokenStaysWithItsEndpoint(t *testing.T) {
	t.Parallel()
	var reached atomic.Int32
	count := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Add(1) })
	plain := httptest.NewServer(count)
	t.Cleanup(plain.Close)
	elsewhere := httptest.NewTLSServer(count)
	t.Cleanup(elsewhere.Close)
	leading := httptest.NewTLSServer(http.RedirectHandler(elsewhere.URL, http.StatusTemporaryRedirect))
	t.Cleanup(leading.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leading.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for endpoint, want := range map[string]string{plain.URL: "https://", leading.URL: "HTTP status 307"} {
		env := map[string]string{
			"PROXMOX_ENDPOINT": endpoint, "PROXMOX_TOKEN_ID": "a@pve!ci", "PROXMOX_TOKEN_SECRET": "x", "PROXMOX_CA_FILE": ca,
			"PROXMOX_NODE": "pve1", "PROXMOX_TEMPLATE_VMID": templateVMID,
		}
		if err := record(t.Context(), nil, func(name string) string { return env[name] }, io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %s", endpoint, err, want)
		}
	}
	if n := reached.Load(); n != 0 {
		t.Errorf("%d requests reached a server that must not get the token", n)
	}
}
