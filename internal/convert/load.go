package convert

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/renames"
	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/keycheck/hclinput"
	"terraform-provider-proxmox/internal/textfile"
)

// config is a root module with its local modules.
type config struct {
	Options
	// rootDir is the directory of the root module.
	rootDir string
	// modules starts with the root.
	modules []*module
	byDir   map[string]*module
	state   *state
	// holders has the VMs that only own the disks of others, by their VMIDs.
	holders map[int]*resource
	// lock is the text of the lock file, or "".
	lock string
	// keys checks converted blocks. It is nil without a schema.
	keys *keycheck.Config
	// attributeNames caches [config.readsAttribute].
	attributeNames map[string]bool
	// skipped reports what was not read, and the marked comments of an earlier run.
	skipped []Finding
	// hasUnreadFiles is set if one of the configuration's files was skipped.
	hasUnreadFiles bool
	// twins has the names of the .tf files that OpenTofu replaces with a .tofu file. They are read in
	// place of those if asTerraform is set.
	twins       []string
	asTerraform bool
	// search is the progress of the current [frame.origins].
	search struct{ depth, steps int }
	// goneComments has the comments that go with the lines which the conversion drops.
	goneComments map[string]bool
}

type module struct {
	*config
	dir   string
	files []*file
	tests []testFile
	// variableFiles are the .tfvars files of a root module.
	variableFiles []*hclsyntax.Body
	outputs       map[string]placed[*hclsyntax.Block]
	variables     map[string]placed[*hclsyntax.Block]
	locals        map[string]placed[hclsyntax.Expression]
	calls         map[string]*call
	callers       []*call
	providers     requirements
	// resources are those of the old providers, in source order; byAddress finds them.
	resources []*resource
	byAddress map[string]*resource
	// taken has every address in use, so that a new name collides with none.
	taken map[string]bool
	// handover has the blocks that are needed until the first apply.
	handover []string
	// changedOutputs has the outputs whose values have changed, and is true if that left something to do.
	changedOutputs map[string]bool
	knowledge
}

// placed is a piece of syntax with its file.
type placed[T any] struct {
	file *file
	node T
}

// call is a module block. Its child is nil unless the source is a local path.
type call struct {
	parent, child *module
	file          *file
	block         *hclsyntax.Block
}

func load(dir string, options Options, asTerraform bool) (*config, error) {
	c := &config{Options: options, rootDir: dir, byDir: map[string]*module{}, asTerraform: asTerraform, goneComments: map[string]bool{}}
	root, err := c.loadModule(dir, ".", 0)
	if err == nil {
		err = c.checkChains()
	}
	if err != nil {
		return nil, err
	}
	if len(root.files) == 0 && len(c.skipped) == 0 {
		return nil, fmt.Errorf("%s has no .tf files: name the directory of a root module", dir)
	}
	if options.Schema != nil {
		if c.keys, err = keycheck.Load(dir, CheckOptions(options.Source, options.Schema)); err != nil {
			return nil, err
		}
	}
	root.variableFiles = readVariableFiles(dir)
	lock, _ := os.ReadFile(filepath.Join(dir, lockFile)) //nolint:gosec // The user names the directory.
	c.lock = textfile.Decode(string(lock))
	c.OpenTofu = c.OpenTofu || strings.Contains(c.lock, openTofuRegistry)
	if options.State != nil {
		err = c.readState(options.State)
	}
	return c, err
}

// CheckOptions returns the options of a check that knows the names of the other providers.
func CheckOptions(source string, schema keycheck.Schema) keycheck.Options {
	return keycheck.Options{Source: source, Schema: schema.Whole, NewNames: renames.NewNames, DataDir: os.Getenv("TF_DATA_DIR")}
}

func (c *config) loadModule(dir, name string, depth int) (*module, error) {
	resolved, err := hclinput.ModuleDir(dir)
	if err != nil {
		return nil, err
	}
	if m := c.byDir[resolved]; m != nil {
		return m, nil
	}
	m := &module{
		config: c, dir: name, variables: map[string]placed[*hclsyntax.Block]{}, locals: map[string]placed[hclsyntax.Expression]{},
		outputs: map[string]placed[*hclsyntax.Block]{}, calls: map[string]*call{}, byAddress: map[string]*resource{}, taken: map[string]bool{},
	}
	c.byDir[resolved], c.modules = m, append(c.modules, m)
	if err := m.readFiles(dir); err != nil {
		return nil, err
	}
	for f, block := range m.blocks {
		switch {
		case block.Type == "locals":
			for name, attribute := range block.Body.Attributes {
				m.locals[name], m.taken["local."+name] = placed[hclsyntax.Expression]{f, attribute.Expr}, true
			}
		case block.Type == "output" && len(block.Labels) == 1 && block.Body.Attributes["value"] != nil:
			m.outputs[block.Labels[0]] = placed[*hclsyntax.Block]{f, block}
		case block.Type == "variable" && len(block.Labels) == 1:
			m.variables[block.Labels[0]] = placed[*hclsyntax.Block]{f, block}
		case block.Type == "module" && len(block.Labels) == 1:
			called := &call{parent: m, file: f, block: block}
			m.calls[block.Labels[0]] = called
			source := strings.ReplaceAll(constantText(block.Body, "source"), `\`, "/")
			if !strings.HasPrefix(source, "./") && !strings.HasPrefix(source, "../") {
				continue
			}
			if err := called.load(resolved, source, depth+1); err != nil {
				return nil, err
			}
		}
	}
	return m, nil
}

var errDeepModules = fmt.Errorf("more than %d levels of modules: call this one from a higher level", hclinput.MaxNesting)

// load reads the local module of a call in a directory.
func (called *call) load(dir, source string, depth int) error {
	if depth > hclinput.MaxNesting {
		return fmt.Errorf("%s:%d: %w", called.file.name, called.block.DefRange().Start.Line, errDeepModules)
	}
	child, err := called.parent.loadModule(filepath.Join(dir, source), filepath.Join(called.parent.dir, source), depth)
	switch {
	case errors.Is(err, errDeepModules):
		return err
	case err != nil:
		return fmt.Errorf("module %q: %w", called.block.Labels[0], err)
	}
	called.child, child.callers = child, append(child.callers, called)
	return nil
}

func (m *module) readFiles(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		base := entry.Name()
		path, name := filepath.Join(dir, base), filepath.ToSlash(filepath.Join(m.dir, base))
		extension := filepath.Ext(base)
		stem := strings.TrimSuffix(base, extension)
		switch {
		case entry.IsDir() || strings.HasPrefix(base, "."):
		case strings.HasSuffix(base, ".tf.json") || strings.HasSuffix(base, ".tofu.json"):
			err = m.skip(path, name, "JSON files are not read")
		case extension != ".tf" && extension != ".tofu":
		case stem == "override" || strings.HasSuffix(stem, "_override"):
			err = m.skip(path, name, "override files are not read")
		case extension == ".tf" && !m.asTerraform && hasFile(entries, stem+".tofu"):
			m.twins = append(m.twins, name)
		case extension == ".tofu" && m.asTerraform && hasFile(entries, stem+".tf"):
		default:
			err = m.addFile(path, name)
		}
		if err != nil {
			return err
		}
	}
	return m.readTestFiles(dir, "")
}

func (m *module) addFile(path, name string) error {
	f, err := readFile(path, name)
	if err != nil {
		return err
	}
	m.files = append(m.files, f)
	for _, comment := range f.comments {
		if message, marked := strings.CutPrefix(string(comment.Bytes), Marker); marked {
			message = strings.TrimSpace(message) + restOfMessage(f.text[comment.Range.End.Byte:])
			m.skipped = append(m.skipped, Finding{File: name, Line: comment.Range.Start.Line, Level: ToDo, Message: message})
		}
	}
	return nil
}

// unread ends the message about a file that was skipped.
const unread = ": go through this one by hand"

// skip reports a file that is not read. It is left to do if it mentions the provider or a module.
func (m *module) skip(path, name, why string) error {
	content, err := hclinput.Read(path)
	m.hasUnreadFiles = true
	relevant := bytes.Contains(content, []byte("proxmox")) || bytes.Contains(content, []byte(`"module"`))
	message := why + unread
	if relevant {
		message += ". Each run reports it until you move its content into an ordinary .tf file"
	}
	m.skipped = append(m.skipped, Finding{File: name, Line: 1, Level: ToDoIf(relevant), Message: message})
	return err
}

// blocks yields the module's top-level blocks.
func (m *module) blocks(yield func(*file, *hclsyntax.Block) bool) {
	for _, f := range m.files {
		for _, block := range f.body.Blocks {
			if !yield(f, block) {
				return
			}
		}
	}
}

// allResources yields the resources of the old providers in all modules.
func (c *config) allResources(yield func(*resource) bool) {
	for _, m := range c.modules {
		for _, res := range m.resources {
			if !yield(res) {
				return
			}
		}
	}
}

func (m *module) isRoot() bool { return m == m.modules[0] }

// reset forgets the output of a pass.
func (m *module) reset() {
	m.handover, m.changedOutputs = nil, map[string]bool{}
	m.cargoes = nil // An image that now stays with bpg also stays in iso/.
	for _, f := range m.files {
		f.edits = nil
	}
}

// freeName returns a name that no block of a type has, and reserves it.
func (m *module) freeName(typ, name string) string {
	free := name
	for n := 2; m.taken[typ+"."+free]; n++ {
		free = fmt.Sprintf("%s_%d", name, n)
	}
	m.taken[typ+"."+free] = true
	return free
}

// attributesOf returns a body's attributes in source order.
func attributesOf(body *hclsyntax.Body) []*hclsyntax.Attribute {
	return slices.SortedFunc(maps.Values(body.Attributes), func(a, b *hclsyntax.Attribute) int { return a.SrcRange.Start.Byte - b.SrcRange.Start.Byte })
}
