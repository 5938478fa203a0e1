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

// server has the files of all tests of this process, each test's in a folder of its own.
var server struct {
	sync.Mutex
	url   string
	files map[string]string
}

// Serve has files, by their names, where the target's nodes load them from, and returns
// the URL of their folder. A real node reaches this machine at PROXMOX_FILE_SERVER, a host
// and a port; without it the test is skipped.
func (target *Target) Serve(t *testing.T, files map[string]string) string {
	t.Helper()
	address := "127.0.0.1:0"
	if target.Lab == nil {
		if address = os.Getenv("PROXMOX_FILE_SERVER"); address == "" {
			t.Skip("PROXMOX_FILE_SERVER names no address at which the nodes reach this machine")
		}
	}
	server.Lock()
	defer server.Unlock()
	if server.files == nil {
		_, port, err := net.SplitHostPort(address)
		Must(t, err)
		// It ends with the process.
		of := httptest.Server{Listener: listen(t, port), Config: &http.Server{Handler: http.HandlerFunc(answer)}} //nolint:gosec // A test's own.
		of.Start()
		server.files = map[string]string{}
		if server.url = "http://" + address; port == "0" {
			server.url = strings.Replace(of.URL, "[::]", "127.0.0.1", 1)
		}
	}
	folder := "/" + strings.ReplaceAll(t.Name(), "/", "-") + "/"
	for name, content := range files {
		server.files[folder+name] = content
	}

	return server.url + folder
}

// listen waits for a port: the tests of another package keep it until they end.
func listen(t *testing.T, port string) net.Listener {
	t.Helper()
	for begun := time.Now(); ; time.Sleep(time.Second) {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", ":"+port)
		if !errors.Is(err, syscall.EADDRINUSE) || time.Since(begun) > 30*time.Minute {
			Must(t, err)
			return listener
		}
	}
}

func answer(w http.ResponseWriter, r *http.Request) {
	server.Lock()
	content, there := server.files[r.URL.Path]
	server.Unlock()
	if !there {
		http.NotFound(w, r)
		return
	}
	_, _ = w.Write([]byte(content))
}
