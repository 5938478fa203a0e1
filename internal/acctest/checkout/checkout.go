// Package checkout reads the project's own files, for the tests in internal/suites.
package checkout

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	// Root is the path from the directory of a suite to the root of the module.
	Root = "../../.."
	// Module is the path of the Go module.
	Module = "terraform-provider-proxmox"
)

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
