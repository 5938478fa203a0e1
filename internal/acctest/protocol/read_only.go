package protocol

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// Every plan and refresh of a protocol test proves that it changes nothing in PVE: its context is marked, and the
// transport collects the writes that carry the mark.

// readsByPost matches the calls that change nothing, although their method is not GET.
var readsByPost = regexp.MustCompile(`/access/ticket$|/agent/ping$`)

// isRead reports whether a request changes nothing. That includes the dry run of a realm's synchronization.
func isRead(req *http.Request) bool {
	if !strings.HasSuffix(req.URL.Path, "/sync") || req.GetBody == nil {
		return req.Method == http.MethodGet || readsByPost.MatchString(req.URL.Path)
	}
	body, err := req.GetBody()
	if err != nil {
		return false
	}
	form, err := io.ReadAll(body)
	return err == nil && strings.Contains(string(form), "dry-run=1")
}

// writes are the calls that may have changed PVE.
type writes struct {
	mu    sync.Mutex
	calls []string
}

type writesKey struct{}

// readOnly returns the context for a plan or refresh, and a function that fails the test if that has written to PVE.
func readOnly(t testing.TB, phase string) (ctx context.Context, check func()) {
	found := &writes{}
	return context.WithValue(t.Context(), writesKey{}, found), func() {
		t.Helper()
		found.mu.Lock()
		defer found.mu.Unlock()
		if len(found.calls) > 0 {
			t.Errorf("a %s must not write to PVE, but has sent %q", phase, found.calls)
		}
	}
}

// writeWatcher collects the writes of a [readOnly] context.
type writeWatcher struct{ next http.RoundTripper }

// RoundTrip implements [http.RoundTripper].
func (w writeWatcher) RoundTrip(req *http.Request) (*http.Response, error) {
	if found, isWatched := req.Context().Value(writesKey{}).(*writes); isWatched && !isRead(req) {
		found.mu.Lock()
		found.calls = append(found.calls, req.Method+" "+req.URL.Path)
		found.mu.Unlock()
	}
	return w.next.RoundTrip(req)
}
