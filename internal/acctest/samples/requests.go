package samples

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/pvelab"
)

const (
	// APIPrefix precedes the path of a [Request].
	APIPrefix = "/api2/json"
	formType  = "application/x-www-form-urlencoded"
	labSpeed  = 500
	// BootTime is longer than a lab guest needs to start its agent and get addresses.
	BootTime = time.Minute
)

// Request is an API request that changed something.
type Request struct {
	Method string
	// Path is below /api2/json, with the query.
	Path string
	// Form is the body, except for an upload, which has Upload and its content type in Type.
	Form   string `json:",omitempty"`
	Type   string `json:",omitempty"`
	Upload []byte `json:",omitempty"`
	// Secret is what the lab generated for the response: a token's secret, or a lock's.
	Secret string `json:",omitempty"`
	// At is the timestamp of the file, snapshot or backup that the request created. States use it
	// to detect whether that object was replaced.
	At time.Time `json:",omitzero"`
}

// NewLab starts a fast lab. The version and the nodes default to the lab's own.
func NewLab(t *testing.T, version string, nodes ...string) *acctest.Target {
	t.Helper()
	return acctest.OnlyLab(t, "the prerequisites are requests to a new lab", pvelab.Options{Version: version, Nodes: nodes, Speed: labSpeed})
}

// Transport returns a transport that trusts the lab.
func Transport(t *testing.T, target *acctest.Target) *http.Transport {
	t.Helper()

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(target.Lab.CAPEM())
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, IdleConnTimeout: 2 * time.Second}
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

// Replay sends requests one by one and waits for their tasks. It returns pairs of a
// recorded secret and the one that this lab generated instead.
func Replay(t *testing.T, target *acctest.Target, requests []Request) (renamed []string) {
	t.Helper()

	client := &http.Client{Transport: Transport(t, target)}
	started := map[string]bool{}
	for _, each := range requests {
		if guest, is := strings.CutSuffix(each.Path, "/status/start"); is {
			started[guest] = true
		}
		if guest, is := strings.CutSuffix(each.Path, "/template"); is && started[guest] {
			// A customized VM powers itself off, which is no request.
			acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPost, guest+"/status/stop", nil))
		}
		rename := strings.NewReplacer(renamed...).Replace
		body := append([]byte(rename(each.Form)), each.Upload...)
		send := func() (int, []byte) {
			sent, err := http.NewRequestWithContext(t.Context(), each.Method, target.Direct+APIPrefix+rename(each.Path), bytes.NewReader(body))
			acctest.Must(t, err)
			target.Lab.Clock().Pin(each.At)
			signAsRoot(t, target, sent)
			sent.Header.Set("Content-Type", cmp.Or(each.Type, formType))
			response, err := client.Do(sent)
			acctest.Must(t, err)
			content, err := io.ReadAll(response.Body)
			acctest.Must(t, cmp.Or(err, response.Body.Close()))
			return response.StatusCode, content
		}
		status, content := send()
		// Before its first round, the HA manager knows no node for a negative rule.
		for tries := 0; tries < 600 && bytes.Contains(content, []byte("more resources than available nodes")); tries++ {
			target.Lab.Clock().Pin(time.Time{})
			time.Sleep(50 * time.Millisecond)
			status, content = send()
		}
		if status != http.StatusOK {
			t.Fatalf("the lab rejects %s %s %s: %d %s", each.Method, each.Path, each.Form, status, content)
		}
		task, secret := Generated(content)
		if task != "" {
			if err := target.Hand.Wait(t.Context(), task); err != nil {
				t.Fatalf("the task of %s %s %s failed: %v", each.Method, each.Path, each.Form, err)
			}
		}
		target.Lab.Clock().Pin(time.Time{})
		if each.Secret != "" {
			renamed = append(renamed, each.Secret, secret)
		}
	}
	return renamed
}

// signAsRoot authenticates a request with a new ticket for root@pam, who may do what no token may.
func signAsRoot(t *testing.T, target *acctest.Target, sent *http.Request) {
	t.Helper()

	data, err := target.Lab.Do(http.MethodPost, "/access/ticket", map[string]string{"username": "root@pam", "password": target.Lab.RootPassword()})
	acctest.Must(t, err)
	login, _ := data.(map[string]any)
	ticket, _ := login["ticket"].(string)
	token, _ := login["CSRFPreventionToken"].(string)
	sent.Header.Set("Cookie", "PVEAuthCookie="+url.QueryEscape(ticket))
	sent.Header.Set("CSRFPreventionToken", token)
}

// Generated returns the task ID or the secret in a response.
func Generated(response []byte) (task, secret string) {
	var token struct{ Data struct{ Value string } }
	if json.Unmarshal(response, &token) == nil {
		return "", token.Data.Value
	}
	var text struct{ Data string }
	if json.Unmarshal(response, &text) == nil && strings.HasPrefix(text.Data, "UPID:") {
		return text.Data, ""
	}
	return "", text.Data
}
