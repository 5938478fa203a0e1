package releases

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/samples"
)

const (
	examplesFile  = "examples.json.gz"
	scenariosFile = "scenarios.json.gz"
)

// latest is the last release, of which a short run tests everything.
const latest = "bf7e8249"

func TestMain(m *testing.M) { acctest.Main(m) }

// example is a configuration that a release has applied.
type example struct {
	// Name is the file below examples/, or below testdata/, or the name of a [scenario].
	Name          string
	Configuration string
	Variables     json.RawMessage
	// Version is the Proxmox VE version, or empty for the lab's default.
	Version string
	// Provider has the expressions of provider settings that the example needs.
	Provider map[string]string
	State    json.RawMessage
	Requests []samples.Request
	// IsPrepared is set if the lab had the hardware and services of the example's fixture.
	IsPrepared bool `json:",omitempty"`
	// RunsScript is set if the setup script of container 20000 was still running after the apply.
	RunsScript bool `json:",omitempty"`
	// Guests has the node and power state of each guest after the apply, by VMID.
	Guests map[int]string
}

// eachRelease runs a test for each recorded release.
func eachRelease(t *testing.T, test func(t *testing.T, release string)) {
	t.Helper()

	files, err := filepath.Glob(filepath.Join("testdata", "*", examplesFile))
	if err != nil || len(files) == 0 {
		t.Fatalf("no release is recorded in testdata: %v", err)
	}
	for _, file := range files {
		release := filepath.Base(filepath.Dir(file))
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(t, release)
		})
	}
}

func load[T any](t *testing.T, release, name string) (content T) {
	t.Helper()

	unpacked, err := gzip.NewReader(bytes.NewReader(readFile(t, filepath.Join("testdata", release, name))))
	acctest.Must(t, err)
	acctest.Must(t, json.NewDecoder(unpacked).Decode(&content))
	return content
}

func save[T any](t *testing.T, release, name string, content T) {
	t.Helper()

	var packed bytes.Buffer
	packer, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	acctest.Must(t, err)
	acctest.Must(t, json.NewEncoder(packer).Encode(content))
	acctest.Must(t, packer.Close())
	acctest.Must(t, os.MkdirAll(filepath.Join("testdata", release), 0o750))
	writeFile(t, filepath.Join("testdata", release), name, packed.Bytes())
}

func readFile(t *testing.T, file string) []byte {
	t.Helper()

	content, err := os.ReadFile(file)
	acctest.Must(t, err)
	return content
}

func writeFile(t *testing.T, dir, name string, content []byte) {
	t.Helper()
	acctest.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
}
