package vmplan

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// checkTemplateElsewhere checks that a template on another node can be brought to the VM's.
func (v *vmFacts) checkTemplateElsewhere(ctx context.Context, c *guestplan.Change, reject func(cause, remedy string)) {
	template, node := v.reinstallFrom, c.Node
	if template == nil || node == "" || template.Node == node {
		return
	}
	if _, err := vmmodel.FindCopyRoute(ctx, c.Client, template, v.reinstalled, node); err != nil {
		reject(fmt.Sprintf("template %d cannot be copied from %s to %s", template.VMID, template.Node, node),
			fmt.Sprintf("The cause: %s. Put the template on a shared storage, or use import_from with a disk image that the node can read.", err))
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
	if way, err := vmmodel.FindCopyRoute(ctx, c.Client, template, v.reinstalled, node); err == nil && way.Local != "" { // checkTemplateElsewhere reports an error.
		uses = append(uses, tfbase.Use{Capability: "vm.migrate", Action: "migrate the template's clone to " + node})
	}
	return uses
}
