package vmreinstall

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Backup is what a VM gets from a backup in its swap.
type Backup struct {
	// Disks has the backup's options for the staged disks, by slot.
	Disks Additions
	// Imports has the values that copy the EFI disk and the TPM state from the temporary VM, by slot. These cannot wait in
	// a spare slot, but they are small.
	Imports map[string]string
	// Settings has the other keys that change. "" deletes a key.
	Settings map[string]string
}

// Swap gives a stopped VM the backup's disks and settings in one call, which also records what they replace. The other
// arguments are those of [SwapDisks].
func (b Backup) Swap(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, fingerprints map[string]string, stopped bool) error {
	_, err := lifecycle.Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if err := CheckOldDisks(config, b.Disks); err != nil || !HasStaged(config) {
			return proxmox.ConfigUpdate{}, err
		}
		swap, _ := SwapOf(config)
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for slot, spare := range stagedDisks(config) {
			volid := codec.VolumeIn(config.Wanted(spare))
			if b.Disks.fillsEmptySlot(config, slot) {
				swap.SetAdded(slot, volid)
				update.Set[slot] = withVolume(AsAddition(b.Disks[slot]), volid)
			} else {
				swap.SetWas(slot, config.Wanted(slot))
				update.Set[slot] = swap.replace(slot, volid, b.Disks[slot])
			}
			update.Delete = append(update.Delete, spare)
		}
		for slot, value := range b.Imports {
			swap.recordOld(config, slot)
			swap.SetWas(slot, config.Wanted(slot))
			update.Set[slot] = value
		}
		for key := range b.Settings {
			swap.SetWas(key, config.Wanted(key))
		}
		writeSettings(config, b.Settings, &update)
		swap.Stopped = stopped
		swap.AddFingerprints(fingerprints)
		swap.countSwap(config)
		var err error
		update.Set["description"], err = withMarker(config, swap.Marker(guest))
		return update, err
	})
	return err
}

// writeSettings extends an update so that it gives keys the values in settings, where "" deletes a key.
func writeSettings(config *guestconfig.Config, settings map[string]string, update *proxmox.ConfigUpdate) {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		switch settings[key] {
		case config.Wanted(key):
		case "":
			update.Delete = append(update.Delete, key)
		default:
			update.Set[key] = settings[key]
		}
	}
}

// FormerSettings returns what a restore has replaced, apart from drives. A key that the VM lacked has "".
func (s Swap) FormerSettings() map[string]string {
	former := maps.Clone(s.Was)
	maps.DeleteFunc(former, func(key, _ string) bool { return guestconfig.VolumeSlots.Has(key) })
	return former
}

// ImportedSlots returns the sorted slots of the EFI disk and the TPM state, if a restore has filled them.
func (s Swap) ImportedSlots() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Was)), func(key string) bool {
		return !guestconfig.VolumeSlots.Has(key) || guestconfig.DiskSlots.Has(key)
	})
}

// takeBackRestored extends an update so that it gives the VM its settings from before a restore, and detaches an EFI disk or
// a TPM state that only the backup had.
func (s *Swap) takeBackRestored(config *guestconfig.Config, update *proxmox.ConfigUpdate) {
	writeSettings(config, s.FormerSettings(), update)
	for _, slot := range s.ImportedSlots() {
		if volid := codec.VolumeIn(config.Get(slot)); volid != "" && s.Was[slot] == "" {
			s.addOld(volid)
			update.Delete = append(update.Delete, slot)
		}
	}
}
