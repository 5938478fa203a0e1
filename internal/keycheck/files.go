package keycheck

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/hclinput"
)

// The limits of a whole configuration. Package hclinput has those of a file.
const (
	maxFiles = 5000
	maxBytes = 16 << 20
)

// role is what a file is to the CLI, in the order in which it applies them.
type role int

const (
	ignored role = iota
	primary
	override
	values
	inJSON
)

type file struct {
	// name is relative to the root module.
	name    string
	role    role
	content []byte
	body    *hclsyntax.Body
	err     error
}

func (c *Config) roleOf(dir, base string) role {
	extension := filepath.Ext(base)
	stem := strings.TrimSuffix(base, extension)
	switch {
	case strings.HasPrefix(base, "."):
		return ignored
	case dir == c.dir && (base == "terraform.tfvars" || strings.HasSuffix(base, ".auto.tfvars")):
		return values
	case strings.HasSuffix(base, ".tf.json") || strings.HasSuffix(base, ".tofu.json"):
		return inJSON
	case extension != ".tf" && (extension != ".tofu" || c.options.WithoutTofuFiles):
		return ignored
	case stem == "override" || strings.HasSuffix(stem, "_override"):
		return override
	}
	return primary
}

// readFiles returns the parsed files of a module.
func (c *Config) readFiles(dir string) ([]*file, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	relative, err := filepath.Rel(c.dir, dir)
	if err != nil { // It is on another drive.
		relative = dir
	}
	var files []*file
	for _, entry := range entries {
		base := entry.Name()
		f := &file{name: filepath.ToSlash(filepath.Join(relative, base)), role: c.roleOf(dir, base)}
		switch {
		case entry.IsDir() || f.role == ignored || !c.options.WithoutTofuFiles && hasTofuTwin(entries, base):
		case f.role == inJSON:
			c.unread = append(c.unread, Finding{File: f.name, Line: 1, Kind: Unread, Message: "JSON files are not read: go through this one by hand"})
		default:
			if f.content, err = c.read(filepath.Join(dir, base)); err != nil {
				return nil, err
			}
			files = append(files, f)
		}
	}
	slices.SortStableFunc(files, func(a, b *file) int { return cmp.Compare(a.role, b.role) })
	return files, parseAll(files)
}

// hasTofuTwin reports whether OpenTofu reads another file instead of this one.
func hasTofuTwin(entries []os.DirEntry, base string) bool {
	stem, isTF := strings.CutSuffix(base, ".tf")
	_, found := slices.BinarySearchFunc(entries, stem+".tofu", func(entry os.DirEntry, name string) int { return strings.Compare(entry.Name(), name) })
	return isTF && found
}

func (c *Config) read(path string) ([]byte, error) {
	content, err := hclinput.Read(path)
	c.files, c.bytes = c.files+1, c.bytes+len(content)
	if c.files > maxFiles || c.bytes > maxBytes {
		return nil, fmt.Errorf("the configuration has more than %d files or %d MiB: split it", maxFiles, maxBytes>>20)
	}
	return bytes.TrimPrefix(content, []byte("\xef\xbb\xbf")), err
}

// parseAll parses files in parallel, because parsing takes most of the check's time.
func parseAll(files []*file) error {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(len(files), runtime.GOMAXPROCS(0)) {
		workers.Go(func() {
			for i := next.Add(1); i <= int64(len(files)); i = next.Add(1) {
				f := files[i-1]
				f.body, f.err = hclinput.Parse(f.name, f.content)
			}
		})
	}
	workers.Wait()
	for _, f := range files {
		if f.err != nil {
			return f.err
		}
	}
	return nil
}
