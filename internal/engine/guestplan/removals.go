package guestplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// Removal is a device that an earlier apply has written, and that is no longer in the Terraform configuration.
type Removal struct {
	Slot string
	// Destroys is set if the device has on_removal = "destroy" in the state.
	Destroys bool
	// undecided is set if it is unknown whether the device is still configured.
	undecided bool
}

// Removals returns the devices that the plan removes, or may remove.
func (c *Change) Removals() (all []Removal) {
	add := func(slot string, configured, prior attr.Value) {
		exists := c.Device(slot) != "" || c.Kind.OnlyTemplates // A template's state has no devices attribute.
		mayLoseEntry := !settings.IsNull(prior) && !settings.IsKnown(configured)
		if exists && mayLoseEntry && !c.Stays(slot) {
			hasName := !codec.RequestsVolume(c.Device(slot)) // A plan cannot name the volume that a pending mount point will get.
			all = append(all, Removal{Slot: slot, Destroys: guestschema.DestroysOnRemoval(prior) && hasName, undecided: settings.IsUnknown(configured)})
		}
	}
	for _, g := range c.Kind.Table.Groups {
		at, configured, prior := settings.At(g.Name), c.Config.Values[g.Name], c.State.Values[g.Name]
		if g.Device != "" && !g.NeverRemoved && c.Applied.Has(at) {
			add(g.Device, configured, prior)
		}
		if g.Slots == nil {
			continue
		}
		for _, slot := range c.Applied.Slots(at) {
			entry := settings.Entries(configured)[slot]
			if configured != nil && configured.IsUnknown() {
				entry = configured
			}
			add(slot, entry, settings.Entries(prior)[slot])
		}
	}
	return all
}

// Recreates reports whether the update destroys a finished container, and creates it again under its VMID.
func (c *Change) Recreates() bool {
	return c.Decided.Rebuild.IsNew() && c.Kind.Kind == guestconfig.KindContainer
}

// UpdatesInPlace reports whether the plan keeps an existing guest.
func (c *Change) UpdatesInPlace() bool { return !c.Creates() && !c.IsGone() && len(c.Replaces) == 0 }

// PlanDeletion plans the deletion of the volume in a slot, if the guest owns the volume. The argument when is a phrase
// for the warning that states the condition for the deletion, or "".
func (d *Draft) PlanDeletion(slot, when string) {
	if volid := d.OwnVolume(slot); volid != "" && !d.Decided.Deletes.Has(volid) {
		deletion := proxmox.DeletionOf(slot, d.Device(slot))
		deletion.When = when
		d.Decided.Deletes = append(d.Decided.Deletes, deletion)
	}
}

// PlanUnusedDeletion plans the deletion of volumes that are not attached to the guest. The argument when is as in
// [Draft.PlanDeletion].
func (d *Draft) PlanUnusedDeletion(when string, volids ...string) {
	for _, volid := range volids {
		if !d.Decided.Deletes.Has(volid) {
			d.Decided.Deletes = append(d.Decided.Deletes, proxmox.Deletion{Volume: volid, When: when})
		}
	}
	for slot, device := range guests.DevicesIn(d.State) {
		if guests.IsDetached(slot) && slices.Contains(volids, codec.VolumeIn(device)) {
			// A migration may give this volume's name to another volume.
			d.Decided.Touches = append(d.Decided.Touches, slot)
		}
	}
}

// removedVolumes returns the removed devices whose volumes the guest owns. It returns nil if a reinstall decides what
// happens to the volumes.
func (c *Change) removedVolumes() []Removal {
	wasDestroyedByReinstall := c.Unfinished() && c.IsLost()
	if c.Recreates() || c.HasOldContainer || wasDestroyedByReinstall {
		return nil
	}
	return slices.DeleteFunc(c.Removals(), func(r Removal) bool { return c.OwnVolume(r.Slot) == "" || c.IsVolumeInOtherSlot(r.Slot) })
}

// DeletesMountPoint returns whether a running container is stopped and started to delete a removed mount point that has
// on_removal = "destroy". A reboot would only detach the volume, so the container has to be stopped during the update.
func (c *Change) DeletesMountPoint() (deletes predict.Fact) {
	_, isBlocked := c.blockingSnapshot()
	if isBlocked == predict.Yes {
		return predict.No
	}
	for _, r := range c.removedVolumes() {
		destroysMountPoint := r.Destroys && guestconfig.IsMount(r.Slot)
		if destroysMountPoint && c.Outgoing()[r.Slot] == "" && c.mayReboot() {
			deletes = max(deletes, predict.Yes.Unless(r.undecided || c.HasUnknown("reboot") || isBlocked == predict.Maybe))
		}
	}
	return deletes
}

// blockingSnapshot returns a snapshot that keeps PVE from deleting the volume of a removed mount point, and whether
// there is one. In that case a reboot only detaches all removed mount points.
func (c *Change) blockingSnapshot() (name string, blocks predict.Fact) {
	for _, r := range c.removedVolumes() {
		if snapshot := c.snapshotted[c.OwnVolume(r.Slot)]; r.Destroys && snapshot != "" {
			name = snapshot
			blocks = max(blocks, predict.Yes.Unless(r.undecided))
		}
	}
	return name, blocks
}

// planRemovals decides which volumes of removed devices are deleted.
func (d *Draft) planRemovals() {
	// PVE removes a mount point of a running container only at its next start.
	unmountsLater := d.Kind.Kind == guestconfig.KindContainer && d.KeepsRunning() && !d.Decided.StopsToMove
	for _, r := range d.removedVolumes() {
		switch {
		case r.undecided && r.Destroys:
			d.PlanDeletion(r.Slot, "if the configuration, which is unknown until apply, no longer has it")
		case r.undecided:
		case unmountsLater && d.Outgoing()[r.Slot] != "" && !codec.RequestsVolume(d.Device(r.Slot)):
			d.Diags.AddError(fmt.Sprintf("Cannot remove %s of %s: it has a pending volume change", r.Slot, d.Kind.Describe(d.State)),
				"Proxmox VE would drop its only reference to "+d.OwnVolume(r.Slot)+". Reboot the container first.")
		case r.Destroys && !unmountsLater:
			d.PlanDeletion(r.Slot, "")
			d.Decided.DeletedSlots = append(d.Decided.DeletedSlots, r.Slot)
		case r.Destroys && d.MayStopToMove:
			d.PlanDeletion(r.Slot, "if a value that is unknown until apply has the container stopped")
		}
	}
}

// describeKeptVolumes returns the text of a warning about removed devices whose volumes stay as unused disks, and then
// block the guest's destroy. It returns "" if there are none.
func (c *Change) describeKeptVolumes() string {
	var detached []string
	snapshot, isBlocked := c.blockingSnapshot()
	remedy := `To delete a disk or mount point when it is removed, apply on_removal = "destroy" for it first.`
	for _, r := range c.removedVolumes() {
		volid := c.OwnVolume(r.Slot)
		switch {
		case r.undecided, r.Destroys && c.Decided.Deletes.Has(volid), codec.RequestsVolume(volid) && c.staysAttached(c.Outgoing()[r.Slot]):
			continue
		case r.Destroys && isBlocked == predict.Yes && c.mayReboot():
			remedy = fmt.Sprintf(`For on_removal = "destroy" to take effect, first delete the snapshot %q and any other that has the volume, in an apply of their own.`, snapshot)
		case r.Destroys:
			remedy = `A running container cannot give up a mount point, so on_removal = "destroy" deletes it only with power = "stopped" or reboot = "auto" in the same apply.`
		case codec.RequestsVolume(volid):
			// A pending mount point has no volume yet, so the warning names the volume that it replaces.
			volid = cmp.Or(c.Outgoing()[r.Slot], volid)
		}
		detached = append(detached, r.Slot+" ("+volid+")")
	}
	if len(detached) == 0 || guests.DestroysUnknownDisks(c.Plan) {
		return ""
	}
	return fmt.Sprintf("%s keeps %s as an unused disk, such as unused0. To attach it again, put the entry back. The guest cannot be destroyed or replaced until you delete or reassign that disk in Proxmox VE, or set "+
		`on_destroy = { unknown_disks = "destroy" }. %s`, consequences.Capitalized(c.Kind.Describe(c.State)), strings.Join(detached, ", "), remedy)
}

// hasOnlyPlannedState reports whether no refresh has read the guest since its creation was interrupted, usually because
// the creation task is still running. The state then has only what the creation has planned and sent, and no devices.
func (c *Change) hasOnlyPlannedState() bool {
	isInterruptedCreation := c.Unfinished() && c.IsAsCopied() && len(c.Applied) > 0
	return isInterruptedCreation && c.State.Devices() == nil && !c.Kind.OnlyTemplates
}

// announceUnreadVolumes warns of removed devices whose new volumes the plan cannot name, and therefore cannot delete.
func (d *Draft) announceUnreadVolumes() {
	var slots []string
	for _, device := range d.Kind.Table.Omissions(d.Applied, d.Config, d.State).Devices {
		has := func(name string) bool { return settings.IsKnown(settings.Field(device.Prior, name)) }
		isRemovedVolume := device.Group.Volume != nil && !d.Stays(device.Key)
		if !isRemovedVolume {
			continue
		}
		if device.Group.Slots == nil || has("size_gib") || has("import_from") {
			slots = append(slots, device.Key)
		}
	}
	if len(slots) > 0 && !guests.DestroysUnknownDisks(d.Plan) {
		d.Diags.AddWarning("A removed disk keeps its data, and blocks the guest's destroy",
			fmt.Sprintf(`%s keeps %s as an unused disk, which you can delete in Proxmox VE. For on_removal = "destroy" to take effect, `+
				"wait until the task that creates the disk has ended, and plan again with a refresh.", consequences.Capitalized(d.Kind.Describe(d.State)), strings.Join(slots, ", ")))
	}
}

// IsVolumeInOtherSlot reports whether the volume in a slot is also in another slot, which can happen after a restore.
// Removing the slot then only detaches the volume.
func (c *Change) IsVolumeInOtherSlot(slot string) bool {
	for other, device := range guests.DevicesIn(c.State) {
		isOtherDrive := other != slot && guestconfig.IsDrive(other) && !guests.IsDetached(other)
		if isOtherDrive && codec.VolumeIn(device) == c.OwnVolume(slot) {
			return true
		}
	}
	return false
}

// staysAttached reports whether a volume is in a slot that the plan does not remove, or enters such a slot at the
// guest's next start.
func (c *Change) staysAttached(volid string) bool {
	for slot, device := range guests.DevicesIn(c.State) {
		if guestconfig.IsDrive(slot) && !guests.IsDetached(slot) && codec.VolumeIn(device) == volid {
			return !slices.ContainsFunc(c.Removals(), func(r Removal) bool { return r.Slot == slot })
		}
	}
	return false
}

// TouchedSlots returns the slots whose devices the update adds, changes or removes. An update that finishes
// provisioning a guest writes all of its devices, and a reinstall writes all of its volumes.
func (c *Change) TouchedSlots() []string {
	slots := slices.Concat(c.Decided.Touches, c.Decided.DeletedSlots)
	for _, deletion := range c.Decided.Deletes {
		if deletion.Slot != "" {
			slots = append(slots, deletion.Slot)
		}
	}
	for _, g := range c.Kind.Table.Groups {
		planned, prior := c.Plan.Values[g.Name], c.State.Values[g.Name]
		switch {
		case !g.InDevices:
		case g.Slots != nil:
			slots = append(slots, c.Decided.Removed.Slots(settings.At(g.Name))...)
			getsNewVolumes := c.Decided.Rebuild.Exchanges() && g.Volume != nil
			writesAll := c.Unfinished() || getsNewVolumes
			after, before := settings.Entries(planned), settings.Entries(prior)
			maps.DeleteFunc(after, func(slot string, device attr.Value) bool { return !writesAll && values.Equal(device, before[slot]) })
			slots = slices.AppendSeq(slots, maps.Keys(after))
		case g.Device != "" && (c.Differs(g.Name) || c.Decided.Removed.Has(settings.At(g.Name))):
			slots = append(slots, g.Device)
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// Removed returns the slots of a map attribute that were applied, are no longer configured, and lose their devices.
func (c *Change) Removed(name string) []string {
	configured := c.Config.Values[name]
	if configured != nil && configured.IsUnknown() {
		return nil
	}
	kept := settings.Entries(configured)
	return slices.DeleteFunc(c.Applied.Slots(settings.At(name)), func(slot string) bool {
		return kept[slot] != nil || c.Stays(slot)
	})
}
