package seediso

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema defines the resource's schema.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := seedconfig.Form{HostName: "If omitted, cloud-init keeps the host name of the disk image."}.Attributes()
	seedconfig.AddExtra(attributes)
	attributes["node"] = schema.StringAttribute{
		Optional: true, Computed: true, Validators: []validator.String{validators.NodeName()},
		MarkdownDescription: "The node to upload the image to. On a storage that is not shared, only VMs on this node can use it. Defaults to the provider's `defaults.node`.",
	}
	attributes["uid"] = computed.String("The random id that the image's name begins with.")
	attributes["timeouts"] = timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true})
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages a cloud-init seed: a NoCloud ISO image, uploaded through the API without SSH or snippets. " +
			"It can also contain the answer file of an installer.\n\nAttach " +
			"it to a VM as the `volume_id` of a CD-ROM drive. If only one VM uses the seed, the `seed` attribute of `proxmox_vm` " +
			"is simpler. A change uploads a new image next to the old one, and VMs that refer to `volume_id` switch to the new " +
			"image in the same apply. The old image is deleted at the next update or destroy, once no VM or VM snapshot that the " +
			"token can read refers to it. A seed on a shared storage cannot be destroyed while a node with VMs is down, because " +
			"those VMs may use it. See the [guide on seeds](../guides/seeds.md).",
		Attributes: attributes,
	}
}

// IdentitySchema defines the image's identity.
func (r *Resource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	resp.IdentitySchema = identityschema.Schema{Attributes: map[string]identityschema.Attribute{
		"volume_id": identityschema.StringAttribute{RequiredForImport: true, Description: "The image's volume id, such as seeds:iso/UID-SHA256.iso."},
		"node":      identityschema.StringAttribute{OptionalForImport: true, Description: "The node that has the image, if the storage is not shared."},
	}}
}
