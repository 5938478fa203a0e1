package convert_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/convert"
)

// tree has the contents of files by their paths.
type tree map[string]string

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (files tree) write(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o750))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

func readTree(t *testing.T, dir string) tree {
	t.Helper()
	files := tree{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(content)
		return err
	}))
	return files
}

func options(state string) convert.Options {
	o := convert.Options{Source: "holdfast/proxmox"}
	if state != "" {
		o.State = []byte(state)
	}
	return o
}

// outcome is a conversion that was written.
type outcome struct {
	files        tree
	report, diff string
}

// run converts files, and checks that a second run changes nothing.
func run(t *testing.T, files tree, o convert.Options) outcome {
	t.Helper()
	dir := files.write(t)
	result, err := convert.Convert(dir, o)
	if err != nil {
		t.Fatalf("%v\n%s", err, files)
	}
	must(t, result.Write())
	out := outcome{files: readTree(t, dir), diff: result.Diff()}
	for _, finding := range result.Findings {
		out.report += finding.String() + "\n"
	}
	again, err := convert.Convert(dir, o)
	must(t, err)
	if len(again.Files()) > 0 {
		t.Fatalf("a second run changes:\n%s\nof:\n%s", again.Diff(), out.files)
	}
	return out
}

// squeeze removes the differences of layout.
func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }

// expect checks that a text contains each part, or lacks it if the part starts with "!".
func expect(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		part, absent := strings.CutPrefix(part, "!")
		if strings.Contains(squeeze(text), squeeze(part)) == absent {
			t.Errorf("want %q to be present: %t, in:\n%s", part, !absent, text)
		}
	}
}

func requiring(source string) string {
	return "terraform {\n required_providers {\n proxmox = { source = \"" + source + "\" }\n }\n}\n"
}

// block returns a resource. "@" stands for bpg's prefix, and ";" separates lines.
func block(typ, name, body string) string {
	return strings.NewReplacer("@", "proxmox_virtual_environment_", "; ", "\n").Replace(`resource "` + typ + `" "` + name + "\" {\n" + body + "\n}\n")
}
