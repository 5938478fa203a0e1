package keycheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/keycheck/hclinput"
)

// Config is a root module with its local and installed modules.
type Config struct {
	options Options
	schema  Schema
	// dir is the root module's, without symbolic links.
	dir string
	// modules starts with the root.
	modules []*module
	byDir   map[string]*module
	// installed has the directories that `init` recorded, by the path of module names.
	installed map[string]string
	// values are the variable files that the CLI loads without a flag.
	values []*hclsyntax.Body
	unread []Finding
	// silenced has the lines that an [IgnoreComment] applies to.
	silenced map[fileLine]bool
	// files and bytes count what was read.
	files, bytes int
}

type module struct {
	// blocks are the top-level blocks with their overrides, and named finds them by type and labels.
	blocks []*hclsyntax.Block
	named  map[blockName]*hclsyntax.Block
	locals map[string]hclsyntax.Expression
	calls  map[string]*call
	// callers are the module blocks that name this module.
	callers []*call
	// ours has the blocks of this provider.
	ours map[*hclsyntax.Block]Object
	// isDownloaded is set for a module that `init` has installed, and for the modules that it calls.
	isDownloaded bool
}

type blockName struct{ kind, first, second string }

func nameOf(block *hclsyntax.Block) blockName {
	labels := append(slices.Clip(block.Labels), "", "")
	return blockName{block.Type, labels[0], labels[1]}
}

// call is a module block whose module was found.
type call struct {
	parent, child *module
	block         *hclsyntax.Block
}

// Load reads the root module in dir and the modules that it calls. It fails if a file cannot be
// parsed, or if there is more than the limits allow.
func Load(dir string, options Options) (*Config, error) {
	actual, err := realPath(dir)
	if err != nil {
		return nil, err
	}
	c := &Config{options: options, dir: actual, byDir: map[string]*module{}, silenced: map[fileLine]bool{}}
	c.readManifest()
	if _, err := c.loadModule(actual, "", false); err != nil {
		return nil, err
	}
	if c.files == 0 && len(c.unread) == 0 {
		return nil, fmt.Errorf("%s has no .tf files: name the directory of a root module", dir)
	}
	if c.schema, err = options.Schema(c.types()); err != nil {
		return nil, err
	}
	for _, m := range c.modules {
		m.findOurs(options.Source, c.schema)
	}
	return c, nil
}

// types returns the keys that the blocks of all modules would have in a [Schema].
func (c *Config) types() map[string]bool {
	types := map[string]bool{}
	for _, m := range c.modules {
		for _, block := range m.blocks {
			types[typeOf(block)] = true
		}
	}
	return types
}

func realPath(dir string) (string, error) {
	actual, err := hclinput.ModuleDir(dir)
	if err != nil || filepath.IsAbs(actual) {
		return actual, err
	}
	// The working directory's name may have links too, which would change what ".." means.
	current, err := os.Getwd()
	if err == nil {
		current, err = filepath.EvalSymlinks(current)
	}
	return filepath.Join(current, actual), err
}

func (c *Config) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(c.dir, path)
}

// readManifest finds the installed modules. Before `init` there are none.
func (c *Config) readManifest() {
	content, err := hclinput.Read(filepath.Join(c.resolve(cmp.Or(c.options.DataDir, ".terraform")), "modules", "modules.json"))
	var manifest struct{ Modules []struct{ Key, Dir string } }
	if err != nil || json.Unmarshal(content, &manifest) != nil {
		return
	}
	c.installed = map[string]string{}
	for _, each := range manifest.Modules {
		c.installed[each.Key] = c.resolve(filepath.FromSlash(each.Dir))
	}
}

// loadModule reads a directory. The prefix has the names of the calls that lead to it.
func (c *Config) loadModule(dir, prefix string, isDownloaded bool) (*module, error) {
	dir, err := hclinput.ModuleDir(dir)
	if err != nil {
		return nil, err
	}
	if m := c.byDir[dir]; m != nil {
		return m, nil
	}
	m := &module{named: map[blockName]*hclsyntax.Block{}, locals: map[string]hclsyntax.Expression{}, calls: map[string]*call{}, isDownloaded: isDownloaded}
	c.byDir[dir], c.modules = m, append(c.modules, m)
	files, err := c.readFiles(dir)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		c.readComments(f)
		if f.role == values {
			c.values = append(c.values, f.body)
			continue
		}
		for _, block := range f.body.Blocks {
			m.add(block, f.role == override)
		}
	}
	for _, block := range m.blocks {
		if block.Type != "module" || len(block.Labels) != 1 {
			continue
		}
		if err := c.loadCall(m, block, dir, prefix); err != nil {
			return nil, fmt.Errorf("module %q: %w", block.Labels[0], err)
		}
	}
	return m, nil
}

func (c *Config) loadCall(parent *module, block *hclsyntax.Block, dir, prefix string) error {
	key := prefix + block.Labels[0]
	source, _ := textOf(argument(block, "source"))
	source = strings.ReplaceAll(source, `\`, "/")
	childDir := filepath.Join(dir, source)
	isRemote := !strings.HasPrefix(source, "./") && !strings.HasPrefix(source, "../")
	if isRemote {
		childDir = c.installed[key]
		if _, err := os.Stat(childDir); err != nil {
			return nil //nolint:nilerr // The module is not installed.
		}
	}
	child, err := c.loadModule(childDir, key+".", isRemote || parent.isDownloaded)
	if err != nil {
		return err
	}
	called := &call{parent: parent, child: child, block: block}
	parent.calls[block.Labels[0]], child.callers = called, append(child.callers, called)
	return nil
}

func (m *module) add(block *hclsyntax.Block, overrides bool) {
	name := nameOf(block)
	isMergeable := len(block.Labels) > 0 && block.Type != "provider"
	if base := m.named[name]; overrides && base != nil && isMergeable {
		maps.Copy(base.Body.Attributes, block.Body.Attributes)
		return
	}
	m.blocks, m.named[name] = append(m.blocks, block), block
	switch block.Type {
	case "locals":
		for name, attribute := range block.Body.Attributes {
			m.locals[name] = attribute.Expr
		}
	case "check":
		for _, nested := range block.Body.Blocks {
			if nested.Type == "data" {
				m.add(nested, false)
			}
		}
	}
}

// findOurs finds the blocks of this provider. Other providers have types of the same names.
func (m *module) findOurs(source string, schema Schema) {
	sources := m.providerSources()
	// A copy under another address has the usual name, and no type that this provider lacks.
	isCopy := !slices.Contains([]string{"bpg/proxmox", "telmate/proxmox"}, sources[localName])
	for _, block := range m.blocks {
		if providerOf(block) == localName && schema[typeOf(block)] == nil && sources[localName] != "" {
			isCopy = false
		}
	}
	m.ours = map[*hclsyntax.Block]Object{}
	for _, block := range m.blocks {
		name, object := providerOf(block), schema[typeOf(block)]
		isOfCopy := name == localName && isCopy
		if object != nil && (sources[name] == strings.ToLower(source) || isOfCopy) {
			m.ours[block] = object
		}
	}
}

// providerSources returns namespace and type of the required providers, by local name.
func (m *module) providerSources() map[string]string {
	sources := map[string]string{}
	for _, block := range m.blocks {
		for _, nested := range block.Body.Blocks {
			if block.Type != "terraform" || nested.Type != "required_providers" {
				continue
			}
			for name, attribute := range nested.Body.Attributes {
				source, _ := textOf(entryOf(attribute.Expr, "source"))
				parts := strings.Split(strings.ToLower(source), "/")
				sources[name] = strings.Join(parts[max(len(parts)-2, 0):], "/")
			}
		}
	}
	return sources
}
