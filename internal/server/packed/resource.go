// Package packed avoids the plugin framework's schema walks for resources with many attributes or
// large sets. Several times in each plan and refresh, the framework looks up the path of every value
// in the schema, and each lookup copies the map of top-level attributes. For a guest, which has
// seventy, this takes tens of milliseconds, more than the rest of the plan. The walks also compare
// each element of a set with every other, so a backup job with 1,000 guests would take seconds.
//
// A resource's packed variant has a single string attribute that contains the whole value as
// received. The framework walks only that attribute, handles private state and identity as usual,
// and calls the variant, which unpacks the value for the resource. [Serve] routes requests for the
// resource to its variant, which the CLI never sees. The framework's defaults and plan modifiers do
// not run for such a resource, so it must plan in ModifyPlan. TestPackedSchemasAreSupported rejects
// them in its schema. TestLargeSetsArePacked finds the types that need a variant.
//
//   - Symptom: without packing, the plan of an unchanged VM allocates several times as much.
//   - Upstream: none is filed for this cause. The framework's slow plans of large sets are
//     https://github.com/hashicorp/terraform-plugin-framework/issues/775
//   - Canary: TestPackedMatchesUnpacked fails if the framework treats the two forms differently.
//   - Remove: when the framework looks up paths without copying, and compares sets in linear time.
package packed

import (
	"context"
	"fmt"
	"reflect"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// suffix is appended to a resource's name to form its variant's name.
const suffix = "_packed"

// attribute is the name of the variant's only attribute.
const attribute = "packed"

// packedType is the type of a packed value.
var packedType = tftypes.Object{AttributeTypes: map[string]tftypes.Type{attribute: tftypes.String}}

// Resource is the interface that a resource must implement to have a packed variant.
type Resource interface {
	resource.ResourceWithConfigure
	resource.ResourceWithModifyPlan
	resource.ResourceWithIdentity
}

// trimmer is a [Resource] whose state has values that a configuration does not need.
type trimmer interface {
	// OmitDefaults removes redundant values from a configuration generated from a state.
	OmitDefaults(ctx context.Context, config *tfsdk.State, diags *diag.Diagnostics)
}

// Of returns the constructor of a resource's packed variant.
func Of(constructor func() Resource) func() resource.Resource {
	of := new(realSchema)
	return func() resource.Resource { return &variant{constructor(), of} }
}

// realSchema caches the resource's real schema and type.
type realSchema struct {
	once   sync.Once
	schema cachedTypeSchema
	typ    tftypes.Type
	recent decoded
}

// cachedTypeSchema is a schema that caches its type, which the framework would rebuild on every call.
type cachedTypeSchema struct {
	schema.Schema
	typ attr.Type
}

// Type returns the type of the schema's values.
func (t cachedTypeSchema) Type() attr.Type { return t.typ }

type variant struct {
	Resource
	of *realSchema
}

// realSchema returns the resource's real schema and type.
func (v *variant) realSchema(ctx context.Context) *realSchema {
	v.of.once.Do(func() {
		var resp resource.SchemaResponse
		v.Resource.Schema(ctx, resource.SchemaRequest{}, &resp)
		v.of.schema = cachedTypeSchema{resp.Schema, resp.Schema.Type()}
		v.of.typ = v.of.schema.typ.TerraformType(ctx)
	})
	return v.of
}

// Metadata sets the variant's type name.
func (v *variant) Metadata(ctx context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	v.Resource.Metadata(ctx, req, resp)
	resp.TypeName += suffix
}

// Schema returns the packed schema.
func (v *variant) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{Attributes: map[string]schema.Attribute{attribute: schema.StringAttribute{Optional: true}}}
}

// Read unpacks the request, calls the resource, and packs the response.
func (v *variant) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	packed := resp.State
	req.State = v.unpack(ctx, req.State, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	resp.State = req.State
	v.Resource.Read(ctx, req, resp)
	if isSame(resp.State.Raw, req.State.Raw) {
		resp.State = packed
		return
	}
	resp.State = pack(resp.State, packed, &resp.Diagnostics)
}

// ModifyPlan unpacks the request, calls the resource, and packs the response.
func (v *variant) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	packed, prior, diags := resp.Plan, req.State, &resp.Diagnostics
	req.Config = tfsdk.Config(v.unpack(ctx, tfsdk.State(req.Config), diags))
	req.State = v.unpack(ctx, req.State, diags)
	req.Plan = tfsdk.Plan(v.unpack(ctx, tfsdk.State(req.Plan), diags))
	if diags.HasError() {
		return
	}
	resp.Plan = req.Plan
	v.Resource.ModifyPlan(ctx, req, resp)
	if isSame(resp.Plan.Raw, req.State.Raw) {
		resp.Plan = tfsdk.Plan(prior)
		return
	}
	resp.Plan = tfsdk.Plan(pack(tfsdk.State(resp.Plan), tfsdk.State(packed), diags))
}

// Create unpacks the request, calls the resource, and packs the response.
func (v *variant) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	packed, diags := resp.State, &resp.Diagnostics
	req.Config = tfsdk.Config(v.unpack(ctx, tfsdk.State(req.Config), diags))
	req.Plan = tfsdk.Plan(v.unpack(ctx, tfsdk.State(req.Plan), diags))
	if diags.HasError() {
		return
	}
	resp.State = v.unpack(ctx, packed, diags)
	v.Resource.Create(ctx, req, resp)
	resp.State = pack(resp.State, packed, diags)
}

// Update unpacks the request, calls the resource, and packs the response.
func (v *variant) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	packed, diags := resp.State, &resp.Diagnostics
	req.Config = tfsdk.Config(v.unpack(ctx, tfsdk.State(req.Config), diags))
	req.Plan = tfsdk.Plan(v.unpack(ctx, tfsdk.State(req.Plan), diags))
	req.State = v.unpack(ctx, req.State, diags)
	if diags.HasError() {
		return
	}
	resp.State = req.State
	v.Resource.Update(ctx, req, resp)
	resp.State = pack(resp.State, packed, diags)
}

// Delete unpacks the request, calls the resource, and packs the response.
func (v *variant) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	packed, diags := resp.State, &resp.Diagnostics
	req.State = v.unpack(ctx, req.State, diags)
	if diags.HasError() {
		return
	}
	resp.State = req.State
	v.Resource.Delete(ctx, req, resp)
	resp.State = pack(resp.State, packed, diags)
}

// unpack converts a packed state, plan or configuration to the resource's real schema.
func (v *variant) unpack(ctx context.Context, packed tfsdk.State, diags *diag.Diagnostics) tfsdk.State {
	of := v.realSchema(ctx)
	unpacked := tfsdk.State{Schema: of.schema, Raw: tftypes.NewValue(of.typ, nil)}
	if packed.Raw.IsNull() {
		return unpacked
	}
	content, err := contentOf(packed.Raw)
	if err == nil {
		unpacked.Raw, err = of.recent.decode(of.typ, content)
	}
	if err != nil {
		diags.AddError("Cannot decode the resource's data", "This is a bug in the provider: "+err.Error())
	}
	return unpacked
}

// isSame reports whether two objects are the very same value, which then need not be encoded again.
// Comparing their content would take longer than that.
func isSame(a, b tftypes.Value) bool {
	var first, second map[string]tftypes.Value
	if a.IsNull() || b.IsNull() {
		return false
	}
	if a.As(&first) != nil || b.As(&second) != nil {
		return false
	}
	return reflect.ValueOf(first).Pointer() == reflect.ValueOf(second).Pointer()
}

// pack reverses unpack. old is the packed value that the framework passed in.
func pack(unpacked, old tfsdk.State, diags *diag.Diagnostics) tfsdk.State {
	if unpacked.Raw.IsNull() {
		return tfsdk.State{Schema: old.Schema, Raw: tftypes.NewValue(packedType, nil)}
	}
	content, err := rawvalue.Marshal(unpacked.Raw)
	if err != nil {
		diags.AddError("Cannot encode the resource's data", "This is a bug in the provider: "+err.Error())
		return old
	}
	return tfsdk.State{Schema: old.Schema, Raw: packedValue(content)}
}

// packedValue wraps encoded content in a packed value.
func packedValue(content tfprotov6.DynamicValue) tftypes.Value {
	text := tftypes.NewValue(tftypes.String, string(content.MsgPack))
	return tftypes.NewValue(packedType, map[string]tftypes.Value{attribute: text})
}

// contentOf returns the encoded content of a packed value.
func contentOf(packed tftypes.Value) (*tfprotov6.DynamicValue, error) {
	var object map[string]tftypes.Value
	if err := packed.As(&object); err != nil {
		return nil, fmt.Errorf("unpacking: %w", err)
	}
	var text string
	if err := object[attribute].As(&text); err != nil {
		return nil, fmt.Errorf("unpacking: %w", err)
	}
	return &tfprotov6.DynamicValue{MsgPack: []byte(text)}, nil
}
