package acctest

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// server serves the files of all tests in this process, with one directory per test.
var server struct {
	sync.Mutex
	url   string
	files map[string]string
}

// Serve makes files, keyed by name, available for the target's nodes to download, and returns the
// URL of their directory. A real node reaches this machine at PROXMOX_FILE_SERVER (host:port). If
// that is unset, the test is skipped.
func (target *Target) Serve(t *testing.T, files map[string]string) string {
	t.Helper()
	address := "127.0.0.1:0"
	if target.Lab == nil {
		if address = os.Getenv("PROXMOX_FILE_SERVER"); address == "" {
			t.Skip("PROXMOX_FILE_SERVER is not set to an address at which the nodes can reach this machine")
		}
	}
	server.Lock()
	defer server.Unlock()
	if server.files == nil {
		_, port, err := net.SplitHostPort(address)
		Must(t, err)
		bind := address
		if target.Lab == nil {
			bind = ":" + port // The nodes may reach this machine under a translated address.
		}
		// The server runs until the process exits.
		of := httptest.Server{Listener: listen(t, bind), Config: &http.Server{Handler: http.HandlerFunc(serveFile)}} //nolint:gosec // A test's own.
		of.Start()
		server.files = map[string]string{}
		if server.url = "http://" + address; port == "0" {
			server.url = strings.Replace(of.URL, "[::]", "127.0.0.1", 1)
		}
	}
	dir := "/" + strings.ReplaceAll(t.Name(), "/", "-") + "/"
	for name, content := range files {
		server.files[dir+name] = content
	}

	return server.url + dir
}

// listen waits for a port to become free. Another package's tests may hold it until they end.
func listen(t *testing.T, address string) net.Listener {
	t.Helper()
	for begun := time.Now(); ; time.Sleep(time.Second) {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", address)
		if !errors.Is(err, syscall.EADDRINUSE) || time.Since(begun) > 30*time.Minute {
			Must(t, err)
			return listener
		}
	}
}

func serveFile(w http.ResponseWriter, r *http.Request) {
	server.Lock()
	content, there := server.files[r.URL.Path]
	server.Unlock()
	if !there {
		http.NotFound(w, r)
		return
	}
	_, _ = w.Write([]byte(content))
}
