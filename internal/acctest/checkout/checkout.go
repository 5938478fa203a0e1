// Package checkout reads the project's own files, for tests.
package checkout

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Module is the path of the Go module.
const Module = "terraform-provider-proxmox"

// Root is the module's directory, which is the nearest one above the tested package with a go.mod.
var Root = findRoot()

func findRoot() string {
	dir, _ := os.Getwd() // After an error, each read fails with its own.
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}

// FilesMatching returns the module's matching files, relative to its root. It skips hidden
// directories and nested modules.
func FilesMatching(t *testing.T, name *regexp.Regexp) []string {
	t.Helper()

	var files []string
	err := filepath.WalkDir(Root, func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return skipDirectory(file, entry.Name())
		}
		if name.MatchString(entry.Name()) {
			relative, err := filepath.Rel(Root, file)
			files = append(files, filepath.ToSlash(relative))
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(files) == 0 {
		t.Fatalf("no file matches %s: this test looks in the wrong place", name)
	}
	return files
}

func skipDirectory(dir, name string) error {
	if dir == Root {
		return nil
	}
	hidden := strings.HasPrefix(name, ".")
	if hidden || name == "tools" || name == "testdata" || name == "bin" {
		return filepath.SkipDir
	}
	return nil
}

// Read returns the content of a file, whose path is relative to the root.
func Read(t *testing.T, file string) []byte {
	t.Helper()

	content, err := os.ReadFile(filepath.Join(Root, file)) //nolint:gosec // Tests name files of the checkout.
	if err != nil {
		t.Fatal(err)
	}
	return content
}
