package vm

import (
	"cmp"
	"context"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// clone clones the VM from its template.
func (a *vmApply) clone(ctx context.Context) error {
	template, err := readTemplate(ctx, a.Client, a.Plan.Integer("template"))
	if err != nil {
		return err
	}
	way, err := findWay(ctx, a.Client, template, a.Plan.Text("node"), a.storageOfClone())
	if err != nil {
		return err
	}
	return a.Take(lifecycle.CreateClone(ctx, a.Client, a.cloneSpec(ctx, template, way)))
}

// storageOfClone is the storage for the disks of a new VM; "" for those of its template's, or
// of its backup's.
func (a *vmApply) storageOfClone() string {
	if isLinked(a.Plan) {
		return ""
	}
	return cmp.Or(a.Plan.Text("storage"), a.Defaults.Storage)
}

// landing is the storage for volumes that are copied when the VM moves, "" for the one of
// the same name. What was cloned beside its template comes to its storage so.
func (a *vmApply) landing() string {
	if !a.First {
		return ""
	}
	return a.storageOfClone()
}

// cloneSpec says what to clone. A description that is not configured is the
// template's, which the marker would replace.
func (a *vmApply) cloneSpec(ctx context.Context, template *guestconfig.Config, way way) lifecycle.CloneSpec {
	description := a.Plan.Text("description")
	if settings.IsNull(a.Config.Values["description"]) {
		description = codec.SplitDescription(template.Description())
	}
	return lifecycle.CloneSpec{
		TemplateNode: template.Node, Template: template.VMID,
		Node: way.node, Storage: way.storage, Format: way.format, Pool: a.Pool(), Linked: isLinked(a.Plan),
		Name: a.Plan.Text("name"), Description: description,
		UID: codec.NewUID(), VMID: a.Plan.Integer("vmid"),
		Progress: a.Progress(ctx),
	}
}

// isLinked reports whether a VM is, or is to be, a linked clone.
func isLinked(d settings.Document) bool { return settings.IsTrue(d.Values["linked_clone"]) }
