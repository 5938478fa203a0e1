package vmmodel

import (
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// Restoration is what an existing VM gets from a backup. The plan and the apply both work it out.
type Restoration struct {
	// Drives are the backup's disks, EFI disk and TPM state that the VM gets, by slot.
	Drives map[string]codec.Disk
	// LeftOut has the sorted slots of those that it does not get, because the slot has a drive that is not the VM's own
	// volume, or that the configuration names by its ID.
	LeftOut []string
	// Settings has the other keys that change. "" deletes a key.
	Settings map[string]string
	// Staying has the sorted keys that differ from the backup but stay: only root@pam can write them, or they may have a
	// secret, which the way back would put into the VM's notes.
	Staying []string
}

// keptKeys stay in a restore: they identify the VM, have the provider's records, or cannot be read for the way back.
var keptKeys = []string{"description", guests.TagsName, guests.ProtectionName, vmsettings.SMBIOSKey, PasswordKey}

// GenerationKey has the ID whose change tells a guest that it has gone back in time. "1" requests a new one.
const GenerationKey = "vmgenid"

// RestorationOf compares a VM with its backup. removed has the devices that the same update removes.
func RestorationOf(config, plan settings.Document, removed []string, vm, backup *guestconfig.Config, isRoot bool) Restoration {
	r := Restoration{Drives: map[string]codec.Disk{}, Settings: map[string]string{}}
	declined := slices.Concat(removed, Kind.Dropped(config, backup.Current))
	drives := DrivesIn(backup)
	for _, slot := range slices.Sorted(maps.Keys(drives)) {
		switch {
		case slices.Contains(declined, slot):
		case canRestoreTo(config, plan, vm, slot):
			r.Drives[slot] = keepUnreplicated(drives[slot], vm.Disks()[slot])
		default:
			r.LeftOut = append(r.LeftOut, slot)
		}
	}
	had := vm.WantedValues()
	keys := slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(had)), maps.Keys(backup.Current)))))
	for _, key := range keys {
		value := restoredValue(key, had[key], backup.Get(key))
		switch {
		case strings.TrimSpace(value) == strings.TrimSpace(had[key]), slices.Contains(declined, key), !isRestoredKey(key, had[key], value):
		case mustStay(key, value, isRoot), mustStay(key, had[key], isRoot):
			r.Staying = append(r.Staying, key)
		default:
			r.Settings[key] = value
		}
	}
	r.restoreBootOrder(had, backup.Get(guests.BootKey))
	if generation := had[GenerationKey]; isRoot && generation != "" && generation != "0" {
		r.Settings[GenerationKey] = "1"
	}
	return r
}

// keepUnreplicated gives a backup's drive the replicate=0 of the disk that it replaces. Without it, PVE would reject a
// replicated VM's disk on a storage that cannot replicate.
func keepUnreplicated(drive, present codec.Disk) codec.Disk {
	if replicates, _ := present.Get("replicate"); replicates == "0" {
		_ = drive.Set("replicate", replicates) // The value is valid.
	}
	return drive
}

// DrivesIn returns the drives whose data a backup has, by slot. PVE backs up an EFI disk only if the firmware uses it.
func DrivesIn(backup *guestconfig.Config) map[string]codec.Disk {
	drives := map[string]codec.Disk{}
	for slot := range backup.Volumes() {
		drive, err := codec.ParseDisk(backup.Get(slot))
		isIdleEFIDisk := slot == vmreinstall.EFISlot && backup.Get(FirmwareKey) != "ovmf"
		if err == nil && guestconfig.VolumeSlots.Has(slot) && !isIdleEFIDisk {
			drives[slot] = drive
		}
	}
	return drives
}

// canRestoreTo reports whether a slot is free, or has a volume that the backup's may replace.
func canRestoreTo(config, plan settings.Document, vm *guestconfig.Config, slot string) bool {
	isEmpty := vm.Get(slot)+vm.Wanted(slot) == "" || vmreinstall.IsStaged(vm.Wanted(slot))
	switch {
	case !guestconfig.DiskSlots.Has(slot):
		return isEmpty || codec.MayBelongTo(codec.VolumeIn(vm.Get(slot)), vm.VMID)
	case isEmpty:
		return !isReserved(config, plan, slot)
	}
	return HasOwnDisk(config, vm, slot)
}

// restoredValue returns a key's value after a restore. A network device keeps its MAC address, and so stays if the backup lacks it.
func restoredValue(key, had, backedUp string) string {
	if !guestconfig.NetworkSlots.Has(key) || had == "" {
		return backedUp
	}
	present, _ := codec.ParseNIC(had)
	restored, err := codec.ParseNIC(backedUp)
	if backedUp == "" || err != nil || present.MAC == nil {
		return had
	}
	value, _ := codec.SetNIC(backedUp, restored.Model, *present.MAC) // It was just parsed.
	return value
}

// isRestoredKey reports whether a key has a setting of the table that a restore writes as it is.
func isRestoredKey(key, had, value string) bool {
	if guestconfig.IsDrive(key) || key == guests.BootKey || slices.Contains(keptKeys, key) {
		return false
	}
	for range Kind.Table.RowsOf(key, value+had) {
		return true
	}
	return key == settings.LegacyBootKey
}

// mustStay reports whether a key's value belongs into [Restoration.Staying].
func mustStay(key, value string, isRoot bool) bool {
	for _, row := range Kind.Table.RowsOf(key, value) {
		text, isSet := row.Place.Get(value)
		needsRoot := row.Root != nil && row.Root(text)
		if isSet && (row.IsMasked() || (needsRoot && !isRoot)) {
			return true
		}
	}
	return false
}

// restoreBootOrder adds the backup's boot order, without the devices that the restored VM lacks. PVE rejects those.
func (r *Restoration) restoreBootOrder(had map[string]string, boot string) {
	if listed, isListed := (settings.Prop{Name: "order"}).Get(boot); isListed {
		order := slices.DeleteFunc(codec.SplitList(listed), func(slot string) bool {
			_, isRestored := r.Drives[slot]
			if value, changes := r.Settings[slot]; changes {
				return value == ""
			}
			return !isRestored && (had[slot] == "" || vmreinstall.IsStaged(had[slot]))
		})
		if boot = "order=" + strings.Join(order, ";"); len(order) == 0 {
			return
		}
	}
	if strings.TrimSpace(boot) != "" && boot != had[guests.BootKey] {
		r.Settings[guests.BootKey] = boot
	}
}

// Disks returns the restored drives that are staged, which are all but the EFI disk and the TPM state.
func (r Restoration) Disks() vmreinstall.Additions {
	disks := maps.Clone(r.Drives)
	maps.DeleteFunc(disks, func(slot string, _ codec.Disk) bool { return !guestconfig.DiskSlots.Has(slot) })
	return disks
}
