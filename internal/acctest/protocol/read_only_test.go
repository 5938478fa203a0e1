package protocol

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

type failures struct {
	testing.TB
	said string
}

func (f *failures) Errorf(format string, args ...any) { f.said += fmt.Sprintf(format, args...) }

type accepting struct{}

func (accepting) RoundTrip(*http.Request) (*http.Response, error) {
	return httptest.NewRecorder().Result(), nil
}

func TestAWriteInAPlanFailsTheTest(t *testing.T) {
	t.Parallel()
	for call, fails := range map[string]bool{"GET /pools": false, "POST /access/ticket": false, "PUT /pools": true, "POST /nodes/pve1/qemu/100/status/stop": true} {
		recorded := &failures{TB: t}
		ctx, check := readOnly(recorded, "plan")
		method, path, _ := strings.Cut(call, " ")
		_, err := writeWatcher{accepting{}}.RoundTrip(httptest.NewRequestWithContext(ctx, method, path, nil))
		Must(t, err)
		if check(); strings.Contains(recorded.said, call) != fails {
			t.Errorf("%s: the test fails with %q", call, recorded.said)
		}
	}
}
