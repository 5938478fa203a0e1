package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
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

// warnMovedWhileAttached warns if the VM switches to a copy of the volume that it has, which was
// made by moving the holder's disk. A stopped VM has nothing to save once the source is deleted.
func warnMovedWhileAttached(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot string, v volumes.HeldVolume) {
	had := codec.VolumeIn(c.Device(slot))
	hasMoved := codec.VolumeOwner(had) == v.Holder.VMID && !v.HolderHas(had)
	if hasMoved && (c.State.Power() != string(lifecycle.PowerStopped) || !lacksVolume(ctx, c, had)) {
		f.AddAttributeWarning(vmmodel.HeldAt(slot), "A volume was moved while it was attached",
			fmt.Sprintf("%s still has %s in %s, and gets the copy %s. The copy lacks what the VM wrote after the move: save that data before you apply.",
				vmmodel.Kind.Describe(c.State), had, slot, v.ID()))
	}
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
