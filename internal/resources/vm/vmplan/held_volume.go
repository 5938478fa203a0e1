package vmplan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// planRelease records, for the plans of volumes, that the VM will be destroyed.
func planRelease(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, diags *diag.Diagnostics) {
	if r.Ready() && req.Plan.Raw.IsNull() {
		state := settings.Load(ctx, req.State, diags)
		r.Data.Run().RecordRemoved(state.VMID())
		rejectMovedHeld(state, r.Data.Defaults, diags)
	}
}

// checkHeldOfReplaced checks that the volumes of a replaced VM are where it expects them.
func checkHeldOfReplaced(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	rejectMovedHeld(c.State, c.Defaults, &f.Diagnostics)
}

// checkHeldInRun checks that the VM's volumes are where it expects them, and checks them for conflicts
// with the other plans of the run. It also runs for a plan without changes.
func checkHeldInRun(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || !settings.IsKnown(c.Plan.Values["name"]) {
		return
	}
	for slot := range c.State.Devices() {
		if volid := codec.VolumeIn(c.Device(slot)); codec.IsForeign(volid, c.State.VMID()) && c.Data.Volumes().Keep(volid) {
			detail := "%s has the volume in %s, and Terraform would delete the volume before it updates the VM. Detach the volume " +
				"in a separate apply first, by removing it from the VM's disks attribute, or destroy the VM too."
			if guests.IsDetached(slot) { // Proxmox VE lists the volumes of a deleted snapshot there.
				detail = "%s still lists the volume as an unused disk. Remove %s from the VM in Proxmox VE, which does not delete the volume, or destroy the VM too."
			}
			f.AddError(fmt.Sprintf("Cannot delete volume %s: it is in use", volid), fmt.Sprintf(detail, vmmodel.Kind.Describe(c.State), slot))
		}
	}
	for slot, volid := range vmmodel.HeldVolumes(c.Config) {
		claim := run.VolumeClaim{By: diskName(c, slot), Held: volid == codec.VolumeIn(c.Device(slot))}
		if claim.Held && volid != "" {
			checkAttachedHeld(ctx, c, f, slot, volid)
			if c.Data.Volumes().Pin(volid) {
				f.AddAttributeError(vmmodel.HeldAt(slot), fmt.Sprintf("Cannot keep the old id of the volume that moves in %s", slot), run.PinnedVolumeAdvice(volid))
			}
		}
		if other := c.Data.Volumes().Claim(volid, claim); volid != "" && other != "" {
			f.AddAttributeError(vmmodel.HeldAt(slot), "Cannot attach a volume twice", fmt.Sprintf("%s is configured for %s and for %s. Attaching a volume twice corrupts its data. Use a separate volume for each disk.", volid, other, claim.By))
		}
	}
}

// diskName names a disk in the same way in both plans of a replacement.
func diskName(c *guestplan.Change, slot string) string {
	return fmt.Sprintf("%s of VM %q", slot, c.Plan.Name())
}

// checkHeld checks the disks that are configured with a proxmox_volume.
func checkHeld(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, disk := range c.Elements(vmsettings.DisksGroup.Name) {
		if !vmmodel.IsHeld(disk) || !checkHeldSlot(ctx, c, f, slot, disk) {
			continue
		}
		volid := settings.TextOf(disk[vmsettings.HeldName])
		warnOfForgottenVolume(ctx, c, f, slot, volid)
		switch {
		case volid == "":
			checkFutureVolume(c, f, slot)
		case volid == codec.VolumeIn(c.Device(slot)):
			if c.Differs("node", "allowed_nodes", "ha", "replication") && !lacksVolume(ctx, c, volid) {
				checkVolumeReachable(ctx, c, f, slot, volid, c.State.Node())
			}
		default:
			checkNewHeld(ctx, c, f, slot, volid)
		}
	}
}

// warnOfForgottenVolume names a volume that leaves a slot for another one, unless the state is known to
// have it. The CLI may not have loaded its resource yet, so this cannot be an error.
func warnOfForgottenVolume(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot, volid string) {
	had := codec.VolumeIn(c.Device(slot))
	if had == volid || !codec.IsForeign(had, c.State.VMID()) || handover.PlanOf(ctx).InState(claim.Volume(had)) {
		return
	}
	if codec.VolumeOwner(had) == codec.VolumeOwner(volid) && lacksVolume(ctx, c, had) {
		return // It has moved.
	}
	f.AddAttributeWarning(vmmodel.HeldAt(slot), "A volume that may be in no state is swapped out",
		fmt.Sprintf("%s has the volume %s in %s, and the apply puts another volume in its place. The old volume keeps its data, but is no longer "+
			"in the VM's backups. If its proxmox_volume was lost from the state, do not apply, and import it:\n  terraform import <address> '%[2]s'",
			vmmodel.Kind.Describe(c.State), had, slot))
}

// checkHeldSlot rejects settings that belong to the volume, and a slot that contains one of the
// VM's own disks. It reports whether the checks passed.
func checkHeldSlot(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot string, disk map[string]attr.Value) bool {
	had, ok := codec.VolumeIn(c.Device(slot)), true
	imported := settings.Fields(settings.Entries(c.State.Values[vmsettings.DisksGroup.Name])[slot])
	for _, name := range []string{"size_gib", "storage", "format", "import_from", "attach", "host_device"} {
		// A generated configuration repeats the volume's attributes.
		isRepeated := had == settings.TextOf(disk[vmsettings.HeldName]) && settings.IsSame(disk[name], imported[name])
		if !settings.IsNull(disk[name]) && !isRepeated {
			f.AddAttributeError(vmmodel.HeldAt(slot).ParentPath().AtName(name), fmt.Sprintf("Cannot set %s of %s: the disk is a proxmox_volume", name, slot),
				"Remove this attribute from the disk. Size, storage and format are set on the proxmox_volume.")
			ok = false
		}
	}
	own := c.Device(slot) != "" && !codec.IsForeign(had, c.State.VMID()) && !c.Unfinished()
	switch inherited := c.Inherited != nil && c.Inherited.Get(slot) != ""; {
	case inherited && guests.IsRestored(c.Plan): // The volume takes the place of the backup's copy.
	case own && had != "" && slices.Contains(vmmodel.HeldSlots(c.State, !c.Defaults.ReportInherited), slot):
		rejectReplacedHeld(ctx, c, f, slot, had)
		return false
	case inherited, own:
		f.AddAttributeError(vmmodel.HeldAt(slot), fmt.Sprintf("Cannot attach a volume as %s: the slot contains one of the VM's own drives", slot), "Choose a free slot.")
		return false
	}
	return ok
}

// checkNewHeld checks a volume that the VM does not have yet.
func checkNewHeld(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot, volid string) {
	v, err := volumes.LookUpVolume(ctx, c.Client, volid)
	if err != nil {
		lacksHolder := errors.Is(err, volumes.ErrNotHeld) || proxmox.HasOwnership(err, proxmox.Gone)
		if lacksHolder && run.Managed.Has(c.Data.Facts, volid) { // This run gives it a holder first.
			return
		}
		var remedies []string
		if owner := codec.VolumeOwner(volid); errors.Is(err, volumes.ErrNotHeld) || (owner != 0 && !c.Client.VMIDRange().Contains(owner)) {
			remedies = []string{reassignRemedy(c, owner), "If it is the only disk of a stopped VM that exists just to own it, import it as a proxmox_volume with the id adopt:" + volid + " instead."}
		}
		explain.AddAttributeError(&f.Diagnostics, vmmodel.HeldAt(slot), "attach "+volid, err, remedies...)
		return
	}
	if !clustercheck.UseOfVolume(ctx, c.Client, volid).Check(ctx, c.Client, &f.Diagnostics) {
		return
	}
	checkVolumeReachable(ctx, c, f, slot, volid, v.Holder.Node)
	rejectOlderCopy(ctx, c, f, slot, v)
	clustercheck.WarnUnseenUsers(ctx, c.Client, volid, "attaching it again corrupts its data", &f.Diagnostics)
	err = volumes.CheckVolumeFree(ctx, c.Client, v, c.State.VMID())
	inUse, isInUse := errors.AsType[*volumes.VolumeInUseError](err)
	if !isInUse {
		explain.AddAttributeError(&f.Diagnostics, vmmodel.HeldAt(slot), "attach "+volid, err)
		return
	}
	// A managed VM may be destroyed, or detach the volume, before this one attaches it.
	first := inUse.Users[0]
	isReplaced := c.Creates() && first.Name == c.Plan.Name()
	hasOneManagedUser := len(inUse.Users) == 1 && first.Guest.UID != ""
	mayDetachOrBeReplaced := first.Slot != "" || isReplaced
	mayBeReleased := hasOneManagedUser && (mayDetachOrBeReplaced || c.Data.Run().Guest(first.Guest.VMID).IsRemoved)
	if !mayBeReleased {
		f.AddAttributeError(vmmodel.HeldAt(slot), "Cannot attach a volume that is in use", inUse.Error()+". "+vmmodel.FreeingAdvice(inUse)+".")
		return
	}
	if c.OldVMID() != 0 && first.Guest.VMID != c.OldVMID() {
		f.AddAttributeWarning(vmmodel.HeldAt(slot), "A volume of a replacement is still in use",
			fmt.Sprintf("The apply may destroy %s and then fail to create the new one, because VM %d has %s. Detach the volume in an earlier apply.",
				c.DescribeOldGuest(ctx), first.Guest.VMID, volid))
	}
}

// checkVolumeReachable rejects a volume on a node's local storage unless the VM stays on that node.
func checkVolumeReachable(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot, volid, node string) {
	storage, _, _ := codec.SplitVolID(volid)
	shared, err := c.Client.View.IsShared(ctx, node, storage)
	if !f.CouldNotCheck("whether the volume is on a shared storage", err) && !shared {
		rejectLocal(c, f, slot, node)
	}
}

// rejectLocal rejects settings that conflict with a volume on a node's local storage.
func rejectLocal(c *guestplan.Change, f *guestplan.Findings, slot, node string) {
	if conflict := localConflict(c, node); conflict != "" {
		f.AddAttributeError(vmmodel.HeldAt(slot), fmt.Sprintf("Cannot use a volume on a local storage with %s", conflict),
			fmt.Sprintf("Only node %s has the volume of %s, and Proxmox VE neither migrates nor replicates it with the VM. Keep the VM on %[1]s, without the ha and replication attributes, or put the volume on a shared storage.", node, slot))
	}
}

func localConflict(c *guestplan.Change, node string) string {
	switch {
	case settings.IsKnown(c.Config.Values["ha"]):
		return "ha"
	case len(settings.Entries(c.Config.Values["replication"])) > 0:
		return "replication"
	case c.Node != "" && c.Node != node:
		return "node " + c.Node
	}
	return ""
}

// checkFutureVolume checks a volume that this run creates or moves. Its ID is unknown, so it fails only if
// none of the new volumes would fit. The check is repeated with the ID before the VM is changed.
func checkFutureVolume(c *guestplan.Change, f *guestplan.Findings, slot string) {
	volumes, disks := c.Data.Volumes().Await(diskName(c, slot))
	fits := func(v run.NewVolume) bool { return v.Node == "" || localConflict(c, v.Node) == "" }
	to, moves := c.Data.Volumes().Destination(codec.VolumeIn(c.Device(slot)))
	switch {
	case len(volumes) == 0:
	case len(disks) > len(volumes):
		f.AddAttributeError(vmmodel.HeldAt(slot), "Cannot attach a volume twice",
			fmt.Sprintf("This plan creates or moves fewer proxmox_volume resources than there are disks that refer to a new one: %s. Attaching a volume twice corrupts "+
				"its data. Use a separate volume for each disk.", strings.Join(disks, ", ")))
	case moves && !fits(to):
		rejectLocal(c, f, slot, to.Node)
	case !slices.ContainsFunc(volumes, fits):
		rejectLocal(c, f, slot, volumes[0].Node)
	}
}
