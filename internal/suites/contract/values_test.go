package contract

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// sample says how to test an attribute whose schema does not tell enough. Flags, numbers and
// choices need none unless they depend on something.
type sample struct {
	// values are two different values or, for a list, set or map of plain values, two elements. They
	// are used in turn, so a size that can only grow has four.
	values []any
	// with sets what the attribute needs, by its path from the same object or, after "/", from the
	// resource.
	with o
	// prepare creates in PVE what the values refer to.
	prepare setup
	// keys are one or two keys of a map.
	keys []string
	// content is what each object of a nested attribute needs besides its required attributes, and
	// vary names the attribute in which two such objects differ.
	content o
	vary    string
	// required is set if the plan needs the attribute although validation does not.
	required bool
}

// setup creates something in PVE before the resource is planned.
type setup func(testing.TB, *protocol.Lab)

func of(values ...any) sample { return sample{values: values} }

func (s sample) and(with o) sample {
	s.with = with
	return s
}

func (s sample) after(prepare setup) sample {
	s.prepare = prepare
	return s
}

func (s sample) needed() sample {
	s.required = true
	return s
}

func needs(with o) sample { return sample{with: with} }

// library has the samples, and the rules from which the other values follow.
type library struct {
	// samples are keyed by the end of an attribute's key, such as "comment" or "vm.disks.serial".
	// The longest match counts.
	samples map[string]sample
	used    map[string]bool
	// rules describes the validators of each attribute, by its key.
	rules map[string]string
}

func newLibrary(t *testing.T, tables ...map[string]sample) *library {
	l := &library{samples: map[string]sample{}, used: map[string]bool{}, rules: map[string]string{}}
	for _, table := range tables {
		for keys, s := range table {
			for key := range strings.FieldsSeq(keys) {
				if _, twice := l.samples[key]; twice {
					t.Errorf("%s has two samples", key)
				}
				l.samples[key] = s
			}
		}
	}
	for _, constructor := range provider.New("test")().Resources(t.Context()) {
		var named resource.MetadataResponse
		var described resource.SchemaResponse
		constructor().Metadata(t.Context(), resource.MetadataRequest{}, &named)
		constructor().Schema(t.Context(), resource.SchemaRequest{}, &described)
		l.collectRules(t.Context(), strings.TrimPrefix(strings.TrimPrefix(named.TypeName, "proxmox"), "_"), described.Schema.Attributes)
	}
	return l
}

func (l *library) collectRules(ctx context.Context, at string, attributes map[string]schema.Attribute) {
	for name, each := range attributes {
		key := at + "." + name
		switch each := each.(type) {
		case schema.SingleNestedAttribute:
			l.collectRules(ctx, key, each.Attributes)
		case schema.MapNestedAttribute:
			l.collectRules(ctx, key, each.NestedObject.Attributes)
		case schema.ListNestedAttribute:
			l.collectRules(ctx, key, each.NestedObject.Attributes)
		case schema.SetNestedAttribute:
			l.collectRules(ctx, key, each.NestedObject.Attributes)
		case schema.StringAttribute:
			l.rules[key] = describe(ctx, each.Validators)
		case schema.Int64Attribute:
			l.rules[key] = describe(ctx, each.Validators)
		case schema.Float64Attribute:
			l.rules[key] = describe(ctx, each.Validators)
		case schema.SetAttribute:
			l.rules[key] = describe(ctx, each.Validators)
		}
	}
}

func describe[V validator.Describer](ctx context.Context, validators []V) (text string) {
	for _, each := range validators {
		text += each.Description(ctx) + "\n"
	}
	return text
}

func (l *library) find(in *subject, key string) sample {
	_, inside, _ := strings.Cut(key, ".")
	if s, found := in.samples[inside]; found {
		return s
	}
	for more := true; more; _, key, more = strings.Cut(key, ".") {
		if s, found := l.samples[key]; found {
			l.used[key] = true
			return s
		}
	}
	return sample{}
}

// unused returns the samples that no attribute took.
func (l *library) unused() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.samples)), func(key string) bool { return l.used[key] })
}

var (
	choiceRule  = regexp.MustCompile(`one of: \[(.*?)\]`)
	lowestRule  = regexp.MustCompile(`value must be (?:between|at least) (-?\d+)`)
	highestRule = regexp.MustCompile(`value must be (?:between \S+ and|at most) (\d+)`)
)

// elements returns the plain values of an attribute, or nil if none are known. The first is not
// the default, so that its removal shows.
func (l *library) elements(schema *tfprotov6.SchemaAttribute, key string, s sample) []any {
	if s.values != nil {
		return s.values
	}
	var values []any
	switch rule := l.rules[key]; {
	case schema.Type.Is(tftypes.Bool):
		values = []any{true, false}
	case schema.Type.Is(tftypes.Number):
		lowest, highest := max(number(lowestRule, rule, 0), 0), number(highestRule, rule, 1<<30)
		first := min(max(lowest, 2), highest-1)
		values = []any{first, first + 1}
	case choiceRule.MatchString(rule):
		for word := range strings.FieldsSeq(choiceRule.FindStringSubmatch(rule)[1]) {
			values = append(values, strings.Trim(word, `"`))
		}
	case schema.Type.Is(tftypes.String) && schema.WriteOnly:
		values = []any{"First-secret-1", "Second-secret-2"}
	}
	if len(values) > 1 && isDefault(schema, values[0]) {
		values[0], values[1] = values[1], values[0]
	}
	return values[:min(len(values), 2)]
}

func number(rule *regexp.Regexp, text string, otherwise int) int {
	if found := rule.FindStringSubmatch(text); found != nil {
		otherwise, _ = strconv.Atoi(found[1])
	}
	return otherwise
}

// isDefault reports whether an attribute's description names a value as its default.
func isDefault(schema *tfprotov6.SchemaAttribute, value any) bool {
	return strings.Contains(schema.Description, fmt.Sprintf("Defaults to `%v`", value))
}

// isDecoy reports whether an attribute's description says that it has no effect.
func isDecoy(schema *tfprotov6.SchemaAttribute) bool {
	return strings.HasPrefix(schema.Description, "Not supported")
}

// anyValue returns a value of an attribute's type.
func anyValue(schema *tfprotov6.SchemaAttribute) any {
	switch as := schema.ValueType(); {
	case as.Is(tftypes.Bool):
		return true
	case as.Is(tftypes.Number):
		return 1
	case as.Is(tftypes.List{}), as.Is(tftypes.Set{}):
		return []any{}
	case as.Is(tftypes.Object{}), as.Is(tftypes.Map{}):
		return o{}
	}
	return "1"
}
