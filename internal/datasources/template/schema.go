package template

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Finds a VM template by VMID, name or tags.\n\nIt fails if no template matches and `allow_missing` is not set, or if several match and `most_recent` is not set.",
		Attributes: map[string]schema.Attribute{
			"vmid": schema.Int64Attribute{
				Optional: true, Computed: true,
				Validators: []validator.Int64{
					validators.VMID(),
					int64validator.AtLeastOneOf(path.MatchRoot("vmid"), path.MatchRoot("name"), path.MatchRoot("with_tags")),
					int64validator.ConflictsWith(path.MatchRoot("name"), path.MatchRoot("with_tags"), path.MatchRoot("most_recent")),
				},
				MarkdownDescription: "The template's VMID. Required unless `name` or `with_tags` is set, and conflicts with both.",
			},
			"name": schema.StringAttribute{
				Optional: true, Computed: true, Validators: []validator.String{validators.DNSName()},
				MarkdownDescription: "The template's name. It can be combined with `with_tags`, but not with `vmid`.",
			},
			"node": schema.StringAttribute{
				Optional: true, Computed: true, Validators: []validator.String{validators.NodeName()},
				MarkdownDescription: "The node that the template is on. If set, only that node's templates are searched: use it when templates on different nodes have the same name.",
			},
			"with_tags": schema.SetAttribute{
				Optional: true, ElementType: types.StringType, Validators: []validator.Set{setvalidator.SizeAtLeast(1)},
				MarkdownDescription: "Only templates that have all these tags are searched.",
			},
			"most_recent": schema.BoolAttribute{
				Optional: true, MarkdownDescription: "Whether to use the newest template if several match, instead of failing. " +
					"No template is chosen while a node that is down may have a newer one outside `vmid_range`; `with_tags` and `node` narrow that down.",
			},
			"allow_missing": schema.BoolAttribute{
				Optional: true, MarkdownDescription: "Whether to warn instead of failing if no template matches, or if a node that is down may have it. `vmid` is then 0 unless you set it, and the other results are null. " +
					"With that `template`, a `proxmox_vm` that exists stays as it is, and the plan of a new one fails.",
			},
			"tags": computed.StringSet("The template's tags."),
			"boot_disk": computed.String("The slot of the template's boot disk, such as `scsi0`. Use it to grow that disk in a " +
				"clone. Null when the template has no boot disk."),
			"disks": schema.MapNestedAttribute{
				Computed:            true,
				MarkdownDescription: "The template's disks by slot, without CD-ROM and cloud-init drives.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"volume_id": computed.String("The volume's id, such as `local-lvm:base-9000-disk-0`."),
					"storage":   computed.String("The storage that the disk is on."),
					"size_gib":  computed.Float64("The disk's size in GiB. Null when the template's configuration does not include it."),
				}},
			},
			"network": schema.MapNestedAttribute{
				Computed:            true,
				MarkdownDescription: "The template's network interfaces by slot. A clone gets the same interfaces with new MAC addresses.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"model":  computed.String("The model, such as `virtio`."),
					"bridge": computed.String("The bridge that the interface is attached to. Null when it is attached to none."),
				}},
			},
			"cloud_init": computed.Bool("Whether the template has a cloud-init drive. If it has none, `proxmox_vm` adds one to a clone that sets `cloud_init`."),
			"shared": computed.Bool("Whether all of the template's disks are on shared storages, so that it can be cloned to another node directly. " +
				"Null when the token may not see one of the storages."),
		},
	}
}
