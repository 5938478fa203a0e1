package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// PlanTakenBack decides which entries that are configured again get their former volumes back. [Draft.RejectOtherVolumes]
// checks the others.
func (d *Draft) PlanTakenBack(ctx context.Context) {
	if !d.UpdatesInPlace() || d.Recreates() {
		return
	}
	d.Decided.TakenBack = map[string]string{}
	for _, slot := range slices.Sorted(slices.Values(d.Kind.ConfiguredVolumes(d.Config))) {
		entry := d.Kind.DeviceIn(d.Config, slot)
		if !settings.IsKnown(entry) || d.ReplacesDisk(slot) {
			continue
		}
		leaving, isLeaving := d.leavingVolume(slot)
		former, isUnused := d.unusedVolume(slot)
		switch {
		case isLeaving && !d.renamesLeavingVolumes() && d.describesVolume(slot, entry, leaving):
			// With the value that is still in effect, PVE forgets the removal.
			d.Decided.TakenBack[slot] = leaving.Device
		case !isLeaving && isUnused && namedVolume(entry) == nil && d.describesVolume(slot, entry, former):
			d.Decided.TakenBack[slot] = d.withoutOptions(slot, former.Device)
			d.requireProof(ctx, slot, former)
		}
		d.warnOfLargerVolume(slot, settings.Field(entry, "size_gib"))
	}
}

// warnOfLargerVolume warns if the volume that a slot gets back is larger than configured. The next refresh records it as
// outgrown.
func (d *Draft) warnOfLargerVolume(slot string, wanted attr.Value) {
	size := guestconfig.SizeIn(d.Decided.TakenBack[slot])
	if settings.IsKnown(wanted) && settings.BytesOf(wanted) < size && !size.Satisfies(settings.BytesOf(wanted)) {
		tfbase.WarnOutgrown(d.Diags, d.Kind.VolumeGroupOf(slot).PathOf(slot).AtName("size_gib"), "volume that "+d.Kind.Describe(d.State)+" gets back in "+slot,
			settings.InGiB(settings.BytesOf(wanted)), settings.InGiB(size))
	}
}

// renamesLeavingVolumes reports whether a reinstall or a migration renames a volume before the update could cancel its
// pending removal.
func (c *Change) renamesLeavingVolumes() bool { return c.Decided.Rebuild.Runs() || c.Moves() }

// leavingVolume returns the volume whose removal from a slot is pending, unless that deletes it, or another has its place.
func (c *Change) leavingVolume(slot string) (guests.Detached, bool) {
	leaving := guests.Detached{Device: c.Device(slot + guests.UntilReboot)}
	isRecorded := c.detached[slot].Volume() == leaving.Volume()
	if isRecorded {
		leaving.Image = c.detached[slot].Image
	}
	// An earlier entry that did not describe the volume has requested a new one, which a container gets only at its next
	// start. An operator's request stays.
	isOwnRequest := isRecorded && codec.RequestsVolume(c.Device(slot)) && c.Applied.Has(c.Kind.VolumeGroupOf(slot).PathOf(slot))
	isCorrected := isOwnRequest && !settings.IsSame(c.Kind.DeviceIn(c.Plan, slot), c.Kind.DeviceIn(c.State, slot))
	isFree := c.Device(slot) == "" || isCorrected
	return leaving, leaving.Device != "" && isFree && !slices.Contains(c.pending.Deleted, slot)
}

// unusedVolume returns the volume that was detached from a slot, if the slot is empty and the guest has an
// unused volume with that ID.
func (c *Change) unusedVolume(slot string) (guests.Detached, bool) {
	former, wasDetached := c.detached[slot]
	if !wasDetached || c.Device(slot) != "" || c.isGivenUp(former.Volume()) {
		return former, false
	}
	return former, former.IsIn(c.guestInState(), slot)
}

// isGivenUp reports whether this update deletes a volume, or an earlier one should have.
func (c *Change) isGivenUp(volid string) bool {
	return c.Decided.Deletes.Has(volid) || slices.Contains(guests.DeletableLeftovers(c.Known), volid)
}

// namedVolume returns the value with which an entry names an existing volume or device, or nil.
func namedVolume(entry attr.Value) attr.Value {
	for _, name := range []string{"attach", "volume", "lun", "host_device"} {
		if value := settings.Field(entry, name); !settings.IsNull(value) {
			return value
		}
	}
	return nil
}

// describesVolume reports whether an entry asks for a volume as it is. Its size does not count, because it may have grown.
func (c *Change) describesVolume(slot string, entry attr.Value, former guests.Detached) bool {
	return !c.isForOtherData(slot, entry, former.Device) && otherOrigin(entry, former) == ""
}

// isForOtherData reports whether an entry cannot be meant for a device's volume: it names another one, or has another
// path, or another value of a setting that is fixed at creation. A volume that is not the guest's has to be named.
func (c *Change) isForOtherData(slot string, entry attr.Value, device string) bool {
	if named := namedVolume(entry); named != nil && settings.TextOf(named) != codec.VolumeIn(device) {
		return true
	} else if named == nil && !c.Kind.IsOwnVolume(c.State.VMID(), slot, device) {
		return true
	}
	g := c.Kind.VolumeGroupOf(slot)
	if g.Slots != nil {
		return c.otherPath(slot, entry, device) != ""
	}
	has := settings.Field(c.Kind.AllSettings(map[string]string{slot: device}), g.Name)
	return slices.ContainsFunc(g.Settings, func(s settings.Setting) bool {
		return s.Fixed && IsChanged(&s, settings.Field(entry, s.Name), settings.Field(has, s.Name))
	})
}

// otherPath returns the path of a mount point, if an entry has another one. Otherwise it returns "".
func (c *Change) otherPath(slot string, entry attr.Value, device string) string {
	wanted := settings.Field(entry, "path")
	if !settings.IsKnown(wanted) {
		return ""
	}
	mounts := settings.Field(c.Kind.AllSettings(map[string]string{slot: device}), c.Kind.VolumeGroupOf(slot).Name)
	if has := settings.TextOf(settings.Field(settings.Entries(mounts)[slot], "path")); path.Clean(has) != path.Clean(settings.TextOf(wanted)) {
		return has
	}
	return ""
}

// otherOrigin returns the name of the first attribute with which an entry asks for another storage, format or image than
// a volume has, or "".
func otherOrigin(entry attr.Value, former guests.Detached) string {
	volume := codec.Disk{Volume: former.Volume()}
	for _, has := range []struct{ name, value string }{{"storage", volume.Storage()}, {"format", volume.VolumeFormat()}, {"import_from", former.Image}} {
		if wanted := settings.Field(entry, has.name); settings.IsKnown(wanted) && settings.TextOf(wanted) != has.value {
			return has.name
		}
	}
	return ""
}

// withoutOptions returns the value that attaches a device's volume like a new one, with only the configured options.
// The options of an EFI disk or a TPM state describe its contents, and so they stay.
func (c *Change) withoutOptions(slot, device string) string {
	if c.Kind.VolumeGroupOf(slot).Slots == nil {
		return device
	}
	if size, _ := (settings.Prop{Name: "size"}).Get(device); size != "" {
		return codec.VolumeIn(device) + ",size=" + size
	}
	return codec.VolumeIn(device)
}

// AttachInstead returns the edit, for a message, with which an entry attaches one of the guest's unused volumes.
func (c *Change) AttachInstead(volid string) string {
	if c.Kind.Kind == guestconfig.KindContainer {
		return fmt.Sprintf("volume = %q in place of size_gib and storage", volid)
	}
	return fmt.Sprintf("attach = %q in place of size_gib, storage, format and import_from", volid)
}

// DeviceOrTakenBack is [Change.Device], but returns the volume that the update takes back into the slot, if any.
func (c *Change) DeviceOrTakenBack(slot string) string {
	return cmp.Or(c.Decided.TakenBack[slot], c.Device(slot))
}

// newDevice returns the initial value of a device that the apply adds to an empty slot.
func (c *Change) newDevice(g *settings.Group, slot string) predict.Value {
	switch device := c.Decided.TakenBack[slot]; {
	case device == "":
		return c.predictor.NewDevice(c, g, slot)
	case device == c.Device(slot+guests.UntilReboot):
		return predict.Value{Text: device}
	default:
		return predict.Value{Text: device}.Without("size") // PVE reads the size of a volume that it attaches.
	}
}

// mayTakeBack reports whether unknown values may decide if a slot gets its former volume back.
func (c *Change) mayTakeBack() bool {
	slots := slices.AppendSeq(slices.Collect(maps.Keys(c.Outgoing())), maps.Keys(c.detached))
	isConfigured := func(slot string) bool { return !settings.IsNull(c.Kind.DeviceIn(c.Config, slot)) }
	return slices.ContainsFunc(slots, isConfigured) && !c.Config.IsFullyKnown()
}
