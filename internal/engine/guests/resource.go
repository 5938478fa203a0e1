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

// SchemaVersion is the state version of VMs and containers. A state of version 0 has the same form, and is read like the
// current one. The number exists so that a provider from before the attribute replace refuses the state, because it would
// replace the guests that have kept their source.
const SchemaVersion = 1
