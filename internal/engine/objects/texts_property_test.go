package objects_test

import (
	"flag"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// awkwardTexts are tried in every text attribute. The last byte of "à" is whitespace in Latin-1.
var awkwardTexts = []string{"a–b日本voilà", " 100%41 Büro ", "line1\nline2\n", "0", ""}

var randomTexts = flag.Int("texts", 0, "try this many more random texts in every attribute, each alone and after a valid value")

// fragments are what random texts consist of.
var fragments = []string{"a", "Z9", "ü", "–", "日本", "🙂", "Ã¼", " ", "\t", "\n", "%", "%20", "0", ",", ";", "=", ":", "#", `"`, `\`, "&", "+"}

// textSubject is a working configuration, in which one text after the other is changed.
type textSubject struct {
	kind   string
	config o
	// version is PVE's version; "" means the newest.
	version string
	// prepare creates what the configuration names, and returns attributes that depend on it.
	prepare func(*testing.T, *protocol.Lab) o
	// sampled subjects are replaced for each change, and get a few of the texts.
	sampled bool
}

// textRow is an attribute that takes texts or a collection.
type textRow struct {
	name      string
	attribute *tfprotov6.SchemaAttribute
	// held is the configured value; put returns the configuration with another value.
	held any
	put  func(value any) o
}

// TestEveryTextRoundTrips checks for every string and collection attribute of every resource that a
// value which passes the plan also applies, and then plans empty.
func TestEveryTextRoundTrips(t *testing.T) {
	if testing.Short() {
		t.Skip("applies several texts to every attribute")
	}
	t.Parallel()
	schemas := protocol.New(t, provider.New("test")()).Schemas.ResourceSchemas
	reached := map[string]bool{}
	for i, subject := range slices.Concat(objectSubjects(t), guestSubjects(t)) {
		attributes := schemas["proxmox_"+subject.kind].Block.Attributes
		subject.config = within(attributes, subject.config)
		var names []string
		for _, row := range textRows(subject.kind, attributes, subject.config, func(config o) o { return config }) {
			if !reached[row.name] {
				names, reached[row.name] = append(names, row.name), true
			}
		}
		t.Run(fmt.Sprint(subject.kind, " ", i), func(t *testing.T) {
			t.Parallel()
			subject.try(t, attributes, names)
		})
	}
	for name, schema := range schemas {
		kind := strings.TrimPrefix(name, "proxmox_")
		for _, row := range allTextRows(kind, schema.Block.Attributes) {
			if !reached[row] && !slices.Contains(storesNoText, kind) {
				t.Errorf("no subject covers %s", row)
			}
		}
	}
}

func (s textSubject) try(t *testing.T, attributes []*tfprotov6.SchemaAttribute, names []string) {
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000, Version: s.version}, provider.New("test")(), "full", o{
		"vmid_range": o{"first": 20000, "last": 20999}, "template_range": o{"first": 21000, "last": 21999}, "defaults": o{"node": "pve1"},
	})
	lab.LoginAsRoot(t)
	if s.prepare != nil {
		s.config = objecttest.With(s.config, s.prepare(t, lab))
		lab.NextRun(t)
	}
	object := lab.Manage(t, "proxmox_"+s.kind)
	if accepted, problem := objecttest.Converge(t, lab, "proxmox_"+s.kind, object, s.config); !accepted || problem != "" {
		t.Fatalf("the base configuration fails: %s", problem)
	}
	for _, row := range textRows(s.kind, attributes, s.config, func(config o) o { return config }) {
		if !slices.Contains(names, row.name) {
			continue
		}
		changed := false
		for _, value := range row.values(s.sampled) {
			accepted, problem := objecttest.Converge(t, lab, "proxmox_"+s.kind, object, row.put(value))
			if !accepted && strings.Contains(problem, "value must be one of") {
				break // The attribute is an enum.
			}
			changed = changed || accepted
			if accepted && problem != "" && !namesWhatIsMissing(row.name, problem) {
				t.Errorf("%s = %#v passes the plan, and %s", row.name, value, problem)
			}
			if accepted && problem != "" {
				object = s.restart(t, lab, object)
			}
		}
		if !changed {
			continue
		}
		if accepted, problem := objecttest.Converge(t, lab, "proxmox_"+s.kind, object, s.config); problem != "" {
			if accepted {
				t.Errorf("reverting %s passes the plan, and %s", row.name, problem)
			}
			object = s.restart(t, lab, object)
		}
	}
}

// restart destroys the object, and creates it from the original configuration.
func (s textSubject) restart(t *testing.T, lab *protocol.Lab, object *protocol.Resource) *protocol.Resource {
	t.Helper()
	if object.State != nil {
		object.Refresh(t)
	}
	if object.State != nil {
		object.Apply(t, nil)
	}
	lab.NextRun(t)
	object = lab.Manage(t, "proxmox_"+s.kind)
	if accepted, problem := objecttest.Converge(t, lab, "proxmox_"+s.kind, object, s.config); !accepted || problem != "" {
		t.Fatalf("the object cannot be created again: %s", problem)
	}
	return object
}

// values returns the values to try in the attribute.
func (r textRow) values(sampled bool) []any {
	seed := fnv.New64()
	fmt.Fprint(seed, r.name)
	random := rand.New(rand.NewPCG(33, seed.Sum64()))
	texts := slices.Clone(awkwardTexts)
	for range 1 + *randomTexts {
		text := ""
		for range 2 + random.IntN(4) {
			text += fragments[random.IntN(len(fragments))]
		}
		texts = append(texts, text)
	}
	if sampled && *randomTexts == 0 {
		random.Shuffle(len(texts), func(i, j int) { texts[i], texts[j] = texts[j], texts[i] })
		texts = texts[:2]
	}
	var values []any
	switch typ := r.attribute.ValueType().(type) {
	case tftypes.Map:
		values = append(values, o{})
		held, _ := r.held.(o)
		for key, sample := range held {
			for _, text := range texts {
				if _, isText := sample.(string); isText {
					values = append(values, objecttest.With(held, o{key: text}))
				}
				values = append(values, o{text: sample})
			}
		}
	case tftypes.Set, tftypes.List:
		values = append(values, []any{})
		held, _ := r.held.([]any)
		for _, text := range texts {
			if !typ.Is(tftypes.Set{}) && !typ.Equal(tftypes.List{ElementType: tftypes.String}) || typ.Is(tftypes.Set{}) && !typ.Equal(tftypes.Set{ElementType: tftypes.String}) {
				break
			}
			sample := ""
			if len(held) > 0 {
				sample = held[0].(string)
			}
			for _, form := range formsOf(sample, text) {
				values = append(values, append(slices.Clone(held), form))
			}
		}
	default:
		for _, text := range texts {
			sample, _ := r.held.(string)
			for _, form := range formsOf(sample, text) {
				values = append(values, form)
			}
		}
	}
	return values
}

// formsOf returns the variants in which a text is tried. Appended to a valid sample, it passes more
// validators.
func formsOf(sample, text string) []string {
	switch {
	case sample == "" || text == "" || text == "0":
		return []string{text}
	case *randomTexts > 0:
		return []string{text, sample + text}
	}
	return []string{sample + text}
}

// isTextRow reports whether an attribute can be configured with a text or a collection.
func isTextRow(attribute *tfprotov6.SchemaAttribute) bool {
	typ := attribute.ValueType()
	return typ.Is(tftypes.String) || typ.Is(tftypes.Set{}) || typ.Is(tftypes.List{}) || typ.Is(tftypes.Map{})
}

// configurable are the attributes that reach Proxmox VE or the state. Any text in secret_file
// would be a file in the working directory.
func configurable(attributes []*tfprotov6.SchemaAttribute) []*tfprotov6.SchemaAttribute {
	return slices.DeleteFunc(slices.Clone(attributes), func(a *tfprotov6.SchemaAttribute) bool {
		return !a.Optional && !a.Required || a.WriteOnly || a.Name == "timeouts" || a.Name == "secret_file"
	})
}

// allTextRows names the rows of a schema at every depth.
func allTextRows(prefix string, attributes []*tfprotov6.SchemaAttribute) []string {
	var names []string
	for _, attribute := range configurable(attributes) {
		if isTextRow(attribute) {
			names = append(names, prefix+"."+attribute.Name)
		}
		if attribute.NestedType != nil {
			names = append(names, allTextRows(prefix+"."+attribute.Name, attribute.NestedType.Attributes)...)
		}
	}
	return names
}

// textRows are the rows of a configuration's objects, and of the objects that need nothing
// else to be added. Of a collection of objects the first one is used.
func textRows(prefix string, attributes []*tfprotov6.SchemaAttribute, config o, whole func(o) o) []textRow {
	var rows []textRow
	for _, attribute := range configurable(attributes) {
		name, held := prefix+"."+attribute.Name, config[attribute.Name]
		put := func(value any) o {
			return whole(objecttest.With(config, o{attribute.Name: value}))
		}
		if isTextRow(attribute) {
			rows = append(rows, textRow{name, attribute, held, put})
		}
		nested := attribute.NestedType
		if nested == nil {
			continue
		}
		object, _ := held.(o)
		list, _ := held.([]any)
		isRequired := func(a *tfprotov6.SchemaAttribute) bool { return a.Required }
		switch {
		case nested.Nesting == tfprotov6.SchemaObjectNestingModeSingle && (object != nil || !isType(name) && !slices.ContainsFunc(nested.Attributes, isRequired)):
			rows = append(rows, textRows(name, nested.Attributes, objecttest.With(o{}, object), func(changed o) o { return put(changed) })...)
		case len(object) > 0:
			key := slices.Min(slices.Collect(maps.Keys(object)))
			rows = append(rows, textRows(name, nested.Attributes, object[key].(o), func(changed o) o {
				return put(objecttest.With(object, o{key: changed}))
			})...)
		case len(list) > 0:
			rows = append(rows, textRows(name, nested.Attributes, list[0].(o), func(changed o) o { return put(append([]any{changed}, list[1:]...)) })...)
		}
	}
	return rows
}

// isType reports whether an object is one of several types of a kind, which exclude each other.
func isType(name string) bool {
	for _, kind := range provider.ObjectKinds() {
		if group, ours := strings.CutPrefix(name, kind.Name+"."); ours && slices.Contains(kind.Types, group) {
			return true
		}
	}
	return false
}

// within returns a configuration without the attributes that the schema lacks.
func within(attributes []*tfprotov6.SchemaAttribute, config o) o {
	kept := o{}
	for _, attribute := range attributes {
		if value, given := config[attribute.Name]; given {
			kept[attribute.Name] = value
		}
	}
	return kept
}
