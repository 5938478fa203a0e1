// Package hclinput reads and parses configuration files within limits. HCL's parser has none, and
// ends the process when deep nesting overflows its stack.
package hclinput

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

const (
	// MaxBytes is the size of the largest file that is read.
	MaxBytes = 4 << 20
	// MaxNesting limits the blocks, brackets, operators and template directives that enclose a token.
	MaxNesting = 200
)

// ModuleDir returns the path of a module's directory without symbolic links.
func ModuleDir(dir string) (string, error) {
	resolved, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("the directory %s does not exist: correct the module's path, or check the directory out if it is in another repository", dir)
	}
	return resolved, err
}

// Read returns the content of a regular file of at most [MaxBytes].
func Read(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // Opening a pipe would block.
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path) //nolint:gosec // The user names the directory.
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, MaxBytes+1))
	if len(content) > MaxBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB: split it", path, MaxBytes>>20)
	}
	return content, err
}

// Parse returns a file's body. Its error quotes nothing of the text, which may contain secrets.
func Parse(name string, content []byte) (*hclsyntax.Body, error) {
	if line := tooDeepAt(content, hclsyntax.LexConfig); line > 0 {
		return nil, tooDeep(name, line)
	}
	return ParseGenerated(name, content)
}

// ParseGenerated is [Parse] for a text that was made from parsed files, and may have a few more levels.
func ParseGenerated(name string, content []byte) (*hclsyntax.Body, error) {
	parsed, diags := hclsyntax.ParseConfig(content, name, hcl.InitialPos)
	for _, diag := range diags {
		if diag.Severity == hcl.DiagError && diag.Subject != nil {
			return nil, fmt.Errorf("%s:%d: %s", name, diag.Subject.Start.Line, diag.Summary)
		}
	}
	body, ok := parsed.Body.(*hclsyntax.Body)
	if !ok || diags.HasErrors() {
		return nil, fmt.Errorf("%s: invalid HCL", name)
	}
	return body, nil
}
