package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// copyRoute is how the temporary clone of a template on another node gets to a VM's node.
type copyRoute struct {
	cloneRoute
	// linked is set if the clone shares the template's disks, so that only the reinstall copies them.
	linked bool
	// landing is the storage that a migration copies the clone to.
	landing string
}

// findCopyRoute returns the route to a node, or why there is none. A template on shared storage is
// cloned there, and any other as a new VM on the storage of vm's system disk would be.
func findCopyRoute(ctx context.Context, client *proxmox.Client, template, vm *guestconfig.Config, node string) (copyRoute, error) {
	if direct, err := findCloneRoute(ctx, client, template, node, ""); err == nil && direct.local == "" {
		isFull := func(volid string) bool {
			return !codec.Disk{Volume: volid}.IsBase() && !codec.Disk{Volume: volid}.IsCloudInit()
		}
		return copyRoute{cloneRoute: direct, linked: !slices.ContainsFunc(slices.Collect(maps.Values(template.Volumes())), isFull)}, nil
	}
	way, err := findCloneRoute(ctx, client, template, node, bootStorage(vm))
	return copyRoute{cloneRoute: way, landing: bootStorage(vm)}, err
}

// stageFromElsewhere stages the disks from a temporary clone of the template on the VM's node. disks
// are those that would be staged from the template itself.
func (a *vmApply) stageFromElsewhere(ctx context.Context, own *proxmox.Owned, fresh vmreinstall.Swap, disks map[string]string, config, template *guestconfig.Config) (err error) {
	way, err := findCopyRoute(ctx, a.Client, template, config, config.Node)
	if err != nil {
		return err
	}
	if needed, err := vmreinstall.RecordCopy(ctx, a.Client, a.Guest, own, fresh, disks); err != nil || !needed {
		return err
	}
	listed, _, _ := a.Client.View.Guest(ctx, a.Guest.VMID) // Without it, the clone goes into the default pool.
	clone, copied, err := vmreinstall.CopyTemplate(ctx, a.Client, a.Guest, lifecycle.CloneSpec{
		TemplateNode: template.Node, Template: template.VMID, Node: way.node, Storage: way.storage, Format: way.format, Linked: way.linked,
		Pool: cmp.Or(listed.Pool, a.Defaults.Pool), Progress: a.Progress(ctx),
	}, way.landing)
	if clone.VMID != 0 {
		defer func() {
			ctx, cancel := a.Afterwards(ctx)
			defer cancel()
			err = errors.Join(err, vmreinstall.DestroyCopy(ctx, a.Client, clone))
		}()
	}
	if err != nil {
		return fmt.Errorf("clone template %d to %s: %w", template.VMID, config.Node, err)
	}
	if disks, err = a.newDisks(config, copied); err != nil {
		return err
	}
	return vmreinstall.StageDisks(ctx, a.Client, a.Guest, nil, fresh, disks, a.configuredSlots())
}

// checkTemplateElsewhere checks that a template on another node can be brought to the VM's.
func (d *vmDraft) checkTemplateElsewhere(ctx context.Context, c *guestplan.Checker, reject func(cause, remedy string)) {
	template, node := d.reinstallFrom, c.Node
	if template == nil || node == "" || template.Node == node {
		return
	}
	if _, err := findCopyRoute(ctx, d.Client, template, d.vm, node); err != nil {
		reject(fmt.Sprintf("template %d cannot be copied from %s to %s", template.VMID, template.Node, node),
			fmt.Sprintf("The cause: %s. Put the template on a shared storage, or use import_from with a disk image that the node can read.", err))
	}
}

// usesOfCopy returns the capabilities that the temporary clone of a template on another node needs.
func (d *vmDraft) usesOfCopy(ctx context.Context) []tfbase.Use {
	template, node := d.reinstallFrom, d.Plan.Text("node")
	if template == nil || node == "" || template.Node == node {
		return nil
	}
	uses := []tfbase.Use{
		{Capability: "vm.create", Action: "clone the template for the reinstall"},
		{Capability: "vm.copy-disk", Action: "copy the disks of the reinstall's temporary clone, which is created in the VM's pool", LikeGuest: "source"},
	}
	if way, err := findCopyRoute(ctx, d.Client, template, d.vm, node); err == nil && way.local != "" {
		uses = append(uses, tfbase.Use{Capability: "vm.migrate", Action: "migrate the template's clone to " + node})
	}
	return uses
}
