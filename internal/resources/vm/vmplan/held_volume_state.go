package vmplan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// lacksVolume reports whether the VM's node is proven not to have a volume. The refresh of the
// volume has usually read the storage's list already, and reports any error.
func lacksVolume(ctx context.Context, c *guestplan.Change, volid string) bool {
	listed, _ := c.Client.View.Disk(ctx, c.State.Text("node"), volid)
	return listed.Missing && !c.Client.View.IsRemoved(ctx, c.State.Text("node")) // The VM's refresh reports a removed node.
}

// checkAttachedHeld rejects keeping a volume that the VM's node no longer has.
func checkAttachedHeld(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot, volid string) {
	node := c.State.Text("node")
	if !lacksVolume(ctx, c, volid) {
		return
	}
	const open = " If the VM is running, it may still have the deleted volume open: copy the data that it wrote since before you stop it."
	v, err := volumes.LookUpVolume(ctx, c.Client, volid)
	if err != nil || v.Holder.Node == node || volumes.CheckVolumeExists(ctx, c.Client, v) != nil {
		f.AddAttributeError(vmmodel.HeldAt(slot), fmt.Sprintf("The volume in %s no longer exists", slot),
			fmt.Sprintf("%s has %s in %s, but the storage does not have it. Restore the volume, or remove %[3]s from the VM's disks attribute.", vmmodel.Kind.Describe(c.State), volid, slot)+open)
		return
	}
	f.AddAttributeError(vmmodel.HeldAt(slot), fmt.Sprintf("The volume in %s is on another node than its VM", slot),
		fmt.Sprintf("%s is on node %s, but %s is on a local storage of node %s, with its holder VM %d. In Proxmox VE, migrate the holder VM to %[2]s "+
			"(remove its USB device first, if it has one), and then stop and start the VM.", vmmodel.Kind.Describe(c.State), node, volid, v.Holder.Node, v.Holder.VMID)+open)
}

// rejectOlderCopy rejects the switch from the source of a moved volume to its copy, if the VM may have written to the
// source since the move.
func rejectOlderCopy(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot string, v volumes.HeldVolume) {
	had := codec.VolumeIn(c.Device(slot))
	if codec.VolumeOwner(had) != v.Holder.VMID || v.HolderHas(had) {
		return
	}
	isDeleted := lacksVolume(ctx, c, had)
	err := volumes.CheckCopyIsCurrent(ctx, c.Client, v, proxmox.Guest{VMID: c.State.VMID(), Node: c.State.Node()}, isDeleted)
	if !errors.Is(err, volumes.ErrStartedWithSource) {
		explain.AddAttributeError(&f.Diagnostics, vmmodel.HeldAt(slot), "check whether "+v.ID()+" has the VM's latest data", err)
		return
	}
	remedy := fmt.Sprintf("Shut the VM down, and turn off the protection of %s in Proxmox VE. To keep the source, detach %s there, and attach the unused disk %s in its place. "+
		"To keep the copy, remove that unused disk. Then apply again.", v.Holder, v.Slot, had)
	if isDeleted {
		remedy = "The source is deleted, and only the VM still has it open. Save its newer data from inside the VM, shut the VM down in Proxmox VE, and apply again."
	}
	f.RejectLoss(c, vmmodel.HeldAt(slot), fmt.Sprintf("Cannot switch %s to the copy of its volume: the copy may be older", slot),
		fmt.Sprintf("%s still has %s, which was moved to %s. The VM may have run since, and the copy lacks what it wrote.\n\n%s", vmmodel.Kind.Describe(c.State), had, v.ID(), remedy))
}

// dropReportedVolumes removes the VM's own volumes from the configuration. ignore_changes copies
// them there from a state with report_inherited_values.
func (d *vmDraft) dropReportedVolumes() {
	reported, held := vmmodel.HeldVolumes(d.State), vmmodel.HeldSlots(d.State, !d.Defaults.ReportInherited)
	for slot, volid := range vmmodel.HeldVolumes(d.Config) {
		if volid != "" && volid == reported[slot] && !slices.Contains(held, slot) {
			vmmodel.ClearHeld(d.Config, slot)
		}
	}
}

// rejectReplacedHeld rejects a slot that is configured with a proxmox_volume, and contains own, a disk of the VM.
func rejectReplacedHeld(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot, own string) {
	volid := vmmodel.HeldVolumes(c.Config)[slot]
	if !codec.IsForeign(volid, c.State.VMID()) || lacksVolume(ctx, c, volid) {
		explain.AddAttributeError(&f.Diagnostics, vmmodel.HeldAt(slot), "keep the proxmox_volume in "+slot, vmmodel.MovedError(slot, c.Device(slot)))
		return
	}
	f.AddAttributeError(vmmodel.HeldAt(slot), fmt.Sprintf("The VM has a copy in place of the proxmox_volume in %s", slot),
		fmt.Sprintf("%s has its own disk %s in %s, as after a restore from a backup or a move that kept its source. The volume %s still exists, with the data that it had until then.\n\n"+
			"To go back to %[4]s, detach %[3]s in Proxmox VE, and apply. The copy stays as an unused disk until you remove it.\n\n", vmmodel.Kind.Describe(c.State), own, slot, volid)+vmmodel.KeepingAdvice(slot, c.Device(slot)))
}

// planMovedHeld makes a moved proxmox_volume an ordinary disk once its volume attribute is removed.
func (d *vmDraft) planMovedHeld() {
	disks, configured := settings.Entries(d.Plan.Values[vmsettings.DisksGroup.Name]), vmmodel.HeldVolumes(d.Config)
	for _, slot := range vmmodel.HeldSlots(d.State, !d.Defaults.ReportInherited) {
		if _, held := configured[slot]; held || !settings.IsKnown(disks[slot]) || codec.IsForeign(codec.VolumeIn(d.Device(slot)), d.State.Integer("vmid")) {
			continue
		}
		vmmodel.ClearHeld(d.Plan, slot)
	}
}

// rejectMovedHeld rejects the plan to destroy a VM whose proxmox_volume has become its own disk.
func rejectMovedHeld(state settings.Document, defaults tfbase.Defaults, diags *diag.Diagnostics) {
	devices, held := settings.Entries(state.Values["devices"]), vmmodel.HeldSlots(state, !defaults.ReportInherited)
	explain.AddError(diags, "destroy "+vmmodel.Kind.Describe(state), vmmodel.CheckMovedHeld(state, held, func(slot string) string { return settings.TextOf(devices[slot]) }))
}

// recordAttaches records the volumes of a planned new VM, see [vmmodel.PlannedAttaches].
func (d *vmDraft) recordAttaches(ctx context.Context) {
	volumes := slices.DeleteFunc(slices.Sorted(maps.Values(vmmodel.HeldVolumes(d.Config))), func(volid string) bool { return volid == "" })
	if d.Creates() && len(volumes) > 0 {
		vmmodel.PlannedAttaches.Set(ctx, d.Private, volumes, d.Diags)
	}
}
