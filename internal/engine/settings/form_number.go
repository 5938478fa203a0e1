package settings

import (
	"fmt"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework-validators/float64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// Integer is the form of an integer from Least to Most; a Most of 0 means no maximum.
type Integer struct {
	Least, Most int64
	// ZeroIsUnset makes the value 0 remove the setting from PVE, even where null would inherit a value.
	ZeroIsUnset bool
}

// Attribute returns the schema of a setting of this form.
func (f Integer) Attribute(doc string, m mode) schema.Attribute {
	var bounds validator.Int64 = int64validator.AtLeast(f.Least)
	if f.Most != 0 {
		bounds = int64validator.Between(f.Least, f.Most)
	}
	return schema.Int64Attribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc,
		Validators: []validator.Int64{bounds},
	}
}

// Typ returns the type of the form's values.
func (Integer) Typ() attr.Type { return types.Int64Type }

// Null returns the null value.
func (Integer) Null() attr.Value { return types.Int64Null() }

// Unknown returns the unknown value.
func (Integer) Unknown() attr.Value { return types.Int64Unknown() }

// Parse parses PVE's text.
func (Integer) Parse(text string) (attr.Value, error) {
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%q is not an integer", text)
	}
	return types.Int64Value(number), nil
}

// Print formats a value as PVE's text.
func (f Integer) Print(value attr.Value) string {
	number, _ := value.(types.Int64)
	if f.ZeroIsUnset && number.ValueInt64() == 0 {
		return ""
	}
	return strconv.FormatInt(number.ValueInt64(), 10)
}

// Same reports whether two values are equivalent.
func (Integer) Same(a, b attr.Value) bool { return a.Equal(b) }

// Number is the form of a floating-point number from Least to Most; a Most of 0 means no maximum.
type Number struct{ Least, Most float64 }

// Attribute returns the schema of a setting of this form.
func (f Number) Attribute(doc string, m mode) schema.Attribute {
	var bounds validator.Float64 = float64validator.AtLeast(f.Least)
	if f.Most != 0 {
		bounds = float64validator.Between(f.Least, f.Most)
	}
	return schema.Float64Attribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, MarkdownDescription: doc,
		Validators: []validator.Float64{bounds},
	}
}

// Typ returns the type of the form's values.
func (Number) Typ() attr.Type { return types.Float64Type }

// Null returns the null value.
func (Number) Null() attr.Value { return types.Float64Null() }

// Unknown returns the unknown value.
func (Number) Unknown() attr.Value { return types.Float64Unknown() }

// Parse parses PVE's text.
func (Number) Parse(text string) (attr.Value, error) {
	number, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return nil, fmt.Errorf("%q is not a number", text)
	}
	return types.Float64Value(number), nil
}

// Print formats a value as PVE's text.
func (Number) Print(value attr.Value) string {
	number, _ := value.(types.Float64)
	return strconv.FormatFloat(number.ValueFloat64(), 'f', -1, 64)
}

// Same compares the values as float64, because a configured 0.1 has more digits than the 0.1 that is read from PVE.
func (Number) Same(a, b attr.Value) bool {
	left, _ := a.(types.Float64)
	right, _ := b.(types.Float64)
	return left.ValueFloat64() == right.ValueFloat64()
}
