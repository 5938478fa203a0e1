package wire

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// A process reads the proxy's variables only once, so the test runs in one of its own.
func TestALabIsNotReachedThroughAProxy(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot connect to 0.0.0.0")
	}
	const isChild = "TEST_WITH_PROXY"
	if os.Getenv(isChild) == "" {
		again := child.Command(t, os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = []string{isChild + "=1"}
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	var isProxied atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		isProxied.Store(true)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer proxy.Close()
	t.Setenv("HTTPS_PROXY", proxy.URL)
	lab := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"data":null}`) }))
	defer lab.Close()

	endpoint := strings.Replace(lab.URL, "127.0.0.1", "0.0.0.0", 1) // Go never uses a proxy for a loopback address.
	for _, labs := range [][]string{{endpoint}, nil} {
		o := Connection{Endpoint: endpoint, LabEndpoints: labs, Insecure: true, TokenID: "ci@pve!ci", TokenSecret: "1234-5678"}
		o.Retry.MaxElapsed = time.Millisecond
		err := New(o, 4, nil, notes.Store{TempDir: t.TempDir()}, new(Problems)).Get(t.Context(), At("version"), nil, nil)
		if isOfLab := labs != nil; isProxied.Load() == isOfLab || (err == nil) != isOfLab {
			t.Errorf("with the labs %v: the proxy was used: %t, and the error is %v", labs, isProxied.Load(), err)
		}
	}
}
