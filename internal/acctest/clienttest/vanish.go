package clienttest

import (
	"net/http"
	"strings"
	"sync"
	"testing"
)

// BeforeRead returns a transport for [OnLab] that calls do before the first read whose path has a suffix. The test fails
// if there is no such read.
func BeforeRead(t *testing.T, suffix string, do func()) func(http.RoundTripper) http.RoundTripper {
	t.Helper()
	hook := &readHook{suffix: suffix, do: do}
	t.Cleanup(func() {
		hook.once.Do(func() { t.Errorf("nothing has read %s", suffix) })
	})
	return func(next http.RoundTripper) http.RoundTripper {
		hook.next = next
		return hook
	}
}

type readHook struct {
	next   http.RoundTripper
	suffix string
	do     func()
	once   sync.Once
}

func (h *readHook) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodGet && strings.HasSuffix(req.URL.Path, h.suffix) {
		h.once.Do(h.do)
	}
	return h.next.RoundTrip(req)
}
