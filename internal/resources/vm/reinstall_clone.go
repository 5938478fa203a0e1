package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// stageFromElsewhere stages the disks from a temporary clone of the template on the VM's node. disks
// are those that would be staged from the template itself.
func (r *reinstallWork) stageFromElsewhere(
	ctx context.Context, own *proxmox.Owned, fresh vmreinstall.Swap, disks map[string]string, config, template *guestconfig.Config,
) (err error) {
	way, err := vmmodel.FindCopyRoute(ctx, r.Client, template, config, config.Node)
	if err != nil {
		return err
	}
	needed, err := vmreinstall.RecordCopy(ctx, r.Client, r.Guest, own, fresh, disks)
	if err != nil {
		return err
	}
	if !needed {
		return vmreinstall.StageDisks(ctx, r.Client, r.Guest, nil, fresh, disks, r.configuredSlots()) // It only proves an earlier run's copies.
	}
	r.mayHaveLeftClone = true
	listed, _, _ := r.Client.View.Guest(ctx, r.Guest.VMID) // Without it, the clone goes into the default pool.
	clone, copied, err := vmreinstall.CopyTemplate(ctx, r.Client, r.Guest, lifecycle.CloneSpec{
		TemplateNode: template.Node, Template: template.VMID, Node: way.Node, Storage: way.Storage, Format: way.Format, Linked: way.Linked,
		Pool: cmp.Or(listed.Pool, r.Defaults.Pool), Progress: r.Progress(ctx),
	}, way.Landing)
	if clone.VMID != 0 {
		defer func() {
			ctx, cancel := r.Deadline.Afterwards(ctx)
			defer cancel()
			left := vmreinstall.DestroyCopy(ctx, r.Client, clone)
			r.mayHaveLeftClone, err = left != nil, errors.Join(err, left)
		}()
	}
	if err != nil {
		return fmt.Errorf("clone template %d to %s: %w", template.VMID, config.Node, err)
	}
	if disks, _, err = r.newDisks(config, r.Kind.AsCopied(r.Managed, copied)); err != nil {
		return err
	}
	return vmreinstall.StageDisks(ctx, r.Client, r.Guest, nil, fresh, disks, r.configuredSlots())
}

// destroyLeftCopies destroys the temporary clones of earlier runs, and warns if a silent node may have one. A reinstall
// that has swapped its disks in has destroyed its clone before.
func destroyLeftCopies(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, isSwapped bool, diags *diag.Diagnostics) error {
	unknown, err := vmreinstall.DestroyLeftCopies(ctx, client, guest)
	if len(unknown) == 0 || isSwapped {
		return err
	}
	var names []string
	for _, each := range unknown {
		names = append(names, each.Describe())
	}
	diags.AddWarning("The temporary clone of a reinstall may be left",
		fmt.Sprintf("An unfinished reinstall of VM %d may have left a temporary clone on a node that does not respond. "+
			"When the node is back, delete the VM named %s in Proxmox VE, if it is one of these:\n%s",
			guest.VMID, records.TemplateCopyName(guest.VMID), losses.Bullets(names)))
	return err
}
