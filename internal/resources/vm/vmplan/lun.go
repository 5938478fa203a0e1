package vmplan

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// isLUN reports whether a disk is configured with an iSCSI LUN.
func isLUN(disk map[string]attr.Value) bool { return !settings.IsNull(disk[vmsettings.LUNName]) }

func lunAt(slot string) path.Path {
	return settings.At(vmsettings.DisksGroup.Name).AtMapKey(slot).AtName(vmsettings.LUNName)
}

// checkLUNSlots rejects the attributes of a volume on a LUN, and a LUN in the slot of another disk.
func checkLUNSlots(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, disk := range c.Elements(vmsettings.DisksGroup.Name) {
		if !isLUN(disk) {
			continue
		}
		actual, _ := diskInState(c, slot)
		prior := settings.Fields(c.State.Disks()[slot])
		for _, name := range []string{"size_gib", "storage", "format", "import_from", "attach", "host_device", vmsettings.HeldName} {
			// A generated configuration repeats what an import has read.
			isRepeated := actual.Volume == vmmodel.LUNIn(c.Config, slot) && settings.IsSame(disk[name], prior[name])
			if !settings.IsNull(disk[name]) && !isRepeated {
				f.AddAttributeError(lunAt(slot).ParentPath().AtName(name), fmt.Sprintf("Cannot set %s of %s: the disk is an iSCSI LUN", name, slot),
					"The provider never resizes, moves or overwrites a LUN. Remove this attribute from the disk.")
			}
		}
		if hasOtherDisk(c, slot) && !c.Applied.Has(lunAt(slot)) {
			rejectTakenSlot(f, slot, actual.Volume)
		}
	}
}

// hasOtherDisk reports whether the slot of a configured LUN contains a disk that is no LUN.
func hasOtherDisk(c *guestplan.Change, slot string) bool {
	actual, exists := diskInState(c, slot)
	isBeingRestored := c.Unfinished() && guests.IsRestored(c.Plan)
	return exists && !codec.IsLUN(actual.Volume) && !isBeingRestored
}

// checkMovedLUNs rejects the update or replacement of a VM that has got another disk in place of its LUN.
func checkMovedLUNs(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for slot, disk := range c.Elements(vmsettings.DisksGroup.Name) {
		if isLUN(disk) && hasOtherDisk(c, slot) && c.Applied.Has(lunAt(slot)) {
			f.AddAttributeError(lunAt(slot), "The VM has another disk in place of the LUN in "+slot,
				fmt.Sprintf("The slot contains %s, as after a move or a restore in Proxmox VE, so the LUN may have other data. "+
					"To keep that disk, remove the lun attribute. To go back to the LUN, detach %s in Proxmox VE, and apply.", codec.VolumeIn(c.Device(slot)), slot))
		}
	}
}

func rejectTakenSlot(f *guestplan.Findings, slot, volume string) {
	f.AddAttributeError(lunAt(slot), "Cannot attach a LUN: "+slot+" already has another disk", "The slot contains "+volume+". Choose a free slot.")
}

// checkLUNs checks the LUNs that the plan attaches, and the privilege for each that it writes.
func checkLUNs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	changed := map[string]bool{}
	c.EachChange(func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		if steps := at.Steps(); s.Source == settings.Configured && steps[0].Equal(path.PathStepAttributeName(vmsettings.DisksGroup.Name)) {
			changed[string(steps[1].(path.PathStepElementKeyString))] = true
		}
	})
	for slot, disk := range c.Elements(vmsettings.DisksGroup.Name) {
		isInherited := c.Inherited != nil && c.Inherited.Get(slot) != ""
		if isLUN(disk) && isInherited && !guests.IsRestored(c.Plan) {
			rejectTakenSlot(f, slot, "a copy of the template's "+codec.VolumeIn(c.Inherited.Get(slot)))
		}
		volid := vmmodel.LUNIn(c.Config, slot)
		isNew := volid != codec.VolumeIn(c.Device(slot))
		use := tfbase.Use{
			Capability: "vm.lun", Action: "use the LUN " + volid, Scope: privileges.Scope{vmmodel.Kind.Content: {codec.Disk{Volume: volid}.Storage()}},
			Skip: func(need privileges.Need) bool { return need.Object() != vmmodel.Kind.Content },
		}
		isWritten := volid != "" && (isNew || changed[slot] || c.Decided.SlotMoves.Reversed()[slot] != "")
		if isWritten && use.Check(ctx, c.Client, &f.Diagnostics) && isNew {
			clustercheck.CheckLUN(ctx, c.Client, c.Node, volid, lunAt(slot), &f.Diagnostics)
			checkNoStorageOn(ctx, c, f, lunAt(slot), volid)
			checkLUNUsers(ctx, c, f, slot, volid, disk["shared"])
		}
		if device := settings.TextOf(disk["host_device"]); device != "" && device != codec.VolumeIn(c.Device(slot)) {
			checkNoStorageOn(ctx, c, f, lunAt(slot).ParentPath().AtName("host_device"), device)
		}
	}
}

// checkNoStorageOn rejects a LUN that is the base of an LVM storage.
func checkNoStorageOn(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, volume string) {
	storages, err := c.Client.View.StorageConfigs(ctx)
	explain.AddAttributeError(&f.Diagnostics, at, "check whether a storage is built on "+volume, err)
	lun := c.Client.View.LUN(ctx, volume)
	if i := slices.IndexFunc(storages, func(s proxmox.StorageConfig) bool { return c.Client.View.LUN(ctx, s.Base).Is(lun) }); i >= 0 {
		f.AddAttributeError(at, "Cannot attach a LUN that a storage is built on",
			fmt.Sprintf("%s has the volume group of storage %s, whose disks the VM would overwrite. Choose another LUN, or create a disk on %[2]s.", volume, storages[i].Storage)+
				clustercheck.SameLUN(volume, storages[i].Base))
	}
}

// checkLUNUsers rejects a LUN that another disk has or gets, unless the disk is shared.
func checkLUNUsers(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slot, volid string, shared attr.Value) {
	switch {
	case settings.IsUnknown(shared), settings.IsUnknown(c.Plan.Values["name"]):
		return
	case settings.IsTrue(shared):
		clustercheck.ClaimLUN(ctx, c.Client, volid, "a disk with shared = true", lunAt(slot), &f.Diagnostics)
		return
	}
	clustercheck.ClaimLUN(ctx, c.Client, volid, fmt.Sprintf("%s of VM %q", slot, c.Plan.Name()), lunAt(slot), &f.Diagnostics)
	for _, use := range clustercheck.LUNUses(ctx, c.Client, volid, "attaching it again corrupts its data", lunAt(slot), &f.Diagnostics) {
		// The apply checks that the replaced VM is gone.
		isReplaced := c.Creates() && (use.User.Name == c.Plan.Name() || c.Data.Run().Guest(use.User.VMID).IsReplaced)
		if isThisDisk := use.User.VMID == c.State.VMID() && use.Slot == slot; !isReplaced && !isThisDisk {
			f.AddAttributeError(lunAt(slot), "Cannot attach a LUN that is in use", use.String()+". "+vmmodel.LUNInUseRemedy+"."+clustercheck.SameLUN(volid, use.Volume))
		}
	}
}
