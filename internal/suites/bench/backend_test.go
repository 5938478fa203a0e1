package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// backend stores one state for the CLI's http backend, without locking.
type backend struct {
	mu    sync.Mutex
	state []byte
}

// useBackend gives an empty workspace a remote state. No provider is configured yet, so init
// contacts no registry.
func (d *driver) useBackend(b *testing.B) {
	b.Helper()
	d.backend = &backend{}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /", d.backend.get)
	mux.HandleFunc("POST /", d.backend.post)
	server := httptest.NewServer(mux)
	b.Cleanup(server.Close)
	block := fmt.Appendf(nil, "terraform {\n  backend \"http\" { address = %q }\n}\n", server.URL)
	must(b, os.WriteFile(filepath.Join(d.Dir(), "backend.tf"), block, 0o600))
	_, err := d.Run(b.Context(), "init")
	must(b, err)
}

func (s *backend) read() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// get responds with an empty body while there is no state.
func (s *backend) get(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(s.read()) }

func (s *backend) post(w http.ResponseWriter, r *http.Request) {
	state, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = state
}
