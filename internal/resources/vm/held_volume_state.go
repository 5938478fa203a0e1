package vm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// privateAttaches is the private state key of the volumes that a planned new VM attaches. The CLI
// passes it to the deletion of the VM that it replaces.
const privateAttaches = "attaches"

// lacksVolume reports whether the VM's node is proven not to have a volume. The refresh of the
// volume has usually read the storage's list already, and reports any error.
func (d *vmDraft) lacksVolume(ctx context.Context, volid string) bool {
	listed, _ := d.Client.View.Disk(ctx, d.State.Text("node"), volid)
	return listed.Missing && !d.Client.View.IsRemoved(ctx, d.State.Text("node")) // The VM's refresh reports a removed node.
}

// checkAttachedHeld rejects keeping a volume that the VM's node no longer has.
func (d *vmDraft) checkAttachedHeld(ctx context.Context, slot, volid string) {
	node := d.State.Text("node")
	if !d.lacksVolume(ctx, volid) {
		return
	}
	const open = " If the VM is running, it may still have the deleted volume open: copy the data that it wrote since before you stop it."
	v, err := volumes.LookUpVolume(ctx, d.Client, volid)
	if err != nil || v.Holder.Node == node || volumes.CheckVolumeExists(ctx, d.Client, v) != nil {
		d.Diags.AddAttributeError(heldAt(slot), fmt.Sprintf("The volume in %s no longer exists", slot),
			fmt.Sprintf("%s has %s in %s, but the storage does not have it. Restore the volume, or remove %[3]s from the VM's disks attribute.", kind.Describe(d.State), volid, slot)+open)
		return
	}
	d.Diags.AddAttributeError(heldAt(slot), fmt.Sprintf("The volume in %s is on another node than its VM", slot),
		fmt.Sprintf("%s is on node %s, but %s is on a local storage of node %s, with its holder VM %d. In Proxmox VE, migrate the holder VM to %[2]s "+
			"(remove its USB device first, if it has one), and then stop and start the VM.", kind.Describe(d.State), node, volid, v.Holder.Node, v.Holder.VMID)+open)
}

// warnMovedWhileAttached warns if the VM switches to a copy of the volume that it has, which was
// made by moving the holder's disk.
func (d *vmDraft) warnMovedWhileAttached(slot string, v volumes.HeldVolume) {
	if had := codec.VolumeIn(d.Device(slot)); codec.VolumeOwner(had) == v.Holder.VMID && !v.HolderHas(had) {
		d.Diags.AddAttributeWarning(heldAt(slot), "A volume was moved while it was attached",
			fmt.Sprintf("%s still has %s in %s, and gets the copy %s. The copy lacks what the VM wrote after the move: save that data before you apply.",
				kind.Describe(d.State), had, slot, v.ID()))
	}
}

// heldSlots returns the sorted slots that a state has a proxmox_volume in, or had before it was moved.
// With report_inherited_values every disk reports its volume, so unless the volume is another
// guest's, it must have been configured or, if imported is set, come from an import.
func heldSlots(state settings.Document, imported bool) []string {
	applied, _ := settings.AppliedIn(state)
	volumes := heldVolumes(state)
	if !imported || applied.Has(settings.At("name")) {
		maps.DeleteFunc(volumes, func(slot, volid string) bool {
			return !applied.Has(heldAt(slot)) && !codec.IsForeign(volid, state.Integer("vmid"))
		})
	}
	return slices.Sorted(maps.Keys(volumes))
}

// dropReportedVolumes removes the VM's own volumes from the configuration. ignore_changes copies
// them there from a state with report_inherited_values.
func (d *vmDraft) dropReportedVolumes() {
	reported, held := heldVolumes(d.State), heldSlots(d.State, !d.Defaults.ReportInherited)
	for slot, volid := range heldVolumes(d.Config) {
		if volid != "" && volid == reported[slot] && !slices.Contains(held, slot) {
			clearHeld(d.Config, slot)
		}
	}
}

// clearHeld sets the volume attribute of a document's disk to null.
func clearHeld(d settings.Document, slot string) {
	disks := settings.Entries(d.Values[vmsettings.DisksGroup.Name])
	fields := settings.Fields(disks[slot])
	fields[vmsettings.HeldName] = types.StringNull()
	disks[slot] = vmsettings.DisksGroup.Object(fields)
	d.Values[vmsettings.DisksGroup.Name] = vmsettings.DisksGroup.Mapping(disks)
}

// checkMovedHeld returns an error if one of the slots that [heldSlots] returned now contains a disk
// of the VM itself. PVE's Move Storage does that, and may delete the volume. device returns the
// value of a slot.
func checkMovedHeld(state settings.Document, held []string, device func(slot string) string) error {
	var moved []error
	for _, slot := range held {
		if volid := codec.VolumeIn(device(slot)); state.Provisioned() && volid != "" && !codec.IsForeign(volid, state.Integer("vmid")) {
			moved = append(moved, movedError(slot, device(slot)))
		}
	}
	return errors.Join(moved...)
}

func movedError(slot, device string) error {
	return fmt.Errorf("the data of the proxmox_volume in %s was moved to %s, or restored there from a backup. That disk belongs to the VM and would be destroyed with it.\n\n%s",
		slot, codec.VolumeIn(device), keepingAdvice(slot, device))
}

// keepingAdvice explains how to keep the disk that has taken the place of a proxmox_volume. Without a size,
// the disk could not be created for the VM's replacement.
func keepingAdvice(slot, device string) string {
	size := "size_gib"
	if disk, err := codec.ParseDisk(device); err == nil && disk.Size != nil {
		size += fmt.Sprint(" = ", settings.InGiB(*disk.Size))
	}
	return fmt.Sprintf("To keep %s as a disk of the VM, remove the volume attribute from %s, set its %s, and apply that first, in a run that does not replace the VM.\n\n"+
		"To keep it as a proxmox_volume, reassign the disk to a new, stopped VM in Proxmox VE, inside vmid_range. Import it as adopt:<new volume id> into a "+
		"second proxmox_volume with another address and name, and set the volume attribute of %[2]s to that one.", codec.VolumeIn(device), slot, size)
}

// rejectReplacedHeld rejects a slot that is configured with a proxmox_volume, and contains own, a disk of the VM.
func (d *vmDraft) rejectReplacedHeld(ctx context.Context, slot, own string) {
	volid := heldVolumes(d.Config)[slot]
	if !codec.IsForeign(volid, d.State.VMID()) || d.lacksVolume(ctx, volid) {
		explain.AddAttributeError(d.Diags, heldAt(slot), "keep the proxmox_volume in "+slot, movedError(slot, d.Device(slot)))
		return
	}
	d.Diags.AddAttributeError(heldAt(slot), fmt.Sprintf("The VM has a copy in place of the proxmox_volume in %s", slot),
		fmt.Sprintf("%s has its own disk %s in %s, as after a restore from a backup or a move that kept its source. The volume %s still exists, with the data that it had until then.\n\n"+
			"To go back to %[4]s, detach %[3]s in Proxmox VE, and apply. The copy stays as an unused disk until you remove it.\n\n", kind.Describe(d.State), own, slot, volid)+keepingAdvice(slot, d.Device(slot)))
}

// planMovedHeld makes a moved proxmox_volume an ordinary disk once its volume attribute is removed.
func (d *vmDraft) planMovedHeld() {
	disks, configured := settings.Entries(d.Plan.Values[vmsettings.DisksGroup.Name]), heldVolumes(d.Config)
	for _, slot := range heldSlots(d.State, !d.Defaults.ReportInherited) {
		if _, held := configured[slot]; held || !settings.IsKnown(disks[slot]) || codec.IsForeign(codec.VolumeIn(d.Device(slot)), d.State.Integer("vmid")) {
			continue
		}
		clearHeld(d.Plan, slot)
	}
}

// rejectMovedHeld rejects the plan to destroy a VM whose proxmox_volume has become its own disk.
func rejectMovedHeld(state settings.Document, defaults tfbase.Defaults, diags *diag.Diagnostics) {
	devices, held := settings.Entries(state.Values["devices"]), heldSlots(state, !defaults.ReportInherited)
	explain.AddError(diags, "destroy "+kind.Describe(state), checkMovedHeld(state, held, func(slot string) string { return settings.TextOf(devices[slot]) }))
}

// recordAttaches records the volumes of a planned new VM, see [privateAttaches].
func (d *vmDraft) recordAttaches(ctx context.Context, resp *resource.ModifyPlanResponse) {
	volumes := slices.DeleteFunc(slices.Sorted(maps.Values(heldVolumes(d.Config))), func(volid string) bool { return volid == "" })
	if d.Creates() && len(volumes) > 0 {
		tfbase.SetPrivate(ctx, resp.Private, privateAttaches, volumes, d.Diags)
	}
}

// checkHeldSurvive reports whether the VM can be destroyed without losing the data of a
// proxmox_volume, and whether its replacement, if any, can attach its volumes.
func checkHeldSurvive(ctx context.Context, d *guestapply.Deletion, private guests.PrivateState) bool {
	attaches, _ := tfbase.GetPrivate[[]string](ctx, private, privateAttaches, d.Diags)
	tfbase.DropPrivate(ctx, private, privateAttaches, d.Diags) // After an error, the CLI saves the private state.
	held := heldSlots(d.State, false)                          // The plan has checked what the state shows as moved.
	if len(held)+len(attaches) == 0 {
		return true
	}
	s, err := d.Client.Gate.Observe(ctx, proxmox.Guest{Kind: kind.Kind, VMID: d.State.Integer("vmid"), Node: d.State.Text("node"), UID: d.State.Text("uid")})
	if err == nil && !s.Ownership().Owned() {
		return true // The destroy reports it.
	}
	if err == nil {
		err = checkMovedHeld(d.State, held, s.Config().Get)
	}
	for _, volid := range attaches {
		if err == nil {
			err = checkAttachable(ctx, d, volid, s.Config().SlotOf(volid) != "")
		}
	}
	explain.AddError(d.Diags, "destroy "+kind.Describe(d.State), err)
	return err == nil
}

// checkAttachable returns an error if the VM that replaces this one could not attach a volume. A
// volume that this VM does not have may still be adopted, or released by another VM, in this apply.
func checkAttachable(ctx context.Context, d *guestapply.Deletion, volid string, has bool) error {
	v, err := volumes.LookUpVolume(ctx, d.Client, volid)
	switch {
	case errors.Is(err, volumes.ErrNotHeld):
		return nil
	case err == nil && has:
		err = volumes.CheckVolumeFree(ctx, d.Client, v, d.State.Integer("vmid"))
	case err == nil:
		err = volumes.CheckVolumeExists(ctx, d.Client, v)
	}
	if err != nil {
		return fmt.Errorf("the VM is kept, because its replacement could not attach %s: %w", volid, err)
	}
	return nil
}
