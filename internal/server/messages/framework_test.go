package messages

import (
	"context"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/action"
	actionschema "github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/vmihailenco/msgpack/v5"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// small is a provider with one resource and one action, which can only be validated.
type (
	small         struct{ provider.Provider }
	smallResource struct{ resource.Resource }
	smallAction   struct{ action.Action }
)

func (small) Metadata(context.Context, provider.MetadataRequest, *provider.MetadataResponse) {}
func (small) Schema(context.Context, provider.SchemaRequest, *provider.SchemaResponse)       {}
func (small) DataSources(context.Context) []func() datasource.DataSource                     { return nil }

func (small) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{func() resource.Resource { return smallResource{} }}
}

func (small) Actions(context.Context) []func() action.Action {
	return []func() action.Action{func() action.Action { return smallAction{} }}
}

func (smallResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "small"
}

func (smallResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	entry := schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{"name": schema.StringAttribute{Required: true}}}
	resp.Schema.Attributes = map[string]schema.Attribute{"entries": schema.MapNestedAttribute{Optional: true, NestedObject: entry}}
}

func (smallAction) Metadata(_ context.Context, _ action.MetadataRequest, resp *action.MetadataResponse) {
	resp.TypeName = "small"
}

func (smallAction) Schema(_ context.Context, _ action.SchemaRequest, resp *action.SchemaResponse) {
	resp.Schema.Attributes = map[string]actionschema.Attribute{"secret": actionschema.StringAttribute{Optional: true, WriteOnly: true}}
}

// wantDropped checks that the framework reports an error for a configuration, and the wrapper does not.
func wantDropped(t *testing.T, summary string, config map[string]any, validate func(rawvalue.Server, *tfprotov6.DynamicValue) []*tfprotov6.Diagnostic) {
	t.Helper()
	encoded, err := msgpack.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	framework := providerserver.NewProtocol6(small{})().(rawvalue.Server)
	if found := validate(framework, &tfprotov6.DynamicValue{MsgPack: encoded}); len(found) != 1 || found[0].Summary != summary {
		t.Errorf("the framework reports %v, not %q: remove the workaround, or follow the new wording", found, summary)
	}
	if found := validate(Wrap(t.Context(), framework), &tfprotov6.DynamicValue{MsgPack: encoded}); len(found) != 0 {
		t.Errorf("the wrapper reports %v", found[0])
	}
}

func TestFrameworkRejectsWriteOnlyInActions(t *testing.T) {
	t.Parallel()
	wantDropped(t, writeOnlyNotAllowed, map[string]any{"secret": "x"}, func(s rawvalue.Server, config *tfprotov6.DynamicValue) []*tfprotov6.Diagnostic {
		resp, err := s.ValidateActionConfig(t.Context(), &tfprotov6.ValidateActionConfigRequest{ActionType: "small", Config: config})
		if err != nil {
			t.Fatal(err)
		}
		return resp.Diagnostics
	})
}

func TestFrameworkRequiresAttributesOfNullEntries(t *testing.T) {
	t.Parallel()
	wantDropped(t, missingRequired, map[string]any{"entries": map[string]any{"a": nil}}, func(s rawvalue.Server, config *tfprotov6.DynamicValue) []*tfprotov6.Diagnostic {
		resp, err := s.ValidateResourceConfig(t.Context(), &tfprotov6.ValidateResourceConfigRequest{TypeName: "small", Config: config})
		if err != nil {
			t.Fatal(err)
		}
		return resp.Diagnostics
	})
}
