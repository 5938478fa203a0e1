package guestapply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// fingerprintTimeout is the timeout for reading the fingerprints of detached volumes, which may list a storage.
const fingerprintTimeout = 30 * time.Second

// loadDetached reads [guests.PrivateDetached] before an update, and proves the volumes that the update needs.
func (v *Volumes) loadDetached(ctx context.Context) (err error) {
	if !v.State.Exists() {
		return nil
	}
	v.detached = map[string]guests.Detached{}
	maps.Copy(v.detached, guests.PrivateDetached.Get(ctx, v.Private, v.Diags))
	v.proven, err = v.proveDetached(ctx, v.detached)
	return err
}

// proveDetached returns the former slots of the detached volumes that the update may change, and that are proven to be
// the same before it does. It fails if an unused volume that is to be taken back is not proven.
func (v *Volumes) proveDetached(ctx context.Context, detached map[string]guests.Detached) (proven []string, _ error) {
	devices := guests.DevicesIn(v.State)
	guest := &guestconfig.Config{Kind: v.Kind.Kind, VMID: v.Guest.VMID, Node: v.State.Node(), Current: devices}
	for _, slot := range slices.Sorted(maps.Keys(detached)) {
		former, isTakenBack := detached[slot], v.Decided.TakenBack[slot] != ""
		isProven := codec.VolumeIn(devices[slot+guests.UntilReboot]) == former.Volume() // It has never left its slot.
		isNeeded := isTakenBack && devices[slot+guests.UntilReboot] == ""
		var err error
		if !isProven && (isNeeded || v.renamesVolumes()) {
			isProven, err = former.IsProven(ctx, v.Client, guest)
		}
		switch {
		case isProven:
			proven = append(proven, slot)
		case isNeeded && err != nil:
			return nil, fmt.Errorf("identify the former volume of %s: %w", slot, err)
		case isNeeded:
			return nil, guests.NewChangedError([]string{fmt.Sprintf("%s, which %s was to get back, has been changed or replaced", former.Volume(), slot)})
		}
	}
	return proven, nil
}

// renamesVolumes reports whether volumes may get other names, as those do that return from a holder container.
func (v *Volumes) renamesVolumes() bool { return v.Moves() || v.recreates() }

// FollowReinstall finds the new IDs of a reinstalled container's volumes by their slots, if some of them are or will be
// detached. The argument before is the old container's configuration. After an error, these volumes are unproven.
func (v *Volumes) FollowReinstall(ctx context.Context, before map[string]string) {
	detaches := slices.ContainsFunc(slices.Collect(maps.Keys(before)), v.givesUp)
	if !detaches && len(guests.PrivateDetached.Get(ctx, v.Private, v.Diags)) == 0 {
		return
	}
	after, err := v.Client.Containers.Pending(ctx, v.Guest.Node, v.Guest.VMID)
	if err != nil {
		return
	}
	v.reinstalled = map[string]string{}
	for slot, device := range before {
		if v.Kind.IsOwnVolume(v.Guest.VMID, slot, device) {
			v.reinstalled[codec.VolumeIn(device)] = codec.VolumeIn(after.Get(slot))
		}
	}
}

// recordDetached records the volumes that the update has detached. If it has stopped, reinstalled or migrated the guest,
// which changes fingerprints, it also renews those of the proven volumes. It runs after a failure too.
func (v *Volumes) recordDetached(ctx context.Context) {
	if !v.State.Exists() {
		return
	}
	if v.recreates() && v.reinstalled == nil {
		return // A former ID may be another volume's now, whose fingerprint must not be recorded.
	}
	detached := v.detached
	var due []string
	if v.writes().Has(proxmox.OpStop) || v.Guest.Node != v.State.Node() || v.recreates() {
		due = v.proven
	}
	for slot, device := range guests.DevicesIn(v.State) {
		if v.hasDetached(slot, device) {
			image := settings.TextOf(settings.Field(v.Kind.DeviceIn(v.State, slot), "import_from"))
			detached[slot], due = guests.Detached{Device: device, Image: image}, append(due, slot)
		}
	}
	for slot, former := range detached {
		if v.recreates() && v.reinstalled[former.Volume()] == "" {
			delete(detached, slot)
			due = slices.DeleteFunc(due, func(other string) bool { return other == slot })
			continue
		}
		former.Device = v.withCurrentID(former.Device)
		detached[slot] = former
	}
	for slot, device := range v.undone {
		image := settings.TextOf(settings.Field(v.Kind.DeviceIn(v.Plan, slot), "import_from"))
		detached[slot], due = guests.Detached{Device: device, Image: image}, append(due, slot)
	}
	if len(due) > 0 {
		v.readFingerprints(ctx, detached, due)
	}
	maps.DeleteFunc(detached, func(slot string, _ guests.Detached) bool {
		return v.Configured && v.Decided.TakenBack[slot] != "" && v.undone[slot] == ""
	})
	guests.PrivateDetached.SetOrDrop(ctx, v.Private, detached, v.Diags)
}

// hasDetached reports whether the update has removed a slot's device, and was to keep its volume.
func (v *Volumes) hasDetached(slot, device string) bool {
	hasVolume := v.Kind.IsOwnVolume(v.Guest.VMID, slot, device) && !codec.RequestsVolume(device)
	isKept := v.givesUp(slot) && (v.postpones || !slices.Contains(v.Decided.DeletedSlots, slot))
	return hasVolume && isKept && v.hasSentRemoval(slot)
}

// recordUndo records the new devices that an undo has detached, so that the same edit gets their volumes again.
func (v *Volumes) recordUndo(detached map[string]string) { v.undone = detached }

// readFingerprints reads the fingerprints of the volumes from some slots. An error is not reported: the volume is then
// unproven, and a plan that needs it says so.
func (v *Volumes) readFingerprints(ctx context.Context, detached map[string]guests.Detached, slots []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), fingerprintTimeout)
	defer cancel()
	reader := lifecycle.NewFingerprinter(ctx, v.Client, &guestconfig.Config{Kind: v.Kind.Kind, VMID: v.Guest.VMID, Node: v.Guest.Node})
	for _, slot := range slots {
		former := detached[slot]
		if seen, err := reader.Read(ctx, former.Volume()); err == nil {
			former.Fingerprint = seen.Fingerprint
			detached[slot] = former
		}
	}
}

// withCurrentID returns a device of the plan with the ID that its volume has now.
func (v *Volumes) withCurrentID(device string) string {
	volid := codec.VolumeIn(device)
	return strings.Replace(device, volid, v.CurrentID(cmp.Or(v.reinstalled[volid], volid)), 1)
}

// isOlder reports whether a volume was unused before the update, and blocked a destroy.
func (v *Volumes) isOlder(volid string) bool {
	before := &guestconfig.Config{Kind: v.Kind.Kind, Current: guests.DevicesIn(v.State)}
	return len(lifecycle.UnusedSlotsOf(volid)(before)) > 0 && !v.Known.HasFingerprint(volid)
}

// proveUndone returns the fingerprints of the new volumes that an undo is about to detach from the stopped guest, by slot.
func (v *Volumes) proveUndone(ctx context.Context, config *guestconfig.Config, wanted map[string]string) map[string]string {
	fingerprints := map[string]string{}
	for slot, value := range wanted {
		device := config.Wanted(slot)
		hasVolume := v.Kind.IsOwnVolume(config.VMID, slot, device) && !codec.RequestsVolume(device)
		if value == "" && hasVolume && !v.isOlder(codec.VolumeIn(device)) {
			fingerprints[slot], _ = lifecycle.Fingerprint(ctx, v.Client, config, codec.VolumeIn(device)) // Without one, it blocks a destroy.
		}
	}
	return fingerprints
}

// saveUndone lets a destroy delete the new volumes that an undo has detached, for as long as they are the same.
func (v *Volumes) saveUndone(state settings.Document) {
	for slot, device := range v.undone {
		if volid := codec.VolumeIn(device); !v.isOlder(volid) {
			guests.DestroyWithGuest(state, volid, v.detached[slot].Fingerprint)
		}
	}
}
