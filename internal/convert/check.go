package convert

import (
	"maps"
	"slices"
	"strings"

	"github.com/agext/levenshtein"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/mapping"
)

// Check reports the keys of nested attributes that this provider does not have, in the root module
// in dir and its local modules. The CLI drops such keys without a message.
func Check(dir string, options Options) ([]Finding, error) {
	c, err := load(dir, options)
	if err != nil {
		return nil, err
	}
	p := &report{}
	for _, skipped := range c.skipped {
		if strings.HasSuffix(skipped.Message, unread) && skipped.Manual {
			skipped.Manual = false
			p.findings = append(p.findings, skipped)
		}
	}
	keys := newChecker(func(at hcl.Range, message string) { p.add(at, true, message) })
	for _, m := range c.modules {
		if err := m.readRequirements(); err != nil {
			return nil, err
		}
		for f, block := range m.blocks {
			if len(block.Labels) == 0 {
				continue
			}
			name, _ := providerOf(f, block)
			typ, body := block.Labels[0], block.Body
			if block.Type == "provider" {
				name, typ = typ, ourName
			}
			if block.Type == "action" && len(body.Blocks) == 1 {
				body = body.Blocks[0].Body
			}
			if slices.Contains(m.providers.ours, name) || name == ourName && m.providers.old[name] == nil {
				keys.block(m, body, typ, c.Schema[block.Type+"."+typ])
			}
		}
	}
	return sorted(p.findings), nil
}

// checker compares the objects in a configuration with the schema.
type checker struct {
	*tracer
	problem func(at hcl.Range, message string)
	checked map[checked]bool
}

type checked struct {
	node hclsyntax.Expression
	path string
}

func newChecker(problem func(at hcl.Range, message string)) *checker {
	return &checker{tracer: newTracer(), problem: problem, checked: map[checked]bool{}}
}

// block checks a block's arguments. The CLI itself rejects unknown names at this level.
func (c *checker) block(m *module, body *hclsyntax.Body, typ string, object Object) {
	env := &environment{module: m}
	if name, repeat := repetitionOf(body); name == "for_each" {
		env = &environment{module: m, outer: env, name: "each", collection: located{repeat.Expr, env}}
	}
	for _, attribute := range attributesOf(body) {
		c.attribute(located{attribute.Expr, env}, typ+"."+attribute.Name, object[attribute.Name])
	}
}

func (c *checker) attribute(value located, path string, attribute Attribute) {
	if attribute.Nested == nil {
		return
	}
	objects := c.literals(value)
	if attribute.Collection {
		objects = c.elements(objects, "")
	}
	for _, each := range objects {
		object, ok := each.node.(*hclsyntax.ObjectConsExpr)
		if !ok || c.checked[checked{object, path}] {
			continue
		}
		c.checked[checked{object, path}] = true
		for _, entry := range object.Items {
			name, literal := keyOf(entry)
			switch inner, known := attribute.Nested[name]; {
			case !literal:
			case inner.Decoy != "":
				c.problem(entry.KeyExpr.Range(), path+"."+name+": "+inner.Decoy)
			case known:
				c.attribute(located{entry.ValueExpr, each.env}, path+"."+name, inner)
			default:
				c.problem(entry.KeyExpr.Range(), path+" has no "+name+", which the CLI would drop"+suggestion(path, name, attribute.Nested))
			}
		}
	}
}

// suggestion names the attribute that another provider's name maps to, or one that is spelled alike.
func suggestion(path, name string, object Object) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(object)), func(each string) bool { return object[each].Decoy != "" })
	typ, _, _ := strings.Cut(path, ".")
	for _, renamed := range mapping.NewNames(typ, name) {
		if slices.Contains(names, renamed) {
			return ": use " + renamed
		}
	}
	best, distance := "", len(name)/3+1
	for _, each := range names {
		d := levenshtein.Distance(name, each, nil)
		if strings.HasPrefix(each, name+"_") || strings.HasPrefix(name, each+"_") {
			d = min(d, 1)
		}
		if d <= distance && (best == "" || d < distance) {
			best, distance = each, d
		}
	}
	if best == "" {
		return ": it has " + strings.Join(names, ", ")
	}
	return ": did you mean " + best + "?"
}
