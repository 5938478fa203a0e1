package settings

import (
	"context"
	"maps"
	"reflect"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// Document holds all attributes of a resource's configuration, plan or state.
type Document struct {
	Types map[string]attr.Type
	// Values is nil for a resource that does not exist.
	Values map[string]attr.Value
	// Defaulted is not among the values, so it is in no diff and no state.
	Defaulted Defaulted
	// withNulls holds the original values of the attributes that contain null map entries, such as net1 = null. The
	// field Values has the same attributes without those entries.
	withNulls map[string]attr.Value
	// loaded holds the values as [Load] decoded them from the CLI's raw value, which is in the field source. If Values
	// still equals loaded, Save reuses the raw value instead of encoding again. loaded is nil if the document has null
	// map entries.
	loaded map[string]attr.Value
	source tftypes.Value
}

// Load reads a document from a request's configuration, plan or state.
func Load[T tfsdk.Config | tfsdk.Plan | tfsdk.State](ctx context.Context, from T, diags *diag.Diagnostics) Document {
	source := tfsdk.State(from)
	d := Document{Types: source.Schema.Type().(types.ObjectType).AttrTypes}
	if source.Raw.IsNull() || !source.Raw.IsKnown() {
		return d
	}
	var raw map[string]tftypes.Value
	err := source.Raw.As(&raw)
	d.Values = make(map[string]attr.Value, len(raw))
	for name, typ := range d.Types {
		if err != nil {
			break
		}
		d.Values[name], err = values.FromTerraform(ctx, typ, raw[name])
		if err == nil && hasNullEntry(raw[name]) {
			if d.withNulls == nil {
				d.withNulls = map[string]attr.Value{}
			}
			d.withNulls[name], d.Values[name] = d.Values[name], withoutNullEntries(At(name), d.Values[name], nil)
		}
	}
	if err != nil {
		diags.AddError("Cannot decode the resource's data", "This is a bug in the provider: "+err.Error())
	} else if !d.HasNullEntries() {
		d.loaded, d.source = maps.Clone(d.Values), source.Raw
	}
	return d
}

// Nulls returns a null value for every attribute.
func (d Document) Nulls() map[string]attr.Value { return d.all(nil) }

// Unknowns returns an unknown value for every attribute.
func (d Document) Unknowns() map[string]attr.Value { return d.all(tftypes.UnknownValue) }

func (d Document) all(raw any) map[string]attr.Value {
	all := make(map[string]attr.Value, len(d.Types))
	for name, typ := range d.Types {
		all[name] = valueOf(typ, raw)
	}
	return all
}

// valueOf returns the null value of typ if raw is nil, or its unknown value if raw is [tftypes.UnknownValue]. The
// conversion never fails for this provider's types.
func valueOf(typ attr.Type, raw any) attr.Value {
	ctx := context.Background()
	switch typ := typ.(type) { // This shortcut is faster than the framework, which walks the whole type twice.
	case types.ObjectType:
		if raw == nil {
			return types.ObjectNull(typ.AttrTypes)
		}
		return types.ObjectUnknown(typ.AttrTypes)
	case types.MapType:
		if raw == nil {
			return types.MapNull(typ.ElemType)
		}
		return types.MapUnknown(typ.ElemType)
	}
	value, err := typ.ValueFromTerraform(ctx, tftypes.NewValue(typ.TerraformType(ctx), raw))
	if err != nil {
		panic(err)
	}
	return value
}

// Save encodes the document into the argument to, which is a response's plan or state. The result has the type of the
// value that it replaces.
func (d Document) Save(ctx context.Context, to *tftypes.Value, diags *diag.Diagnostics) {
	if d.loaded != nil && maps.EqualFunc(d.loaded, d.Values, IsSame) {
		*to = d.source
		return
	}
	all := d.Values
	if d.HasNullEntries() {
		all = maps.Clone(all)
		for name, listed := range d.withNulls {
			all[name] = withNullEntries(all[name], listed)
		}
	}
	raw, err := values.ObjectToTerraform(ctx, to.Type().(tftypes.Object), all)
	if err != nil {
		diags.AddError("Cannot encode the resource's data", "This is a bug in the provider: "+err.Error())
		return
	}
	*to = raw
}

// Exists reports whether the resource exists.
func (d Document) Exists() bool { return d.Values != nil }

// Object returns the document as one object value, which the methods of [Group] accept.
func (d Document) Object() attr.Value {
	if !d.Exists() {
		return types.ObjectNull(d.Types)
	}
	return rootObject{d.Types, d.Values}
}

// IsFullyKnown reports whether the document contains no unknown value.
func (d Document) IsFullyKnown() bool { return IsFullyKnown(d.Object()) }

// IsFullyKnown reports whether a value, which may be nil, contains no unknown value.
func IsFullyKnown(value attr.Value) bool {
	if IsNull(value) || value.IsUnknown() {
		return IsNull(value)
	}
	all := members(value)
	if all == nil {
		raw, err := value.ToTerraformValue(context.Background())
		return err == nil && raw.IsFullyKnown()
	}
	for _, member := range all {
		if !IsFullyKnown(member) {
			return false
		}
	}
	return true
}

// Clone returns a copy whose values can be changed independently.
func (d Document) Clone() Document {
	d.Values = maps.Clone(d.Values)
	return d
}

// Equal reports whether both documents have the same values.
func (d Document) Equal(other Document) bool {
	return maps.EqualFunc(d.Values, other.Values, IsSame)
}

// Put copies an object's attributes into the document.
func (d Document) Put(value attr.Value) { maps.Copy(d.Values, sharedFields(value)) }

// At returns the value at a path of attribute names and map keys, or nil if its parent is absent.
func (d Document) At(at path.Path) attr.Value {
	var value attr.Value
	all := d.Values
	for _, step := range at.Steps() {
		value = all[nameOf(step)]
		all = members(value)
	}
	return value
}

func nameOf(step path.PathStep) string {
	if key, isKey := step.(path.PathStepElementKeyString); isKey {
		return string(key)
	}
	return step.String()
}

// KeepPrior sets the planned value at a path to the state's value, unless the state's value is null or the planned
// parent is absent or unknown. The CLI accepts the state's value in place of any configured value.
func (d Document) KeepPrior(at path.Path, state Document) {
	if prior := state.At(at); !IsNull(prior) && d.At(at) != nil {
		put(d.Values, at.Steps(), prior)
	}
}

// SetAt sets the value at a path. The enclosing object or map must exist.
func (d Document) SetAt(at path.Path, value attr.Value) { put(d.Values, at.Steps(), value) }

func put(into map[string]attr.Value, steps path.PathSteps, value attr.Value) {
	name := nameOf(steps[0])
	if len(steps) > 1 {
		inner := members(into[name])
		put(inner, steps[1:], value)
		value = withMembers(into[name], inner)
	}
	into[name] = value
}

// Text returns a string attribute, or "" if it is null or unknown.
func (d Document) Text(name string) string { return TextOf(d.Values[name]) }

// Integer returns a number attribute, or 0 if it is null or unknown.
func (d Document) Integer(name string) int {
	number, _ := d.Values[name].(types.Int64)
	return int(number.ValueInt64())
}

// List returns the strings of a set or list attribute.
func (d Document) List(name string) []string { return ItemsOf(d.Values[name]) }

// Timeouts returns the timeouts attribute.
func (d Document) Timeouts() timeouts.Value {
	value, _ := d.Values["timeouts"].(timeouts.Value)
	return value
}

// SetUnknown marks attributes as unknown.
func (d Document) SetUnknown(names ...string) {
	for _, name := range names {
		d.Values[name] = valueOf(d.Types[name], tftypes.UnknownValue)
	}
}

// SetNullAt sets an attribute to null.
func (d Document) SetNullAt(name string) { d.Values[name] = valueOf(d.Types[name], nil) }

// SetUnknownsNull sets every unknown attribute to null, because a state cannot contain unknown values.
func (d Document) SetUnknownsNull() {
	for name, value := range d.Values {
		if value.IsUnknown() {
			d.Values[name] = valueOf(d.Types[name], nil)
		}
	}
}

// At returns the path of a top-level attribute.
func At(name string) path.Path { return path.Root(name) }

// IsTrue reports whether a value is known and true.
func IsTrue(value attr.Value) bool {
	flag, ok := value.(interface{ ValueBool() bool })
	return ok && flag.ValueBool()
}

// IsFalse reports whether a value is known and false.
func IsFalse(value attr.Value) bool { return IsKnown(value) && !IsTrue(value) }

// IsSame reports whether two values are equal, treating nil as null.
func IsSame(a, b attr.Value) bool {
	if IsNull(a) || IsNull(b) {
		return IsNull(a) == IsNull(b)
	}
	return isCopy(a, b) || values.Equal(a, b)
}

// isCopy is a fast test for equality: it reports whether one value was assigned from the other, as most values of a
// plan are assigned from the state. The framework's Equal is much slower, because it compares types and contents at
// every level. Values for which isCopy returns false may still be equal.
func isCopy(a, b attr.Value) bool { return reflect.ValueOf(a) == reflect.ValueOf(b) }
