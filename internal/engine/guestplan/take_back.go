package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// PlanTakenBack decides which entries that are configured again get their former volumes back. The function fits
// reports whether an entry can describe a device, as far as that is specific to the kind of guest. It may be nil.
func (d *Draft) PlanTakenBack(ctx context.Context, fits func(entry attr.Value, device string) bool) {
	if !d.UpdatesInPlace() || d.Recreates() {
		return
	}
	d.Decided.TakenBack = map[string]string{}
	for _, slot := range slices.Sorted(slices.Values(d.Kind.ConfiguredVolumes(d.Config))) {
		entry := d.Kind.DeviceIn(d.Config, slot)
		if !settings.IsKnown(entry) || d.ReplacesDisk(slot) {
			continue
		}
		describes := func(former guests.Detached) bool {
			return d.describesVolume(slot, entry, former) && (fits == nil || fits(entry, former.Device))
		}
		leaving, isLeaving := d.leavingVolume(slot)
		former, isUnused := d.unusedVolume(slot)
		switch {
		case isLeaving && describes(leaving):
			// With the value that is still in effect, PVE forgets the removal.
			d.Decided.TakenBack[slot] = leaving.Device
		case isLeaving, !isUnused, namedVolume(entry) != nil:
		case describes(former):
			d.Decided.TakenBack[slot] = d.withoutOptions(slot, former.Device)
			d.requireProof(ctx, slot, former)
		default:
			d.Diags.AddAttributeWarning(d.Kind.VolumeGroupOf(slot).PathOf(slot), "A new volume takes the slot of a detached one",
				fmt.Sprintf("%s of %s gets a new volume, because its entry does not describe the one that the slot had (%s). "+
					"That one stays unused. To get it back instead, put the entry back as it was.", slot, d.Kind.Describe(d.State), former.Device))
		}
	}
}

// DescribesUnusedVolume reports whether the entry of a slot asks for the unused volume that was detached from it, without
// naming it. The function fits is as in [Draft.PlanTakenBack], but not nil.
func (c *Change) DescribesUnusedVolume(slot string, fits func(entry attr.Value, device string) bool) bool {
	entry := c.Kind.DeviceIn(c.Config, slot)
	former, isUnused := c.unusedVolume(slot)
	isUnnamed := settings.IsKnown(entry) && namedVolume(entry) == nil
	return isUnused && isUnnamed && c.describesVolume(slot, entry, former) && fits(entry, former.Device)
}

// leavingVolume returns the volume whose removal from a slot is pending, if the update can cancel that. A reinstall or
// a migration would rename the volume first.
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
	canStay := !c.RunsReinstall && !c.Moves() && !slices.Contains(c.pending.Deleted, slot)
	return leaving, leaving.Device != "" && isFree && canStay
}

// unusedVolume returns the volume that an apply has detached from a slot, if the slot is empty and the guest has an
// unused volume with that ID.
func (c *Change) unusedVolume(slot string) (guests.Detached, bool) {
	former, wasDetached := c.detached[slot]
	if !wasDetached || c.Device(slot) != "" || c.Decided.Deletes.Has(former.Volume()) {
		return former, false
	}
	return former, former.IsIn(&guestconfig.Config{Kind: c.Kind.Kind, Current: guests.DevicesIn(c.State)}, slot)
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

// describesVolume reports whether an entry asks for nothing that only another volume can have: another ID, storage,
// format or image, a smaller size, or another value of a setting that is fixed at creation.
func (c *Change) describesVolume(slot string, entry attr.Value, former guests.Detached) bool {
	volume := codec.Disk{Volume: former.Volume()}
	if named := namedVolume(entry); named != nil && settings.TextOf(named) != volume.Volume {
		return false
	}
	for name, has := range map[string]string{"storage": volume.Storage(), "format": volume.VolumeFormat(), "import_from": former.Image} {
		if wanted := settings.Field(entry, name); settings.IsKnown(wanted) && settings.TextOf(wanted) != has {
			return false
		}
	}
	if g := c.Kind.VolumeGroupOf(slot); g.Slots == nil {
		has := settings.Field(c.Kind.AllSettings(map[string]string{slot: former.Device}), g.Name)
		return !slices.ContainsFunc(g.Settings, func(s settings.Setting) bool {
			return s.Fixed && IsChanged(&s, settings.Field(entry, s.Name), settings.Field(has, s.Name))
		})
	}
	size, wanted := guestconfig.SizeIn(former.Device), settings.Field(entry, "size_gib")
	return !settings.IsKnown(wanted) || settings.BytesOf(wanted) >= size || size.Satisfies(settings.BytesOf(wanted))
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

// requireProof rejects the plan unless an unused volume is still the one that was detached from a slot. PVE gives the
// name of a deleted volume to the guest's next one.
func (d *Draft) requireProof(ctx context.Context, slot string, former guests.Detached) {
	if d.Client == nil {
		return
	}
	isProven, err := former.IsProven(ctx, d.Client, &guestconfig.Config{Kind: d.Kind.Kind, VMID: d.State.VMID(), Node: d.State.Node()})
	if isProven {
		return
	}
	cause := "It has been written to, migrated or replaced since, or its storage reports nothing that identifies it."
	if err != nil {
		cause = fmt.Sprintf("Its storage cannot be read: %s.", err)
	}
	attach := fmt.Sprintf("run `qm set %d --%s %s` on its node", d.State.VMID(), slot, former.Device)
	if d.Kind.VolumeGroupOf(slot).Slots != nil {
		attach = "apply the entry with " + d.AttachInstead(former.Volume())
	}
	d.Diags.AddAttributeError(d.Kind.VolumeGroupOf(slot).PathOf(slot), fmt.Sprintf("Cannot put %s back: its former volume cannot be identified", slot),
		fmt.Sprintf("%s has the unused volume %s, but nothing proves that it is the one that was detached from %s. %s\n\n"+
			"To attach it anyway, %s. To get a new volume, first delete or reassign the unused one in Proxmox VE.",
			consequences.Capitalized(d.Kind.Describe(d.State)), former.Volume(), slot, cause, attach))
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
