package storage

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// contents are PVE's content types (its pve-storage-content format).
var contents = []string{"images", "rootdir", "iso", "vztmpl", "backup", "snippets", "import"}

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Reads a storage on one node: its content types, capacity and volumes.",
		Attributes: map[string]schema.Attribute{
			"name": schema.StringAttribute{
				Required: true, Validators: []validator.String{validators.StorageName()},
				MarkdownDescription: "The storage's name.",
			},
			"node": schema.StringAttribute{
				Optional: true, Computed: true, Validators: []validator.String{validators.NodeName()},
				MarkdownDescription: "The node to read the storage on. Defaults to the provider's `defaults.node`.",
			},
			"content": schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.OneOf(contents...)},
				MarkdownDescription: "The content type of the volumes to list: `images` (VM disks), `rootdir` (container volumes), `iso`, `vztmpl`, `backup`, `snippets` or `import`. Defaults to all.",
			},
			"type":            computed.String("The kind of storage, such as `dir`, `lvmthin` or `nfs`."),
			"content_types":   computed.StringSet("The content types that the storage allows, such as `images` or `iso`."),
			"enabled":         computed.Bool("Whether the storage is enabled."),
			"active":          computed.Bool("Whether the node can use the storage now."),
			"shared":          computed.Bool("Whether the storage is shared: all nodes see the same content."),
			"total_bytes":     computed.Int64("The storage's capacity, in bytes. Null when the storage is not active."),
			"used_bytes":      computed.Int64("The space in use, in bytes. Null when the storage is not active."),
			"available_bytes": computed.Int64("The free space, in bytes. Null when the storage is not active."),
			"volumes": schema.ListNestedAttribute{
				Computed: true,
				MarkdownDescription: "The volumes on the storage, sorted by id. Volumes of guests that the token may not read are left out. " +
					"Null when the storage is not active.",
				NestedObject: schema.NestedAttributeObject{Attributes: volumeAttributes()},
			},
		},
	}
}

func volumeAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"id":         computed.String("The volume's id, such as `local:iso/debian-13.iso`."),
		"content":    computed.String("The volume's content type, such as `images` or `iso`."),
		"format":     computed.String("The volume's format, such as `raw`, `qcow2`, `iso` or `tzst`."),
		"size_bytes": computed.Int64("The volume's size in bytes; for a disk, its virtual size. For a qcow2 disk on LVM that is not in use on the node, it is the slightly larger size of its logical volume."),
		"vmid":       computed.Int64("The VMID of the guest that the volume belongs to. Null when it belongs to none."),
		"created":    computed.String("The creation time in UTC (RFC 3339). Null if the storage does not report it."),
		"notes":      computed.String("The notes on a backup. Null when there are none."),
		"protected":  computed.Bool("Whether a backup is protected from being deleted."),
	}
}
