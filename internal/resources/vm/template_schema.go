package vm

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the resource.
func (r *Template) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := vmmodel.TemplateTable.Attributes()
	disks := attributes["disks"].(schema.MapNestedAttribute)
	disks.MarkdownDescription = "The disks, by slot (`scsi0`, `virtio0`, `sata0`, `ide0` …): imported from images (`import_from`) and grown to `size_gib`, " +
		"or empty. Options such as `ssd` are updated in place. Changing a disk's image, size, storage or format destroys and recreates the template, if `replace` allows that."
	attributes["disks"] = disks
	maps.Copy(attributes, map[string]schema.Attribute{
		"vmid": schema.Int64Attribute{
			Optional: true, Computed: true, Validators: []validator.Int64{validators.VMID()},
			MarkdownDescription: "The template's VMID, inside the provider's `template_range`. Defaults to the next free VMID in that range. " + guestschema.Recreates("template"),
		},
		"node": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{validators.NodeName()},
			MarkdownDescription: "The template's node. Defaults to the provider's `defaults.node` at creation. Changing this migrates the template and keeps its clones. " +
				"If omitted, a template that is migrated in Proxmox VE stays on its new node.",
		},
		"storage": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.StorageName()},
			MarkdownDescription: "The storage for disks and other volumes that do not set their own `storage`. Defaults to the " +
				"provider's `defaults.storage`, else the `storage` of the first disk that has this attribute. " + guestschema.Recreates("template") +
				" The template is kept if its volumes are already on that storage.",
		},
		"pool": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.PoolNameOrNone()},
			MarkdownDescription: "The template's resource pool, or `\"\"` for none. Defaults to the provider's `defaults.pool` at creation. Changing this moves the template, " +
				"and requires `Pool.Allocate` on both pools. Removing it leaves the template in its pool, with a warning.",
		},
		guestschema.ReplaceName: schema.StringAttribute{
			Optional: true, Validators: []validator.String{stringvalidator.OneOf(guestschema.ReplaceNever, guestschema.ReplaceAuto)},
			MarkdownDescription: "Whether an edit may destroy the template and create it again: `auto` or `never`, with which such an edit fails the plan. " +
				"Defaults to `never` if the new template may lack a disk's contents: no disk has `import_from`, or the template was imported and one disk lacks it. Otherwise it defaults to `auto`. " +
				"`-replace`, a taint and `replace_triggered_by` work with either value.",
		},
		vmmodel.CustomizeName: customizeAttribute(),
		"id":                  guestschema.ID(),
		"uid":                 computed.String("The random id in the template's marker, the line in its notes that proves that this resource owns it."),
		"provisioned":         computed.Bool("Whether the provider has finished building the template. While this is `false`, the next apply resumes the build."),
		settings.AppliedName: computed.String("Internal bookkeeping: the settings last applied from the configuration. A setting that " +
			"is later removed from the configuration is reverted."),
		guestschema.RevertedName: guestschema.Reverted(),
		"timeouts":               timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true}),
	})
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages a VM template, built from disk images, for `proxmox_vm` to clone.\n\nIt has the settings of a VM, " +
			"which its clones inherit. Settings are updated in place and apply to later clones. Changing an image or a disk " +
			"destroys the template and recreates it, under another VMID unless `vmid` is set. As with a VM, a marker line in its " +
			"notes proves ownership: a template without the marker is never changed or deleted, until you adopt it with the import id `adopt:<vmid>`. Proxmox VE does not destroy a " +
			"template whose disks are used by linked clones.",
		Attributes: attributes,
	}
}
