package packed

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-framework/types/basetypes"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// ValidateConfig runs the validators of the resource's real schema, then the resource's own
// ValidateConfig. The framework's schema walk looks up each value by its path, which is quadratic
// in the length of a list.
func (v *variant) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	req.Config = tfsdk.Config(v.unpack(ctx, tfsdk.State(req.Config), &resp.Diagnostics))
	if resp.Diagnostics.HasError() {
		return
	}
	of := v.realSchema(ctx)
	value, err := values.FromTerraform(ctx, of.schema.typ, req.Config.Raw)
	if err != nil {
		resp.Diagnostics.AddError("Cannot read the resource's configuration", err.Error())
		return
	}
	check := validation{config: req.Config, writeOnlyAllowed: req.ClientCapabilities.WriteOnlyAttributesAllowed, diags: &resp.Diagnostics}
	validateObject(ctx, check, path.Empty(), of.schema.Attributes, value)
	if own, also := v.Resource.(resource.ResourceWithValidateConfig); also {
		// Use a separate response, so that validation continues after schema errors.
		var said resource.ValidateConfigResponse
		own.ValidateConfig(ctx, req, &said)
		resp.Diagnostics.Append(said.Diagnostics...)
	}
}

// validation is the state of one pass over a configuration.
type validation struct {
	config tfsdk.Config
	// writeOnlyAllowed is whether the CLI supports write-only attributes.
	writeOnlyAllowed bool
	diags            *diag.Diagnostics
}

// validateObject validates the attributes of an object. The attributes of a null object are null
// too. A is the framework's internal attribute type, which cannot be named here.
func validateObject[A any](ctx context.Context, c validation, at path.Path, attributes map[string]A, value attr.Value) {
	if value.IsUnknown() {
		return
	}
	object, diags := value.(basetypes.ObjectValuable).ToObjectValue(ctx)
	c.diags.Append(diags...)
	members := object.Attributes()
	for name, attribute := range attributes {
		c.attribute(ctx, at.AtName(name), any(attribute).(schema.Attribute), members[name])
	}
}

// attribute validates one attribute. The value is nil inside a null object.
func (c validation) attribute(ctx context.Context, at path.Path, attribute schema.Attribute, value attr.Value) {
	if isNull(value) {
		if attribute.IsRequired() {
			c.diags.AddAttributeError(at, "Missing required attribute", at.String()+" is required.")
			return
		}
	} else {
		c.configured(at, attribute, value)
	}
	if value == nil {
		return
	}
	c.validators(ctx, at, attribute, value)
	nested, is := attribute.(schema.NestedAttribute)
	if !is || value.IsNull() {
		return
	}
	attributes := nested.GetNestedObject().GetAttributes()
	switch value := value.(type) {
	case types.Map:
		for key, element := range value.Elements() {
			if !element.IsNull() { // A null entry is not listed.
				validateObject(ctx, c, at.AtMapKey(key), attributes, element)
			}
		}
	case types.List:
		for i, element := range value.Elements() {
			if element.IsNull() {
				c.diags.AddAttributeError(at.AtListIndex(i), "A list cannot contain null",
					at.AtListIndex(i).String()+" is null. "+filterRemedy)
				continue
			}
			validateObject(ctx, c, at.AtListIndex(i), attributes, element)
		}
	case types.Set:
		for _, element := range value.Elements() {
			if element.IsNull() {
				c.diags.AddAttributeError(at, "A set cannot contain null", at.String()+" contains null. "+filterRemedy)
				continue
			}
			validateObject(ctx, c, at.AtSetValue(element), attributes, element)
		}
	default:
		validateObject(ctx, c, at, attributes, value)
	}
}

const filterRemedy = "To make an entry optional, filter the list: [for entry in [...] : entry if entry != null]."

func isNull(value attr.Value) bool {
	dynamic, is := value.(types.Dynamic)
	wrapsNull := is && dynamic.IsUnderlyingValueNull()
	return value == nil || value.IsNull() || wrapsNull
}

// configured checks whether an attribute may be set at all.
func (c validation) configured(at path.Path, attribute schema.Attribute, value attr.Value) {
	switch {
	case attribute.IsComputed() && !attribute.IsOptional():
		c.diags.AddAttributeError(at, "Cannot set a read-only attribute", at.String()+" is reported by the provider. Remove it from the configuration.")
	case attribute.IsWriteOnly() && !c.writeOnlyAllowed:
		c.diags.AddAttributeError(at, "This CLI version does not support write-only attributes", at.String()+" needs Terraform 1.11 or OpenTofu 1.11, or newer.")
	case attribute.GetDeprecationMessage() != "" && !value.IsUnknown():
		c.diags.AddAttributeWarning(at, "Deprecated attribute", attribute.GetDeprecationMessage())
	}
}

// validators runs the validators of one attribute.
func (c validation) validators(ctx context.Context, at path.Path, attribute schema.Attribute, value attr.Value) {
	switch attribute := attribute.(type) {
	case interface{ StringValidators() []validator.String }:
		for _, each := range attribute.StringValidators() {
			var resp validator.StringResponse
			each.ValidateString(ctx, validator.StringRequest{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: value.(types.String)}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	case interface{ BoolValidators() []validator.Bool }:
		for _, each := range attribute.BoolValidators() {
			var resp validator.BoolResponse
			each.ValidateBool(ctx, validator.BoolRequest{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: value.(types.Bool)}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	case interface{ Int64Validators() []validator.Int64 }:
		for _, each := range attribute.Int64Validators() {
			var resp validator.Int64Response
			each.ValidateInt64(ctx, validator.Int64Request{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: value.(types.Int64)}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	case interface{ Float64Validators() []validator.Float64 }:
		for _, each := range attribute.Float64Validators() {
			var resp validator.Float64Response
			each.ValidateFloat64(ctx, validator.Float64Request{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: value.(types.Float64)}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	case interface{ ListValidators() []validator.List }:
		for _, each := range attribute.ListValidators() {
			var resp validator.ListResponse
			each.ValidateList(ctx, validator.ListRequest{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: value.(types.List)}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	case interface{ SetValidators() []validator.Set }:
		for _, each := range attribute.SetValidators() {
			var resp validator.SetResponse
			each.ValidateSet(ctx, validator.SetRequest{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: value.(types.Set)}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	case interface{ MapValidators() []validator.Map }:
		for _, each := range attribute.MapValidators() {
			var resp validator.MapResponse
			each.ValidateMap(ctx, validator.MapRequest{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: value.(types.Map)}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	case interface{ ObjectValidators() []validator.Object }:
		object, diags := value.(basetypes.ObjectValuable).ToObjectValue(ctx)
		c.diags.Append(diags...)
		for _, each := range attribute.ObjectValidators() {
			var resp validator.ObjectResponse
			each.ValidateObject(ctx, validator.ObjectRequest{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: object}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	case interface{ DynamicValidators() []validator.Dynamic }:
		for _, each := range attribute.DynamicValidators() {
			var resp validator.DynamicResponse
			each.ValidateDynamic(ctx, validator.DynamicRequest{Path: at, PathExpression: at.Expression(), Config: c.config, ConfigValue: value.(types.Dynamic)}, &resp)
			c.diags.Append(resp.Diagnostics...)
		}
	}
}
