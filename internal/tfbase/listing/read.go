package listing

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
)

// Importer is a resource that can be imported by its identity.
type Importer interface {
	ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse)
	Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse)
}

// read fills in a result's resource with exactly what an import by its identity returns. A resource
// that cannot be read yields a warning instead of a result: from a null or partial resource the CLI
// generates invalid configuration, and Terraform 1.14 and 1.15 crash. It returns nil if the
// resource no longer exists.
func read(ctx context.Context, kind Importer, result list.ListResult) *list.ListResult {
	identity := result.Identity
	state := tfsdk.State{Raw: result.Resource.Raw, Schema: result.Resource.Schema}
	imported := resource.ImportStateResponse{State: state, Identity: clone(identity)}
	imported.Private = empty(imported.Private)
	kind.ImportState(ctx, resource.ImportStateRequest{Identity: clone(identity)}, &imported)
	if imported.Diagnostics.HasError() {
		return skipWithWarning(result, imported.Diagnostics)
	}
	found := resource.ReadResponse{State: imported.State, Identity: clone(identity), Private: imported.Private}
	kind.Read(ctx, resource.ReadRequest{State: imported.State, Identity: clone(identity), Private: imported.Private}, &found)
	switch {
	case found.State.Raw.IsNull() && !found.Diagnostics.HasError():
		return nil
	case found.Diagnostics.HasError(), len(found.Diagnostics) > 0 && found.State.Raw.Equal(imported.State.Raw):
		return skipWithWarning(result, found.Diagnostics)
	}
	result.Diagnostics.Append(found.Diagnostics...)
	result.Resource.Raw = found.State.Raw
	return &result
}

// skipWithWarning replaces a result whose resource cannot be read with warnings, so that the other results
// can still be listed.
func skipWithWarning(result list.ListResult, problems diag.Diagnostics) *list.ListResult {
	diags := result.Diagnostics
	for _, each := range problems {
		diags.AddWarning("An object that cannot be read is not listed", "Cannot read "+result.DisplayName+", so it is not listed: "+each.Summary()+".\n\n"+each.Detail())
	}
	return &list.ListResult{Diagnostics: diags}
}

// empty returns empty private state, whose type the framework does not export.
func empty[T any](*T) *T { return new(T) }

func clone(identity *tfsdk.ResourceIdentity) *tfsdk.ResourceIdentity {
	return &tfsdk.ResourceIdentity{Raw: identity.Raw.Copy(), Schema: identity.Schema}
}
