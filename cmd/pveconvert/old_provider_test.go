package main

import (
	"context"
	"encoding/json"
	"os"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	providerschema "github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// oldProvider stands in for bpg and Telmate. It reads the types of typesFile, so that the CLI can
// forget their resources, and fails if it is asked to change one.
type oldProvider struct{}

func (oldProvider) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName = "proxmox"
}

func (oldProvider) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	text, flag := providerschema.StringAttribute{Optional: true}, providerschema.BoolAttribute{Optional: true}
	resp.Schema = providerschema.Schema{
		Attributes: map[string]providerschema.Attribute{
			"endpoint": text, "api_token": text, "otp": text, "insecure": flag, "username": text, "password": text,
			"api_headers": providerschema.MapAttribute{Optional: true, ElementType: types.StringType},
			"pm_api_url":  text, "pm_api_token_id": text, "pm_api_token_secret": text, "pm_parallel": text, "pm_tls_insecure": flag,
			"pm_otp": text, "pm_http_headers": text, "pm_proxy_server": text,
		},
		Blocks: map[string]providerschema.Block{"ssh": providerschema.SingleNestedBlock{Attributes: map[string]providerschema.Attribute{"agent": flag}}},
	}
}

func (oldProvider) Configure(context.Context, provider.ConfigureRequest, *provider.ConfigureResponse) {
}

func (oldProvider) DataSources(context.Context) []func() datasource.DataSource { return nil }

func (oldProvider) Resources(context.Context) []func() resource.Resource {
	var state struct{ Resources []struct{ Type string } }
	content, _ := os.ReadFile(typesFile)
	_ = json.Unmarshal(content, &state)
	var names []string
	var all []func() resource.Resource
	for _, each := range state.Resources {
		if !slices.Contains(names, each.Type) {
			names, all = append(names, each.Type), append(all, func() resource.Resource { return oldResource(each.Type) })
		}
	}
	return all
}

type oldResource string

func (r oldResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = string(r)
}

func (oldResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{Attributes: map[string]schema.Attribute{"id": schema.StringAttribute{Computed: true}}}
}

func (oldResource) Read(context.Context, resource.ReadRequest, *resource.ReadResponse) {}

func (r oldResource) Create(_ context.Context, _ resource.CreateRequest, resp *resource.CreateResponse) {
	resp.Diagnostics.AddError("The old provider was asked to create a resource", string(r))
}

func (r oldResource) Update(_ context.Context, _ resource.UpdateRequest, resp *resource.UpdateResponse) {
	resp.Diagnostics.AddError("The old provider was asked to update a resource", string(r))
}

func (r oldResource) Delete(_ context.Context, _ resource.DeleteRequest, resp *resource.DeleteResponse) {
	resp.Diagnostics.AddError("The old provider was asked to destroy a resource", string(r))
}
