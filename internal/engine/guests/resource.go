package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/claim"
)

// Resource implements the parts that the resources of VMs, containers and templates share. Each of them adds its
// schema.
type Resource struct {
	tfbase.ResourceBase
	Kind *Kind
}

// NewResource returns the shared part of the resource with the given name. Its resource identity may change, because a
// guest can be adopted.
func NewResource(name string, k *Kind) Resource {
	// An adopted guest has no uid until the apply that writes its ownership marker.
	return Resource{tfbase.ResourceBase{Name: name, MutableIdentity: true}, k}
}

// IdentitySchema returns the guest's identity. It excludes the node and the cluster, which may
// change.
func (r *Resource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	resp.IdentitySchema = identityschema.Schema{Attributes: map[string]identityschema.Attribute{
		"vmid": identityschema.Int64Attribute{RequiredForImport: true, Description: "The guest's VMID."},
		"uid":  identityschema.StringAttribute{OptionalForImport: true, Description: "The random id in the guest's marker (a line in its notes), or `adopt` to adopt an unmanaged guest."},
	}}
}

// Defaults returns the provider's defaults, which are empty until it is configured.
func (r *Resource) Defaults() tfbase.Defaults {
	if r.Data == nil {
		return tfbase.Defaults{}
	}
	return r.Data.Defaults
}

// Claim returns which guest a state manages, so that no other resource of the run destroys that guest. The VMID
// identifies it, because VMs, containers and templates share one range of VMIDs.
func (r *Resource) Claim(state claim.Value) claim.Thing {
	return claim.Named("guest", state.At("vmid").Text())
}

// SchemaVersion is the state version of both guest resources. Adding an attribute does not change
// it: the attribute is null in an older state, which causes no diff. Renaming an attribute or
// changing its type raises it and requires an upgrader from the previous version; an unaffected
// kind then gets a no-op upgrader.
const SchemaVersion = 0

// UpgradeState returns the upgraders from each earlier version to the current one.
func (r *Resource) UpgradeState(context.Context) map[int64]resource.StateUpgrader {
	return map[int64]resource.StateUpgrader{} // Version 0 is the first.
}
