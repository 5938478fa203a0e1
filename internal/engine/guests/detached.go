package guests

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateDetached has the volumes that have left their slots, by former slot. PVE does not record the slot of an unused
// volume, so an entry that is put back finds its volume here. An apply records what it detaches, and a refresh what
// others have detached, without a fingerprint.
// It outlives the record of the update, because the entry may be put back many updates later.
const PrivateDetached tfbase.PrivateKey[map[string]Detached] = "detached"

// Detached is a volume that has left its slot.
type Detached struct {
	// Device is the value that the slot had, with the volume's current ID.
	Device string `json:"device"`
	// Image is the entry's import_from.
	Image string `json:"image,omitempty"`
	// Fingerprint is the volume's [lifecycle.Fingerprint], or "" if it has none. Unlike those in the attribute
	// "applied", it never allows a deletion.
	Fingerprint string `json:"fingerprint,omitempty"`
}

// Volume returns the volume's ID.
func (d Detached) Volume() string { return codec.VolumeIn(d.Device) }

// IsProven reports whether the volume that has the ID now is still the one that was detached.
func (d Detached) IsProven(ctx context.Context, client *proxmox.Client, guest *guestconfig.Config) (bool, error) {
	if d.Fingerprint == "" {
		return false, nil
	}
	fingerprint, err := lifecycle.Fingerprint(ctx, client, guest, d.Volume())
	return err == nil && fingerprint == d.Fingerprint, err
}

// IsIn reports whether a guest has the volume as an unused one, or in its former slot only until the next start.
func (d Detached) IsIn(config *guestconfig.Config, slot string) bool {
	isLeaving := IsOutgoing(config, slot) && codec.VolumeIn(config.Get(slot)) == d.Volume()
	return isLeaving || d.isUnusedIn(config)
}

func (d Detached) isUnusedIn(config *guestconfig.Config) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(config.Unused())), func(disk codec.Disk) bool { return disk.Volume == d.Volume() })
}

// refreshDetached adds the volumes to [PrivateDetached] that have become unused since the prior state. It drops those
// that have been attached, deleted or reassigned. Volumes that share a fingerprint may swap their names unseen, so they
// keep their slots but lose that proof.
func (f *Refresh) refreshDetached(ctx context.Context) {
	config, detached := f.Inspection.Config, map[string]Detached{}
	maps.Copy(detached, PrivateDetached.Get(ctx, f.Private, f.Diags))
	if len(detached) == 0 && len(config.Unused()) == 0 {
		return
	}
	swap, _ := vmreinstall.SwapOf(config) // A reinstall has its own record of the disks that it has replaced.
	for key, device := range DevicesIn(f.State) {
		slot := strings.TrimSuffix(key, UntilReboot)
		former := Detached{Device: device, Image: settings.TextOf(settings.Field(f.kind.DeviceIn(f.State, slot), "import_from"))}
		isOwn := f.kind.VolumeGroupOf(slot) != nil && f.kind.IsOwnVolume(config.VMID, slot, device)
		isRecorded := detached[slot].Volume() == former.Volume() || slices.Contains(swap.Old, former.Volume())
		if isOwn && !isRecorded && former.isUnusedIn(config) {
			detached[slot] = former
		}
	}
	counts := map[string]int{}
	for _, d := range detached {
		counts[d.Fingerprint]++
	}
	for slot, d := range detached {
		switch {
		case !d.IsIn(config, slot):
			delete(detached, slot)
		case counts[d.Fingerprint] > 1 && d.isUnusedIn(config):
			d.Fingerprint = ""
			detached[slot] = d
		}
	}
	PrivateDetached.SetOrDrop(ctx, f.Private, detached, f.Diags)
}

// Unchanged returns the configured attribute paths that an update does not write. It writes all settings of a volume
// that is taken back.
func (k *Kind) Unchanged(config, plan, state settings.Document, decided Decision) settings.Applied {
	unchanged := k.Table.Unchanged(config, plan, state)
	for slot := range decided.TakenBack {
		unchanged.Forget(k.VolumeGroupOf(slot).PathOf(slot))
	}
	return unchanged
}

// VolumeGroupOf returns the attribute that configures a volume in a slot, or nil.
func (k *Kind) VolumeGroupOf(slot string) *settings.Group {
	for _, g := range k.Table.Groups {
		if g.Volume != nil && g.Has(slot) {
			return g
		}
	}
	return nil
}
