package vm

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/computed"
	"terraform-provider-proxmox/internal/framework/guests"
	"terraform-provider-proxmox/internal/framework/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// templateTable has the settings of a VM that its clones inherit, and what its disks are
// made from.
var templateTable = unfilled(table.Without(func(s *settings.Setting) bool {
	return s.IsDerived() || s.Name == "host_device" || s.Name == heldName ||
		s.Source == settings.Local && !slices.Contains([]string{"import_from", "unknown_disks", "password_wo_version", driveSlotName, driveStorageName}, s.Name)
}, "on_boot", startupGroup.Name, migrationGroup.Name))

// unfilled has a table report nothing that is not configured.
func unfilled(g *settings.Group) *settings.Group {
	for i := range g.Settings {
		g.Settings[i].Filled = false
	}
	for _, sub := range g.Groups {
		unfilled(sub)
	}
	return g
}

// templateKind is that of VMs, with fewer settings.
var templateKind = &guests.Kind{
	Kind: proxmox.KindVM, NameAttribute: "name", Birthmark: birthmark, Table: templateTable, Network: networkGroup, MAC: nicMAC{}.Get, Content: "images",
}

// Schema describes the resource.
func (r *Template) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := templateTable.Attributes()
	disks := attributes["disks"].(schema.MapNestedAttribute)
	disks.MarkdownDescription = "The disks, by slot (`scsi0`, `virtio0`, `sata0`, `ide0` …): copies of images (`import_from`), grown to `size_gib`, or empty ones. " +
		"Options such as `ssd` change in place; another image, size, storage or format makes another template."
	attributes["disks"] = disks
	maps.Copy(attributes, map[string]schema.Attribute{
		"vmid": schema.Int64Attribute{
			Optional: true, Computed: true, Validators: []validator.Int64{framework.VMID()},
			MarkdownDescription: "The template's id, inside the provider's `template_range`; the next free one unless set. A change makes another template.",
		},
		"node": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{framework.NodeName()},
			MarkdownDescription: "The node to make the template on: the provider's default unless set. A change makes another template.",
		},
		"storage": schema.StringAttribute{
			Optional: true, Validators: []validator.String{framework.StorageName()},
			MarkdownDescription: "The storage to make its volumes on where they name none: the provider's default unless set. A change makes another template.",
		},
		"pool": schema.StringAttribute{
			Optional: true, Validators: []validator.String{framework.PoolName()},
			MarkdownDescription: "The pool to make the template in; the provider's default unless set. A change makes another template.",
		},
		"uid":                computed.String("The random id in the template's marker, by which it is recognised."),
		"provisioned":        computed.Bool("Whether the template was finished. While it is `false`, the next apply finishes it."),
		settings.AppliedName: computed.String("The settings that were applied from the configuration, which return to PVE's default once they are no longer configured."),
		"timeouts":           timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true}),
	})
	resp.Schema = schema.Schema{
		MarkdownDescription: "A VM template, made from images, that `proxmox_vm` clones. It has the settings of a VM, which its clones inherit. " +
			"Settings change in place and hold for clones that are made afterwards; another image or disk makes another template, under another id. " +
			"It carries a marker as VMs do, and one without it is never changed or deleted. Proxmox VE destroys no template whose disks linked clones stand on.",
		Attributes: attributes,
	}
}
