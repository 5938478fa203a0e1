package vmplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// checkTemplateOfReinstall checks that the template's disks can be copied. On another node, that takes a temporary clone.
func (v *vmFacts) checkTemplateOfReinstall(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, reject func(cause, remedy string)) {
	template, node := v.reinstallFrom, c.Node
	if template == nil || node == "" || v.reinstalls.HasSwapped(c.Plan) {
		return
	}
	if template.Node == node {
		copied := template.Volumes()
		maps.DeleteFunc(copied, func(_, volid string) bool { return !slices.Contains(slices.Collect(maps.Values(c.NewDisks)), volid) })
		guestcheck.CopiedVolumes(ctx, c, f, settings.At("template"), template, copied)
		return
	}
	guestcheck.CloneTarget(ctx, c, f, template)
	if way, err := vmmodel.FindCopyRoute(ctx, c.Client, template, v.reinstalled, node); err != nil {
		reject(fmt.Sprintf("template %d cannot be copied from %s to %s", template.VMID, template.Node, node),
			fmt.Sprintf("The cause: %s. Put the template on a shared storage, or use import_from with a disk image that the node can read.", err))
	} else if isOutsideRange(c, f, template.VMID) {
		checkClonedTemplate(ctx, c, f, template, way.Storage)
	}
	guestcheck.AllowedVMIDIsLeft(ctx, c, f, "the temporary clone of the reinstall")
}

// checkRoomForCopy rejects a reinstall whose temporary clone is migrated through a storage that has no room.
func (v *vmFacts) checkRoomForCopy(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	template := v.reinstallFrom
	copiesTemplate := template != nil && v.reinstalled != nil && !c.Decided.Rebuild.Returns()
	if !copiesTemplate || template.Node == c.Node {
		return
	}
	route, err := vmmodel.FindCopyRoute(ctx, c.Client, template, v.reinstalled, c.Node)
	if err != nil || route.Local == "" { // checkTemplateOfReinstall reports an error.
		return
	}
	way := guestcheck.CloneRoute{Source: template, Beside: route.Storage, Landing: route.Landing, Stays: func(slot, storage string) bool {
		current := codec.Disk{Volume: v.reinstalled.Volumes()[slot]}.Storage()
		return c.NewDisks[slot] != "" && cmp.Or(current, storage) == storage && c.MayStayOn(slot, storage)
	}}
	if shortage := way.Shortage(ctx, c, f); shortage != "" {
		f.AddAttributeError(settings.At("reinstall"), fmt.Sprintf("Cannot reinstall VM %d: a storage has no room for a copy of template %d", v.reinstalled.VMID, template.VMID),
			"The template is on another node, so it is cloned there, and migrated to the storage of the VM's system disk. But "+shortage+". "+
				"Free space, put the template on a shared storage, or first move the VM's system disk to a storage with room.")
	}
}

// usesOfCopy returns the capabilities that the temporary clone of a template on another node needs.
func (v *vmFacts) usesOfCopy(ctx context.Context, c *guestplan.Change) []tfbase.Use {
	template, node := v.reinstallFrom, c.Plan.Text("node")
	if template == nil || node == "" || template.Node == node {
		return nil
	}
	uses := []tfbase.Use{
		{Capability: "vm.create", Action: "clone the template for the reinstall"},
		{Capability: "vm.copy-disk", Action: "copy the disks of the reinstall's temporary clone, which is created in the VM's pool", LikeGuest: "source"},
	}
	if way, err := vmmodel.FindCopyRoute(ctx, c.Client, template, v.reinstalled, node); err == nil && way.Local != "" { // checkTemplateOfReinstall reports an error.
		uses = append(uses, tfbase.Use{Capability: "vm.migrate", Action: "migrate the template's clone to " + node})
	}
	return uses
}
