package guestplan

import (
	"cmp"
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// OldVMID returns the VMID of the guest that a new guest replaces, whether or not the old guest is tainted. It is 0 for
// any other plan.
func (c *Change) OldVMID() int { return cmp.Or(c.Predecessor, c.Tainted) }

// OldGuest returns the PVE configuration of the guest that a replacement or a container's reinstall destroys. It
// returns nil if there is no such guest, or if the guest cannot be read.
func (c *Change) OldGuest(ctx context.Context) *guestconfig.Config {
	vmid := c.OldVMID()
	if c.Recreates() {
		vmid = c.State.VMID()
	}
	if vmid == 0 || c.Client == nil {
		return nil
	}
	listed, exists, _ := c.Client.View.Guest(ctx, vmid) // The refresh reports the errors.
	if !exists {
		return nil
	}
	config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, listed.Node, vmid)
	if err != nil {
		return nil
	}
	return config
}

// DescribeOldGuest names the guest that the new guest replaces, for messages.
func (c *Change) DescribeOldGuest(ctx context.Context) string {
	var name string
	if old := c.OldGuest(ctx); old != nil {
		name = old.Name()
	}
	return proxmox.NameGuest(c.Kind.Kind, c.OldVMID(), name, "")
}

// endsRunningGuest reports whether a replacement or a container's reinstall destroys a guest that is running or paused.
// It is false in a destroy command, because the ordinary plan that precedes the destroy is never applied.
func (c *Change) endsRunningGuest() bool {
	if c.Client == nil || c.isInDestroy() {
		return false
	}
	if c.Recreates() {
		return guests.WasSeenUp(c.State)
	}
	return c.OldVMID() != 0 && c.Data.Run().Guest(c.OldVMID()).WasUp
}

// RestoresPredecessor reports whether a new guest is restored from a backup of the guest that it replaces.
func (c *Change) RestoresPredecessor() bool {
	if c.OldVMID() == 0 || c.Source == nil || !guests.IsRestored(c.Config) {
		return false
	}
	old := c.Data.Run().Guest(c.OldVMID()).InState
	return old != nil && old.IsBackedUpIn(c.Source)
}

// announceLoss warns of what is deleted with a replaced guest, and of what the new guest does not get back from a
// backup. creation is the plan of the new guest.
func (d *Draft) announceLoss(ctx context.Context, creation *Change) {
	if d.loss == nil {
		return
	}
	loss := *d.loss
	if loss.Restores = guests.IsRestored(d.Config); loss.Restores {
		next := creation.withBackup(ctx, loss.Guest.Node)
		loss.RestoresOwnBackup, loss.Restored = next.RestoresPredecessor(), next.After().Copied
	}
	var found diag.Diagnostics
	loss.Warn(ctx, &found)
	d.Diags.Append(found...)
	if d.isSecondPlan() {
		losses.SaveHidden(ctx, d.Private, found, d.Diags)
	}
}

// withBackup returns a copy of a new guest's plan that has read the guest's backup. It reads the backup on the new
// guest's node or, if that node is unknown, on the old guest's node.
func (c *Change) withBackup(ctx context.Context, oldNode string) *Change {
	other := c.copied()
	other.Node = cmp.Or(c.Config.Node(), c.Plan.Node(), oldNode)
	other.prediction = &prediction{}
	other.readBackup(ctx)
	return other
}
