package volume

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/float64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// longestName leaves room in a DNS label for the prefix of the holder's name.
const longestName = 56

// Schema describes the resource.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages a data disk that survives the replacement or destruction of the VM that uses it.\n\nAttach it with " +
			"`disks = { scsi1 = { volume = proxmox_volume.data.volume_id } }` on `proxmox_vm`, to one VM at a time.\n\nProxmox VE " +
			"deletes a disk with the VM that owns it, so a separate holder VM owns the volume: a protected VM named " +
			"`volume-<name>` that never starts and takes one VMID of `vmid_range`. The volume is in the backups of the VM that " +
			"uses it, not of the holder; while it is detached, it is in no backup. If the volume is on a local storage, the VM " +
			"that uses it must stay on that node, and cannot have `ha` or `replication`.",
		Attributes: map[string]schema.Attribute{
			"name": schema.StringAttribute{
				Required: true, Validators: []validator.String{validators.DNSName(), stringvalidator.LengthAtMost(longestName)},
				MarkdownDescription: "The volume's name: letters, digits, dots and hyphens. It must be unique in the configuration: " +
					"after an interrupted apply, the next apply finds the unfinished volume by its name.",
			},
			"storage": schema.StringAttribute{
				Required: true, Validators: []validator.String{validators.StorageName()},
				MarkdownDescription: "The storage, which must allow the content type `images`. Changing this moves the volume with " +
					"its data, and gives it a new `volume_id`. The VM that uses it must be stopped, and no snapshot may include it.",
			},
			"size_gib": schema.Float64Attribute{
				Required: true, Validators: []validator.Float64{float64validator.AtLeast(1.0 / 1024), settings.WholeMiB{}},
				MarkdownDescription: "The size in GiB; a fraction must be a whole number of MiB. The volume grows in place, even while " +
					"its VM runs. It cannot shrink.",
			},
			"node": schema.StringAttribute{
				Optional: true, Computed: true, Validators: []validator.String{validators.NodeName()},
				MarkdownDescription: "The node of the holder VM. On a local storage, the data is on this node too. Defaults to the provider's " +
					"`defaults.node`, or else to the first node that has the shared storage. The node can be changed only if the " +
					"old or the new storage is shared; the holder VM is then migrated or, if the token lacks `VM.Migrate`, stays where it is with a warning.",
			},
			"format": schema.StringAttribute{
				Optional: true, Computed: true, Validators: []validator.String{stringvalidator.OneOf("raw", "qcow2", "vmdk")},
				MarkdownDescription: "The disk format: `raw`, `qcow2` or `vmdk`, if the storage supports it. Defaults to `qcow2` on directory, NFS and SMB " +
					"storages, where `raw` prevents snapshots of the VM that uses the volume, and otherwise to the storage's format. Changing this converts the volume, under the same conditions as a change of `storage`.",
			},
			"volume_id":   computed.String("The volume's id, such as `ceph:vm-20001-disk-0`, for `disks.*.volume` of a VM. It changes when the volume moves."),
			"holder_vmid": computed.Int64("The VMID of the holder VM, which owns the volume."),
			"uid":         computed.String("The random id in the holder VM's marker."),
			"protected": computed.Bool("Whether the holder VM has its marker, is stopped and protected, cannot be started " +
				"or taken from a local volume by a bulk action (as far as the API token may set that), and excludes the volume from its backups. While this is `false`, the next apply restores these settings."),
			"timeouts": timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true}),
		},
	}
}

// IdentitySchema describes what identifies the volume.
func (r *Resource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	resp.IdentitySchema = identityschema.Schema{Attributes: map[string]identityschema.Attribute{
		"volume_id": identityschema.StringAttribute{RequiredForImport: true, Description: "The volume's id, such as `ceph:vm-20001-disk-0`."},
	}}
}
