package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// WriteOnly contains the write-only values of a configuration, and nothing else. It is all that
// Create and Update get from the configuration: the CLI applies ignore_changes to the one that it
// sends with a plan, but not to the one that it sends with the apply.
type WriteOnly struct{ values map[string]attr.Value }

// WriteOnlyOf extracts the write-only values that are set, at the top level and in nested objects.
func WriteOnlyOf(ctx context.Context, config tfsdk.Config, diags *diag.Diagnostics) WriteOnly {
	attributes := map[string]schema.Attribute{}
	for name, attribute := range config.Schema.GetAttributes() {
		attributes[name] = attribute
	}
	w := WriteOnly{map[string]attr.Value{}}
	if err := w.collect(ctx, path.Empty(), attributes, config.Raw); err != nil {
		diags.AddError("Cannot decode the resource's data", "This is a bug in the provider: "+err.Error())
	}
	return w
}

func (w WriteOnly) collect(ctx context.Context, at path.Path, attributes map[string]schema.Attribute, object tftypes.Value) error {
	var fields map[string]tftypes.Value
	if err := object.As(&fields); err != nil {
		return err
	}
	for name, attribute := range attributes {
		var err error
		switch nested, isNested := attribute.(schema.SingleNestedAttribute); {
		case fields[name].IsNull() || !fields[name].IsKnown():
		case attribute.IsWriteOnly():
			w.values[at.AtName(name).String()], err = attribute.GetType().ValueFromTerraform(ctx, fields[name])
		case isNested:
			err = w.collect(ctx, at.AtName(name), nested.Attributes, fields[name])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// At returns the value at a path, and whether it is set.
func (w WriteOnly) At(at path.Path) (attr.Value, bool) {
	if len(w.values) == 0 {
		return nil, false // Most resources, for which printing each path would be wasted.
	}
	value, isSet := w.values[at.String()]
	return value, isSet
}

// Text returns the string at a path, which is null if it is not set.
func (w WriteOnly) Text(at path.Path) types.String {
	text, _ := w.values[at.String()].(types.String)
	return text
}

// Dynamic returns the dynamic value at a path, which is null if it is not set.
func (w WriteOnly) Dynamic(at path.Path) types.Dynamic {
	value, _ := w.values[at.String()].(types.Dynamic)
	return value
}
