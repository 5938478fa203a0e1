package wire

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

func TestSecretParams(t *testing.T) {
	t.Parallel()
	const value = "correct-horse"
	for name, secret := range map[string]bool{
		"password": true, "cipassword": true, "sshkeys": true, "ssh-public-keys": true, "key": true, "keyring": true,
		"data": true, "client-key": true, "eab-kid": true, "eab-hmac-key": true,
		"header": true, "otel-headers": true, "body": true, "env": true, "entrypoint": true,
		"keyboard": false, "name": false, "description": false,
	} {
		params := url.Values{name: {value}}
		hidden := hide(params)[name] == redacted
		scrubbed := !strings.Contains(scrub("it repeats "+value, params), value)
		if hidden != secret || scrubbed != secret {
			t.Errorf("%s: hidden %t, scrubbed %t, want %t", name, hidden, scrubbed, secret)
		}
	}
}

// TestKeyboardLayoutIsNotScrubbed checks that the keyboard layout "is" is not scrubbed from PVE's
// messages, which are used to classify errors.
func TestKeyboardLayoutIsNotScrubbed(t *testing.T) {
	t.Parallel()
	req := httptest.NewRequestWithContext(t.Context(), http.MethodPut, apiPrefix+"/nodes/pve1/qemu/100/config", nil)
	req.URL.RawQuery = url.Values{"keyboard": {"is"}}.Encode()
	responded := httptest.NewRecorder()
	responded.WriteHeader(http.StatusInternalServerError)
	_, _ = responded.WriteString(`{"message":"VM 100 is locked (backup)\n","data":null}`)
	if err := readError(req, responded.Result()); !apierrors.IsLocked(err) {
		t.Errorf("got %v, want a lock error", err)
	}
}

// answerOK responds to every request with 200.
type answerOK struct{}

func (answerOK) RoundTrip(*http.Request) (*http.Response, error) {
	return httptest.NewRecorder().Result(), nil
}

func TestGuestCommandIsNotLogged(t *testing.T) {
	t.Parallel()
	var logged string
	transport := &logTransport{next: answerOK{}, clock: SystemClock{}, log: func(_ context.Context, _ string, fields map[string]any) { logged = fmt.Sprint(fields) }}
	form := url.Values{"command": {"login", "hunter2"}, "input-data": {"hunter2"}}
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, apiPrefix+"/nodes/pve1/qemu/100/agent/exec", strings.NewReader(form.Encode()))
	req.Header.Set("Content-Type", formType)
	if _, err := transport.RoundTrip(req); err != nil || strings.Contains(logged, "hunter2") || !strings.Contains(logged, "agent/exec") {
		t.Errorf("logged %q, %v; want the call without its parameters", logged, err)
	}
}
