// Package keycheck finds the keys inside { } that the CLI drops without a message, and references to
// decoys. The CLI never shows them to a provider, so it reads the configuration's files. It evaluates
// nothing and changes nothing, and its findings have names and positions, but no values.
package keycheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Options configures a check.
type Options struct {
	// Source is this provider's namespace and type.
	Source string
	// Schema returns a schema that has at least those of some types that the provider knows.
	Schema func(types map[string]bool) (Schema, error)
	// NewNames, if set, returns what an argument of another provider is called in one of our types.
	NewNames func(typ, old string) []string
	// DataDir is the CLI's TF_DATA_DIR, which has the installed modules. It defaults to .terraform.
	DataDir string
	// WithoutTofuFiles ignores .tofu files, as Terraform does.
	WithoutTofuFiles bool
}

// Kind is the kind of a finding.
type Kind int

const (
	// Dropped is a key that the CLI drops.
	Dropped Kind = iota
	// SetsDecoy is a key that the provider gets, and reports by itself.
	SetsDecoy
	// ReadsDecoy is a reference that is always null.
	ReadsDecoy
	// Unread is a part of the configuration that was not checked.
	Unread
)

// Verdict is how likely an unknown key is a mistake.
type Verdict int

const (
	// Suspect is a key that may be meant for another reader, or that is in a module which the user cannot edit.
	Suspect Verdict = iota
	// Wrong is a key that is written in a resource of a local module.
	Wrong
	// Spare is a key in a variable's value that resembles no attribute.
	Spare
)

// Finding is a wrong name. File is relative to the root module.
type Finding struct {
	File    string
	Line    int
	Kind    Kind
	Verdict Verdict
	Message string
}

// String returns the finding as compilers print theirs.
func (f Finding) String() string { return fmt.Sprintf("%s:%d: %s", f.File, f.Line, f.Message) }

// Check returns the findings in the root module in dir and in its modules, by file and line.
func Check(dir string, options Options) ([]Finding, error) {
	config, err := Load(dir, options)
	if err != nil {
		return nil, err
	}
	c := newChecker(config)
	for _, object := range config.schema {
		object.addDecoyNames(c.decoyNames)
	}
	c.findOrigins()
	for _, m := range config.modules {
		top := c.enter(instance{module: m})
		for _, block := range m.blocks {
			c.checkBlock(top.inBlock(block), block, m.ours[block])
		}
	}
	for _, m := range config.modules {
		top := c.enter(instance{module: m})
		for _, block := range m.blocks {
			c.findReads(top.inBlock(block), block)
		}
	}
	maps.DeleteFunc(c.findings, func(at hcl.Range, f Finding) bool { return f.Kind == Dropped && c.usedKeys[at] })
	for _, m := range config.modulesInUse() {
		c.checkVariables(m)
	}
	if c.steps > maxSteps {
		config.unread = append(config.unread, Finding{File: ".", Line: 1, Kind: Unread, Message: "there are too many values to follow them all"})
	}
	return slices.DeleteFunc(c.sorted(config.unread), config.isSilenced), nil
}

// CheckBlock returns the findings in one of this provider's blocks, as if it were in the module in dir.
func (c *Config) CheckBlock(dir string, block *hclsyntax.Block) []Finding {
	actual, _ := realPath(c.resolve(dir))
	one := newChecker(c)
	top := one.enter(instance{module: cmp.Or(c.byDir[actual], &module{})})
	one.checkBlock(top.inBlock(block), block, c.schema[typeOf(block)])
	return one.sorted(nil)
}

// checker compares the objects in a configuration with the schema.
type checker struct {
	tracer
	// findings has one for each position, even if several blocks use what is there.
	findings              map[hcl.Range]Finding
	checked               map[checked]bool
	decoyNames, readNames map[string]bool
	// droppedNames has the names of the keys that an attribute drops. usedKeys has the positions of the keys that have
	// an effect: a reference reads them, or an attribute accepts them.
	droppedNames map[string]bool
	usedKeys     map[hcl.Range]bool
	// advice has the right names by the path of the wrong one, since finding them is slow.
	advice map[string]advice
	// inResources has the objects that are written in the resources of local modules, and inVariables those that are written
	// as values of variables.
	inResources, inVariables map[hclsyntax.Expression]bool
}

type checked struct {
	object traced
	path   string
}

func newChecker(config *Config) *checker {
	return &checker{
		config: config, found: map[traced][]located{}, instances: map[instance]*instance{},
		findings: map[hcl.Range]Finding{}, checked: map[checked]bool{}, decoyNames: map[string]bool{}, advice: map[string]advice{},
		droppedNames: map[string]bool{}, usedKeys: map[hcl.Range]bool{},
	}
}

// findOrigins fills inResources and inVariables.
func (c *checker) findOrigins() {
	c.inResources, c.inVariables = map[hclsyntax.Expression]bool{}, map[hclsyntax.Expression]bool{}
	addArguments := func(objects map[hclsyntax.Expression]bool, body *hclsyntax.Body) {
		for name, attribute := range body.Attributes {
			if name != "for_each" { // Its objects are read through each.value.
				addInPlace(objects, attribute.Expr)
			}
		}
	}
	for _, body := range c.config.values {
		addArguments(c.inVariables, body)
	}
	for _, m := range c.config.modules {
		for _, block := range m.blocks {
			switch {
			case block.Type == "variable", block.Type == "module":
				addArguments(c.inVariables, block.Body)
			case block.Type == "resource" && !m.isDownloaded:
				addArguments(c.inResources, block.Body)
			}
		}
	}
}

// verdictOn judges a dropped key of an object.
func (c *checker) verdictOn(object hclsyntax.Expression, given advice) Verdict {
	switch {
	case c.inResources[object]:
		return Wrong
	case c.inVariables[object] && !given.resembles:
		return Spare
	}
	return Suspect
}

// report keeps one finding for a position. A key is only spare if it is so for all its readers.
func (c *checker) report(at hcl.Range, f Finding) {
	f.File, f.Line = at.Filename, at.Start.Line
	earlier, found := c.findings[at]
	if !found || cmp.Or(cmp.Compare(f.Verdict, earlier.Verdict), cmp.Compare(f.Message, earlier.Message)) < 0 {
		c.findings[at] = f
	}
}

func (c *checker) sorted(more []Finding) []Finding {
	all := slices.AppendSeq(more, maps.Values(c.findings))
	slices.SortFunc(all, func(a, b Finding) int {
		return cmp.Or(strings.Compare(a.File, b.File), a.Line-b.Line, strings.Compare(a.Message, b.Message))
	})
	return slices.Compact(all)
}

// checkBlock checks a block's arguments. The CLI itself rejects unknown names at this level.
func (c *checker) checkBlock(env *environment, block *hclsyntax.Block, object Object) {
	_, typ, _ := strings.Cut(typeOf(block), ".")
	body := block.Body
	if block.Type == "action" && len(body.Blocks) == 1 {
		body = body.Blocks[0].Body
	}
	for name, attribute := range body.Attributes {
		c.checkAttribute(located{attribute.Expr, env}, typ, name, object[name])
	}
}

func (c *checker) checkAttribute(value located, owner, name string, attribute Attribute) {
	if attribute.Nested == nil {
		return
	}
	path, objects := owner+"."+name, c.literals(value)
	if attribute.Collection {
		objects = c.elements(objects, "")
	}
	for _, each := range objects {
		object, ok := each.node.(*hclsyntax.ObjectConsExpr)
		if !ok || c.checked[checked{each.id(), path}] {
			continue
		}
		c.checked[checked{each.id(), path}] = true
		for _, entry := range object.Items {
			key, literal := textOf(entry.KeyExpr)
			switch inner, known := attribute.Nested[key]; {
			case !literal:
			case inner.Decoy != "" && isNull(entry.ValueExpr): // Generated configurations have null decoys.
			case inner.Decoy != "":
				c.report(entry.KeyExpr.Range(), Finding{Kind: SetsDecoy, Message: path + "." + key + ": " + inner.Decoy})
			case known:
				c.usedKeys[entry.KeyExpr.Range()] = true
				c.checkAttribute(located{entry.ValueExpr, each.env}, path, key, inner)
			default:
				c.droppedNames[key] = true
				wrong := path + "." + key
				if _, isKnown := c.advice[wrong]; !isKnown {
					c.advice[wrong] = c.rightName(path, key, attribute.Nested)
				}
				c.report(entry.KeyExpr.Range(), Finding{Kind: Dropped, Verdict: c.verdictOn(object, c.advice[wrong]), Message: dropped(path, key) + c.advice[wrong].text})
			}
		}
	}
}

// rightName names the attribute that another provider's name maps to, or one that is spelled alike.
func (c *checker) rightName(path, name string, object Object) advice {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(object)), func(each string) bool { return object[each].Decoy != "" })
	if newNames := c.config.options.NewNames; newNames != nil {
		typ, _, _ := strings.Cut(path, ".")
		for _, renamed := range newNames(typ, name) {
			if slices.Contains(names, renamed) {
				return advice{": use " + renamed, true}
			}
		}
	}
	return suggestion(name, names)
}
