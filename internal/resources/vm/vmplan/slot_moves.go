package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

func movedFromAt(slot string) path.Path {
	return settings.At("disks").AtMapKey(slot).AtName(guests.MovedFromName)
}

// checkMovedFrom rejects a moved_from that cannot mean what it says. A move that is due is in the state already.
func checkMovedFrom(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	drives, takenBy := c.Kind.DrivesIn(c.State), map[string]string{}
	hasItsDisks := !c.Creates() && c.WasConfigured && drives != nil
	for slot, disk := range c.Elements("disks") {
		from := guests.MovedFrom(c.Config, slot)
		reject := func(cause, remedy string) {
			f.AddAttributeError(movedFromAt(slot), fmt.Sprintf("Cannot move a disk to %s: %s", slot, cause), remedy)
			f.Halt()
		}
		getsNewDisk := drives[slot] == "" && c.Decided.TakenBack[slot] == "" && !c.ReplacesDisk(slot)
		switch {
		case settings.IsUnknown(disk[guests.MovedFromName]) && hasItsDisks && getsNewDisk:
			reject("moved_from is unknown until apply", "The plan has to know which disk moves. Write its slot as a literal, or take it from a variable.")
		case from == "":
		case c.Config.Disks()[from] != nil:
			reject(from+" has an entry too", fmt.Sprintf("Delete the entry of %s. To give that slot a new disk, remove moved_from from %s once the move is applied.", from, slot))
		case takenBy[from] != "":
			reject(from+" also moves to "+takenBy[from], "Remove moved_from from one of the two entries.")
		case !hasItsDisks:
		case guests.HasDisk(drives, from) && drives[slot] != "" && guests.MovedFrom(c.State, slot) != from:
			reject("the slot is not free", fmt.Sprintf("%s has a drive in both %s and %s. Choose a free slot, or remove moved_from to leave both where they are.", c.Kind.Describe(c.State), from, slot))
		case getsNewDisk && !c.Applied.Has(settings.At("disks").AtMapKey(slot)):
			reject("there is no disk in "+from, fmt.Sprintf("Set moved_from to the slot in which %s has the disk, or remove it to get a new disk.", c.Kind.Describe(c.State)))
		}
		takenBy[from] = slot
	}
}

// checkSlotMoves rejects the moves that the apply could not make.
func (v *vmFacts) checkSlotMoves(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for _, from := range c.Decided.SlotMoves.Sources() {
		to := c.Decided.SlotMoves[from]
		reject := func(cause, remedy string) {
			f.AddAttributeError(settings.At("disks"), fmt.Sprintf("Cannot move %s of %s to %s: %s", from, c.Kind.Describe(c.State), to, cause), remedy)
			f.Halt()
		}
		switch list := listNaming(c, from); {
		case list != "":
			reject(list+" names its former slot", fmt.Sprintf("Replace %s with %s in %s.", from, to, list))
		case c.Kind.OnlyTemplates:
		case v.reinstalls.Unfinished:
			reject("a reinstall or restore is unfinished", "Finish that first, in an apply that leaves the disk in "+from+" and keeps no old disks.")
		case c.Decided.Rebuild.Runs():
			reject("the same apply reinstalls or restores it", "Apply the move first, and the new template, image or trigger afterwards.")
		case c.Decided.Resumes, c.State.Status() == guests.PowerPaused && c.KeepsRunning():
			reject("it is paused or hibernated", `Resume the VM first. The move needs reboot = "auto" or power = "stopped".`)
		case keepsRunning(c):
			reject("it is running", `Set reboot = "auto", which stops the VM for the move and starts it again, or shut the VM down first. `+
				"Its system needs the driver of the new bus.")
		case vmsettings.IsHostDevice(guests.FileOf(c.Device(to))) && c.Client != nil && !c.Client.IsRoot():
			reject("it is a device of the node", "Proxmox VE lets only root@pam attach one. Log in as root@pam with its password.")
		}
	}
}

// listNaming returns the configured list that names a slot which the plan leaves empty, or "".
func listNaming(c *guestplan.Change, slot string) string {
	switch {
	case c.Kind.ConfiguresSlot(c.Config, slot):
	case slices.Contains(c.Config.List("boot_order"), slot):
		return "boot_order"
	case slices.Contains(vmmodel.KeptDisks(c.Config), slot):
		return "reinstall.keep"
	case slices.Contains(vmmodel.ErasedDisks(c.Config), slot):
		return "reinstall.erase"
	}
	return ""
}

// checkSlotsOfSource rejects a template or backup whose disk would not get to the slot that the VM has moved it to.
func (v *vmFacts) checkSlotsOfSource(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	source := c.Source
	for _, other := range []*guestconfig.Config{v.reinstallFrom, v.restore.backup} {
		if other != nil && !v.reinstalls.HasSwapped(c.Plan) {
			source = other
		}
	}
	if source == nil || c.HasUnknown("disks") {
		return
	}
	isUnclaimed := func(slot string) bool {
		isDeclined := c.Kind.ConfiguresSlot(c.Config, slot) || slices.Contains(c.Kind.Dropped(c.Config, source.Current), slot)
		return guests.HasDisk(source.Current, slot) && !isDeclined && c.Device(slot) == ""
	}
	for slot := range c.Elements("disks") {
		if from := guests.MovedFrom(c.Config, slot); c.Creates() && !isBackup(source) && isUnclaimed(from) && guests.HasDisk(source.Current, slot) {
			f.AddAttributeError(movedFromAt(slot), fmt.Sprintf("Cannot move a disk to %s: the slot is not free", slot),
				fmt.Sprintf("The %s has a disk in both %s and %s. Choose a free slot, or remove moved_from to leave both where they are.", origin(source), from, slot))
		}
	}
	for _, former := range v.earlierMoves.Sources() {
		slot := v.earlierMoves[former]
		entry := c.Config.Disks()[slot]
		hasOtherSource := !isBackup(source) && !settings.IsNull(settings.Field(entry, "import_from"))
		isInUse := entry != nil || (c.Device(slot) != "" && !slices.Contains(c.Removed("disks"), slot))
		isUndecided := settings.IsUnknown(entry) || settings.IsUnknown(settings.Field(entry, guests.MovedFromName))
		if isUnclaimed(former) && source.Get(slot) == "" && isInUse && !hasOtherSource && !isUndecided {
			f.RejectLoss(c, settings.At("disks").AtMapKey(slot), fmt.Sprintf("The disk in %s has moved, and %s still has it in %s", slot, origin(source), former),
				fmt.Sprintf("To put that disk into %s, add %s = %q to the entry of %[1]s. To leave it out, add %[3]s to drop_inherited.", slot, guests.MovedFromName, former))
			f.Halt()
		}
	}
}

// rejectRenamedBootDisk rejects an edit that deletes the entry of the boot disk, which stays, and adds one that seems to
// be meant for it. fresh lists the slots that get a new volume.
func rejectRenamedBootDisk(c *guestplan.Change, f *guestplan.Findings, fresh []string) {
	if len(fresh) == 0 || !c.UpdatesInPlace() || c.Decided.Rebuild.Restores() || c.Decided.Rebuild.Returns() {
		return
	}
	for _, from := range c.Applied.Slots(settings.At("disks")) {
		if !c.Stays(from) || slices.Contains(c.Borrowed, from) {
			continue
		}
		disks, order := disksAfter(c, nil), settings.ItemsOf(c.Predicted("boot_order"))
		order = slices.DeleteFunc(order, func(slot string) bool { return !slices.Contains(disks, slot) })
		for _, to := range fresh {
			if bootsFirst := slices.Index(order, to) == 0; bootsFirst || isFirstOfBus(to) || c.SeemsRenamed(from, to) {
				remedy := guestplan.MoveRemedy(from, to)
				if c.ReplacesDisk(from) {
					remedy = fmt.Sprintf("A reinstall puts the new system into %s, whatever slot its source has, so name the entry %[1]s.", from)
				}
				f.RejectLoss(c, settings.At("disks").AtMapKey(to), fmt.Sprintf("%s would be a new volume without the data of the boot disk %s", to, from),
					fmt.Sprintf("Changing the slot does not move a volume. %s To add a new disk, keep the entry of %s.", remedy, from))
				return
			}
		}
	}
}

func isFirstOfBus(slot string) bool { return strings.TrimRight(slot, "0123456789")+"0" == slot }
