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

	"terraform-provider-proxmox/internal/keycheck/hclinput"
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
)

type file struct {
	// name is relative to the root module.
	name    string
	role    role
	isJSON  bool
	content []byte
	body    *hclsyntax.Body
	err     error
}

// roleOf takes a file's name without ".json".
func (c *Config) roleOf(dir, base string) role {
	extension := filepath.Ext(base)
	stem := strings.TrimSuffix(base, extension)
	switch {
	case strings.HasPrefix(base, "."):
		return ignored
	case dir == c.dir && (base == "terraform.tfvars" || strings.HasSuffix(base, ".auto.tfvars")):
		return values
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
		native, isJSON := strings.CutSuffix(base, ".json")
		f := &file{name: filepath.ToSlash(filepath.Join(relative, base)), role: c.roleOf(dir, native), isJSON: isJSON}
		if entry.IsDir() || f.role == ignored {
			continue
		}
		if !c.options.WithoutTofuFiles && hasTofuTwin(entries, base) {
			continue
		}
		f.content, f.err = c.read(filepath.Join(dir, base))
		isUnreadableHCL := f.err != nil && !isJSON
		if isUnreadableHCL || c.isTooLarge() {
			return nil, f.err
		}
		files = append(files, f)
	}
	slices.SortStableFunc(files, func(a, b *file) int { return cmp.Compare(a.role, b.role) })
	parseAll(files)
	return c.parsed(files)
}

// parsed returns the files that could be parsed. A JSON file is generated and may exceed a limit, so it
// does not keep the others from being checked.
func (c *Config) parsed(files []*file) ([]*file, error) {
	var valid []*file
	for _, f := range files {
		switch {
		case f.err == nil:
			valid = append(valid, f)
		case f.isJSON:
			c.unread = append(c.unread, Finding{File: f.name, Line: 1, Kind: Unread, Message: "this file is not read, so go through it by hand: " + f.err.Error()})
		default:
			return nil, f.err
		}
	}
	return valid, nil
}

// hasTofuTwin reports whether OpenTofu reads another file instead of this one.
func hasTofuTwin(entries []os.DirEntry, base string) bool {
	native := strings.TrimSuffix(base, ".json")
	stem, isTF := strings.CutSuffix(native, ".tf")
	_, found := slices.BinarySearchFunc(entries, stem+".tofu"+base[len(native):], func(entry os.DirEntry, name string) int { return strings.Compare(entry.Name(), name) })
	return isTF && found
}

func (c *Config) isTooLarge() bool { return c.files > maxFiles || c.bytes > maxBytes }

func (c *Config) read(path string) ([]byte, error) {
	content, err := hclinput.Read(path)
	c.files, c.bytes = c.files+1, c.bytes+len(content)
	if c.isTooLarge() {
		return nil, fmt.Errorf("the configuration has more than %d files or %d MiB: split it", maxFiles, maxBytes>>20)
	}
	return bytes.TrimPrefix(content, []byte("\xef\xbb\xbf")), err
}

// parseAll parses files in parallel, because parsing takes most of the check's time.
func parseAll(files []*file) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(len(files), runtime.GOMAXPROCS(0)) {
		workers.Go(func() {
			for i := next.Add(1); i <= int64(len(files)); i = next.Add(1) {
				switch f := files[i-1]; {
				case f.err != nil:
				case f.isJSON:
					f.body, f.err = parseJSON(f)
				default:
					f.body, f.err = hclinput.Parse(f.name, f.content)
				}
			}
		})
	}
	workers.Wait()
}
