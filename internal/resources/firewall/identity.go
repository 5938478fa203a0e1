package firewall

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase"
)

// IdentitySchema defines the identity of a firewall: its scope and, for a guest, the uid.
func (r *Resource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	resp.IdentitySchema = identityschema.Schema{Attributes: map[string]identityschema.Attribute{
		"id":  identityschema.StringAttribute{RequiredForImport: true, Description: "The firewall's scope, as in the id attribute: vm/20001, node/pve1, cluster:tag."},
		"uid": identityschema.StringAttribute{OptionalForImport: true, Description: "The unique id in the ownership marker of the guest that the firewall belongs to. Unlike a VMID, it is never reused."},
	}}
}

func (j *job) setIdentity(ctx context.Context, id string, identity *tfsdk.ResourceIdentity) {
	tfbase.SetIdentity(ctx, identity, identityOf(id, j.guest.UID), j.diags)
}

func identityOf(id, uid string) map[string]attr.Value {
	return map[string]attr.Value{"id": types.StringValue(id), "uid": tfbase.TextOrNull(uid)}
}
