package pvelab

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestURLMetadata(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.FileServer(http.Dir("testdata/recordings")))
	t.Cleanup(server.Close)
	l := startLab(t, Options{Speed: 100})
	const at = "/nodes/pve1/query-url-metadata"
	data, err := l.Do(http.MethodGet, at, map[string]string{"url": "https://images.example.com/a.qcow2?mirror=1"})
	if found, _ := data.(map[string]any); err != nil || found["filename"] != "a.qcow2" || found["size"] == nil {
		t.Errorf("got %v, %v, want the name and size of a synthetic file", data, err)
	}
	runSteps(t, rootClient(t, l), []apiStep{{"GET", at, "url=" + server.URL + "/missing.iso", "invalid server response: '404 Not Found'"}})
}
