package wire

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// servedBy is a round tripper without a connection.
type servedBy http.HandlerFunc

func (s servedBy) RoundTrip(req *http.Request) (*http.Response, error) {
	recorder := httptest.NewRecorder()
	s(recorder, req)
	return recorder.Result(), nil
}

// TestCommandIsResentOnlyIfUnrouted checks that only a proxy's refusal of the path sends a command again.
func TestCommandIsResentOnlyIfUnrouted(t *testing.T) {
	t.Parallel()
	const path = "/nodes/pve1/qemu/100/agent/exec"
	for _, c := range []struct {
		status, want int
		body         string
		resent       bool
	}{
		{status: 200, want: 200, body: `{"data":{"pid":7},"success":1}`},
		{status: 200, want: 403, body: `{"status":403,"message":"Permission check failed\n","data":null,"success":0}`},
		{status: 200, want: 500, body: `{"status":500,"message":"Agent error: Failed to execute child process “a secret” (No such file or directory)\n","data":null,"success":0}`},
		{status: 401, want: 401},
		{status: 502, want: 502},
		{status: 596, want: 596},
		{status: 403, want: 403},
		{status: 404, want: 404},
		{status: 302, want: 200, resent: true},
		{status: 403, want: 200, resent: true},
		{status: 404, want: 200, resent: true},
	} {
		var sent []string
		transport := execTransport{servedBy(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				if c.resent { // The proxy forwards nothing below the prefix.
					w.WriteHeader(c.status)
				}
				return
			}
			if sent = append(sent, r.URL.Path+"?"+r.PostFormValue("command")); len(sent) == 1 {
				w.WriteHeader(c.status)
				_, _ = w.Write([]byte(c.body))
			}
		})}
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, apiPrefix+path, strings.NewReader("command=true"))
		req.Header.Set("Content-Type", formType)
		resp, err := transport.RoundTrip(req)
		want := []string{extJSPrefix + path + "?true"}
		if c.resent {
			want = append(want, apiPrefix+path+"?true")
		}
		if err != nil || resp.StatusCode != c.want || strings.Contains(resp.Status, "secret") || !slices.Equal(sent, want) {
			t.Errorf("%d %s: got %v, %v after %q; want %d after %q", c.status, c.body, resp, err, sent, c.want, want)
		}
	}
}

// TestResponsesFitTheLargestDataOfAGuest checks the limits for streams of 16 MiB of control characters.
func TestResponsesFitTheLargestDataOfAGuest(t *testing.T) {
	t.Parallel()
	const stream = len(`\u0000`) * 16 << 20
	for call, fits := range map[string]bool{"file-read": true, "exec-status": true, "network-get-interfaces": false} {
		req := httptest.NewRequest(http.MethodGet, apiPrefix+"/nodes/pve1/qemu/100/agent/"+call, nil)
		if limit := responseLimit(req); limit > 2*stream != fits {
			t.Errorf("%s: the limit is %d, want two streams to fit: %t", call, limit, fits)
		}
	}
}
