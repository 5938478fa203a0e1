package keycheck_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/keycheck"
)

// tree has the contents of files by their paths.
type tree map[string]string

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (files tree) write(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o750))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

func options() keycheck.Options {
	cpu := keycheck.Object{"cores": {}}
	return keycheck.Options{Source: "holdfast/proxmox", Schema: keycheck.Schema{"resource.proxmox_vm": {
		"cpu":    {Nested: cpu},
		"rules":  {Nested: cpu, Collection: true},
		"memory": {Nested: keycheck.Object{"mib": {}, "balloon_mib": {}}},
		"disks":  {Nested: keycheck.Object{"size_gib": {}, "size": {Decoy: "Use size_gib."}}, Collection: true},
	}}.Whole}
}

// vm returns a VM. "; " separates lines.
func vm(name, body string) string {
	return `resource "proxmox_vm" "` + name + "\" {\n" + strings.ReplaceAll(body, "; ", "\n") + "\n}\n"
}

// expect checks that there is one finding for each text, in order.
func expect(t *testing.T, o keycheck.Options, files tree, want ...string) {
	t.Helper()
	findings, err := keycheck.Check(files.write(t), o)
	must(t, err)
	same := len(findings) == len(want)
	for i := 0; same && i < len(want); i++ {
		same = strings.Contains(findings[i].String(), want[i])
	}
	if !same {
		t.Errorf("found %q\nwant %q\nin %s", findings, want, files)
	}
}
