package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Integers is the form of a set of integers, such as VMIDs, which PVE separates with commas.
type Integers struct{ Validators []validator.Set }

// Attribute returns the schema of a setting of this form.
func (f Integers) Attribute(doc string, m mode) schema.Attribute {
	return schema.SetAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc,
		ElementType: types.Int64Type, Validators: append(slices.Clip(f.Validators), setvalidator.NoNullValues()),
	}
}

// Typ returns the type of the form's values.
func (Integers) Typ() attr.Type { return types.SetType{ElemType: types.Int64Type} }

// Null returns the null value.
func (Integers) Null() attr.Value { return types.SetNull(types.Int64Type) }

// Unknown returns the unknown value.
func (Integers) Unknown() attr.Value { return types.SetUnknown(types.Int64Type) }

// Parse parses PVE's text.
func (Integers) Parse(text string) (attr.Value, error) {
	var numbers []int64
	for _, item := range codec.SplitList(text) {
		number, err := strconv.ParseInt(item, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%q is not an integer", item)
		}
		numbers = append(numbers, number)
	}
	slices.Sort(numbers)
	var values []attr.Value
	for _, number := range slices.Compact(numbers) {
		values = append(values, types.Int64Value(number))
	}
	return types.SetValueMust(types.Int64Type, values), nil
}

// Print formats a value as PVE's text, sorted.
func (Integers) Print(value attr.Value) string {
	set, _ := value.(types.Set)
	numbers := set.Elements()
	slices.SortFunc(numbers, func(a, b attr.Value) int { return cmp.Compare(integerOf(a), integerOf(b)) })
	texts := make([]string, len(numbers))
	for i, number := range numbers {
		texts[i] = strconv.FormatInt(integerOf(number), 10)
	}
	return strings.Join(texts, ",")
}

// Same reports whether two values are equivalent.
func (f Integers) Same(a, b attr.Value) bool { return f.Print(a) == f.Print(b) }

func integerOf(value attr.Value) int64 {
	number, _ := value.(types.Int64)
	return number.ValueInt64()
}

// Priorities is the form of a map from names to integers. PVE writes it as "pve1:2,pve2", omitting a priority of 0.
type Priorities struct{ Validators []validator.Map }

// Attribute returns the schema of a setting of this form.
func (f Priorities) Attribute(doc string, m mode) schema.Attribute {
	return schema.MapAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc,
		ElementType: types.Int64Type, Validators: f.Validators,
	}
}

// Typ returns the type of the form's values.
func (Priorities) Typ() attr.Type { return types.MapType{ElemType: types.Int64Type} }

// Null returns the null value.
func (Priorities) Null() attr.Value { return types.MapNull(types.Int64Type) }

// Unknown returns the unknown value.
func (Priorities) Unknown() attr.Value { return types.MapUnknown(types.Int64Type) }

// Parse parses PVE's text.
func (Priorities) Parse(text string) (attr.Value, error) {
	priorities := map[string]attr.Value{}
	for item := range strings.SplitSeq(text, ",") {
		name, priority, given := strings.Cut(item, ":")
		number, err := strconv.ParseInt(priority, 10, 64)
		if given && err != nil {
			return nil, fmt.Errorf("the priority in %q is not an integer", item)
		}
		priorities[name] = types.Int64Value(number)
	}
	return types.MapValueMust(types.Int64Type, priorities), nil
}

// Print formats a value as PVE's text, sorted.
func (Priorities) Print(value attr.Value) string {
	entries := Entries(value)
	items := slices.Sorted(maps.Keys(entries))
	for i, name := range items {
		if priority := integerOf(entries[name]); priority != 0 {
			items[i] += ":" + strconv.FormatInt(priority, 10)
		}
	}
	return strings.Join(items, ",")
}

// Same reports whether two values are equivalent.
func (f Priorities) Same(a, b attr.Value) bool { return f.Print(a) == f.Print(b) }
