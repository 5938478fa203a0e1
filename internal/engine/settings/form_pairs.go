package settings

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Pairs is the form of a map of strings that PVE stores as one line per key: "name=KEY,value=BASE64". For secrets,
// PVE returns only the names.
type Pairs struct{ Validators []validator.Map }

// Attribute returns the schema of a setting of this form.
func (f Pairs) Attribute(doc string, m mode) schema.Attribute {
	return schema.MapAttribute{
		Required: m.required, Optional: m.optional, Computed: m.computed, WriteOnly: m.secret, Sensitive: m.secret,
		MarkdownDescription: doc, ElementType: types.StringType, Validators: f.Validators,
	}
}

// Typ returns the type of the form's values.
func (Pairs) Typ() attr.Type { return types.MapType{ElemType: types.StringType} }

// Null returns the null value.
func (Pairs) Null() attr.Value { return types.MapNull(types.StringType) }

// Unknown returns the unknown value.
func (Pairs) Unknown() attr.Value { return types.MapUnknown(types.StringType) }

// Parse parses PVE's text. A value that is not base64 is read as empty, and so shows as a diff.
func (Pairs) Parse(text string) (attr.Value, error) {
	pairs := map[string]attr.Value{}
	for line := range strings.Lines(text) {
		props, err := codec.ParseProps(strings.TrimSpace(line))
		if err != nil {
			return nil, fmt.Errorf("parse a name and value pair: %w", err)
		}
		name, _ := props.Get("name")
		encoded, _ := props.Get("value")
		value, _ := codec.FromBase64(strings.Trim(encoded, `"`))
		pairs[strings.Trim(name, `"`)] = types.StringValue(value)
	}
	return types.MapValueMust(types.StringType, pairs), nil
}

// Print formats a value as PVE's text, sorted. Pairs with a null or empty value are omitted.
func (Pairs) Print(value attr.Value) string {
	pairs := Entries(value)
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		if text := TextOf(pairs[name]); text != "" {
			lines = append(lines, "name="+name+",value="+base64.StdEncoding.EncodeToString([]byte(text)))
		}
	}
	return strings.Join(lines, "\n")
}

// Same reports whether two values are equivalent.
func (f Pairs) Same(a, b attr.Value) bool { return f.Print(a) == f.Print(b) }

// SameNames reports whether PVE's text contains exactly the map keys that writing value would store.
func (f Pairs) SameNames(value attr.Value, text string) bool {
	wanted, _ := f.Parse(f.Print(value))
	parsed, err := f.Parse(text)
	return err == nil && maps.EqualFunc(Entries(wanted), Entries(parsed), func(_, _ attr.Value) bool { return true })
}
