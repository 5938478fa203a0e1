package provider

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/function"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"
)

// narrowed is the provider with only some of its types. The Plugin Framework returns the schemas of all types or
// none, and building all would be a large part of a small plan.
type narrowed struct {
	*proxmoxProvider
	// types has keys such as "resource.proxmox_vm".
	types map[string]bool
}

func (n narrowed) Resources(ctx context.Context) []func() resource.Resource {
	return slices.DeleteFunc(n.proxmoxProvider.Resources(ctx), func(build func() resource.Resource) bool {
		var named resource.MetadataResponse
		build().Metadata(ctx, resource.MetadataRequest{ProviderTypeName: typeName}, &named)
		return !n.types["resource."+named.TypeName]
	})
}

func (n narrowed) DataSources(ctx context.Context) []func() datasource.DataSource {
	return slices.DeleteFunc(n.proxmoxProvider.DataSources(ctx), func(build func() datasource.DataSource) bool {
		var named datasource.MetadataResponse
		build().Metadata(ctx, datasource.MetadataRequest{ProviderTypeName: typeName}, &named)
		return !n.types["data."+named.TypeName]
	})
}

func (n narrowed) EphemeralResources(ctx context.Context) []func() ephemeral.EphemeralResource {
	return slices.DeleteFunc(n.proxmoxProvider.EphemeralResources(ctx), func(build func() ephemeral.EphemeralResource) bool {
		var named ephemeral.MetadataResponse
		build().Metadata(ctx, ephemeral.MetadataRequest{ProviderTypeName: typeName}, &named)
		return !n.types["ephemeral."+named.TypeName]
	})
}

func (n narrowed) Actions(ctx context.Context) []func() action.Action {
	return slices.DeleteFunc(n.proxmoxProvider.Actions(ctx), func(build func() action.Action) bool {
		var named action.MetadataResponse
		build().Metadata(ctx, action.MetadataRequest{ProviderTypeName: typeName}, &named)
		return !n.types["action."+named.TypeName]
	})
}

func (narrowed) ListResources(context.Context) []func() list.ListResource { return nil }

func (narrowed) Functions(context.Context) []func() function.Function { return nil }
