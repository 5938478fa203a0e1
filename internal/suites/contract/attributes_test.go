package contract

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

type o = protocol.Object

// role is what an attribute is to its parent.
type role int

const (
	named   role = iota // An attribute of an object.
	entry               // An entry of a map.
	element             // An element of a list or set.
)

// attribute is an attribute, nested attribute, map entry or element to test.
type attribute struct {
	place
	subject *subject
	role    role
	// values are the values to try, in turn. There may be only one.
	values []any
	// decoy is set if the attribute exists only to be rejected or warned of.
	decoy bool
}

// place is a path in a configuration that has all that the path needs.
type place struct {
	// path is written as in ignore_changes, and key is the resource and the path without map keys
	// and indexes, such as "vm.disks.cache".
	path, key string
	// set is the path of the enclosing set, inside which ignore_changes cannot point.
	set string
	// required is set if the plan needs a value although validation does not.
	required bool
	config   o
	prepare  []setup
}

func (a *attribute) name() string { return a.subject.name() + "/" + a.path }

// generator derives the attributes of one subject from its schema.
type generator struct {
	t       *testing.T
	subject *subject
	samples *library
	found   []*attribute
}

// object generates the attributes of the object at a place, and returns its direct ones.
func (g *generator) object(schema []*tfprotov6.SchemaAttribute, at place) (direct []*attribute) {
	for _, each := range schema {
		path := join(at.path, each.Name)
		if each.Required && at.config.Get(g.t, path) == nil && each.NestedType == nil {
			if values := g.values(each, at.key+"."+each.Name); len(values) != 0 {
				at.config = at.config.With(g.t, path, values[0])
			}
		}
	}
	for _, each := range schema {
		key := at.key + "." + each.Name
		if !each.Optional && !each.Required || !g.subject.enters(key) {
			continue
		}
		s := g.sample(key)
		here := place{path: join(at.path, each.Name), key: key, set: at.set, required: s.required, config: at.config, prepare: at.prepare}
		if s.prepare != nil {
			here.prepare = append(slices.Clip(here.prepare), s.prepare)
		}
		for _, path := range slices.Sorted(maps.Keys(s.with)) {
			if absolute, isAbsolute := strings.CutPrefix(path, "/"); isAbsolute {
				here.config = here.config.With(g.t, absolute, s.with[path])
			} else {
				here.config = here.config.With(g.t, join(at.path, path), s.with[path])
			}
		}
		if secret, isVersion := strings.CutSuffix(here.path, "_wo_version"); isVersion && here.config.Get(g.t, secret+"_wo") == nil {
			here.config = g.withSecret(schema, here.config, secret+"_wo", strings.TrimSuffix(key, "_version"))
		}
		if each.WriteOnly && slices.ContainsFunc(schema, func(other *tfprotov6.SchemaAttribute) bool { return other.Name == each.Name+"_version" }) {
			here.config = here.config.With(g.t, here.path+"_version", 1)
		}
		switch {
		case isDecoy(each):
			g.add(here, named, []any{anyValue(each)}).decoy = true
		case each.NestedType != nil:
			g.nested(each.NestedType, here, s)
		default:
			if leaf := g.leaf(each, here, s); s.with == nil && s.prepare == nil && !each.WriteOnly && !strings.HasSuffix(key, "_wo_version") {
				direct = append(direct, leaf)
			}
		}
	}
	return direct
}

// withSecret adds the write-only attribute that a version number stands for.
func (g *generator) withSecret(schema []*tfprotov6.SchemaAttribute, config o, path, key string) o {
	for _, each := range schema {
		if !strings.HasSuffix(key, "."+each.Name) {
			continue
		}
		if values := g.values(each, key); len(values) != 0 {
			return config.With(g.t, path, values[0])
		}
	}
	return config
}

func (g *generator) leaf(schema *tfprotov6.SchemaAttribute, at place, s sample) *attribute {
	values := g.values(schema, at.key)
	if len(values) == 0 {
		g.t.Errorf("no value can be generated for %s: add it to the samples", at.key)
	}
	leaf := g.add(at, named, values)
	if len(values) == 0 || schema.WriteOnly {
		return leaf
	}
	switch schema.Type.(type) {
	case tftypes.Map:
		first, _ := values[0].(o)
		for key := range first {
			g.add(at.below("["+strconv.Quote(key)+"]"), entry, g.samples.elements(schema, at.key, s))
		}
	case tftypes.List, tftypes.Set:
		inner := at.below("[0]")
		inner.config = at.config.With(g.t, at.path, values[0])
		g.add(inner, element, g.samples.elements(schema, at.key, s))
	}
	return leaf
}

// nested generates a nested attribute: what is inside, its entry or element, and the whole.
func (g *generator) nested(schema *tfprotov6.SchemaObject, at place, s sample) {
	inner, part := at, named
	switch schema.Nesting {
	case tfprotov6.SchemaObjectNestingModeMap:
		if len(s.keys) == 0 {
			g.t.Errorf("no key is known for the map %s: add it to the samples", at.key)
			return
		}
		inner, part = at.below("["+strconv.Quote(s.keys[0])+"]"), entry
	case tfprotov6.SchemaObjectNestingModeList:
		inner, part = at.below("[0]"), element
	case tfprotov6.SchemaObjectNestingModeSet:
		inner, part = at.below("[0]"), element
		inner.set = cmp.Or(at.set, at.path)
	default:
	}
	content := o{}
	maps.Copy(content, s.content)
	if configured, isObject := at.config.Get(g.t, inner.path).(o); isObject {
		maps.Copy(content, configured)
	}
	inner.config = at.config.With(g.t, inner.path, content)

	// An object's values are those of one of its attributes.
	var objects, wholes []any
	configs := []o{inner.config}
	if varied := choose(g.object(schema.Attributes, inner), s.vary); varied != nil {
		configs = nil
		for _, value := range varied.values {
			configs = append(configs, varied.config.With(g.t, varied.path, value))
		}
	}
	for _, config := range configs {
		objects, wholes = append(objects, config.Get(g.t, inner.path)), append(wholes, config.Get(g.t, at.path))
	}
	if part == element && s.values != nil {
		objects = nil
		for _, whole := range s.values {
			objects = append(objects, whole.([]any)[0])
		}
	}
	if part != named {
		inner.config = configs[0]
		g.add(inner, part, objects)
	}
	if s.values != nil {
		wholes = s.values
	} else if len(s.keys) > 1 {
		wholes = []any{wholes[0], configs[0].With(g.t, at.path+"["+strconv.Quote(s.keys[1])+"]", objects[len(objects)-1]).Get(g.t, at.path)}
	}
	g.add(at, named, wholes)
}

// choose returns the attribute of that name, or else the first that has several values.
func choose(attributes []*attribute, name string) *attribute {
	for _, each := range attributes {
		if name == "" && len(each.values) > 1 || strings.HasSuffix(each.key, "."+name) {
			return each
		}
	}
	if len(attributes) == 0 {
		return nil
	}
	return attributes[0]
}

func (g *generator) add(at place, as role, values []any) *attribute {
	a := &attribute{place: at, subject: g.subject, role: as, values: values}
	if len(values) != 0 && g.subject.tests(at.key) {
		g.found = append(g.found, a)
	}
	return a
}

func (g *generator) sample(key string) sample { return g.samples.find(g.subject, key) }

// values returns the values of an attribute that is not nested.
func (g *generator) values(schema *tfprotov6.SchemaAttribute, key string) []any {
	s := g.sample(key)
	values := g.samples.elements(schema, key, s)
	if len(values) == 0 {
		return nil
	}
	last := values[len(values)-1]
	switch schema.Type.(type) {
	case tftypes.List, tftypes.Set:
		if len(values) == 1 {
			return []any{values}
		}
		return []any{[]any{values[0]}, []any{values[0], last}}
	case tftypes.Map:
		keys := s.keys
		if keys == nil {
			keys = []string{"one", "two"}
		}
		return []any{o{keys[0]: values[0]}, o{keys[0]: last, keys[len(keys)-1]: last}}
	}
	return values
}

func (p place) below(step string) place {
	p.path, p.required = p.path+step, false
	return p
}

func join(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }
