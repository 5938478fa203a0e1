package guestapply

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	notesKey    = "description"
	passwordKey = "cipassword"
)

// earlierValues returns the values that the guest ran with, for each key that the apply has written or found pending.
// They come from the record of an earlier apply, the journal, and the writes that are about to follow. config is the
// guest's configuration as it is now. A rebuild has none for its volumes, which its abort swaps back.
func (n *Notes) earlierValues(config *guestconfig.Config, next ...proxmox.Write) map[string]string {
	earlier, staying := maps.Collect(maps.All(n.inherited(config).Earlier)), map[string]bool{}
	maps.DeleteFunc(earlier, func(key, value string) bool { return !n.trusts(config, key, value) })
	maps.Copy(earlier, n.bootedSeed)
	note := func(from *guestconfig.Config, keys ...string) {
		for _, key := range slices.Concat(keys, from.PendingKeys()) {
			if _, isNoted := earlier[key]; !isNoted && !staying[key] {
				earlier[key] = from.Get(key)
			}
		}
	}
	for _, w := range append(n.writes(), next...) {
		switch w.Op {
		case proxmox.OpConfigure:
			note(w.Before, slices.AppendSeq(slices.Clone(w.Update.Delete), maps.Keys(w.Update.Set))...)
			if w.Before.Get(guests.BootKey) != "" { // PVE changes the boot order with the devices.
				note(w.Before, guests.BootKey)
			}
		case proxmox.OpMove: // The earlier value names a volume that is gone.
			delete(earlier, w.Slot)
		case proxmox.OpRename: // What was removed for a migration exists only on the old node.
			for key := range earlier {
				staying[key] = n.Kind.IsDevice(key) && !slices.Contains(w.Before.PendingKeys(), key)
			}
			maps.DeleteFunc(earlier, func(key, _ string) bool { return staying[key] || guestconfig.IsDrive(key) })
		default:
			note(w.Before)
		}
	}
	note(config)
	maps.DeleteFunc(earlier, func(key, value string) bool {
		isMasked := key == passwordKey && value != ""
		isSwapped := n.isRebuild() && (n.Kind.IsOwnVolume(config.VMID, key, value) || n.Kind.IsOwnVolume(config.VMID, key, config.Wanted(key)))
		return isMasked || isSwapped || guests.IsDetached(key)
	})
	return earlier
}

// RecordBootedSeed makes a rollback put back the seed with which the running VM has booted. Proxmox VE changes a medium at
// once, so neither the journal nor the pending changes have the one that an earlier update has replaced.
func (n *Notes) RecordBootedSeed(slot, device string) { n.bootedSeed = map[string]string{slot: device} }

// trusts reports whether a value from the record may be written. Whoever may edit the notes can put one there, so
// it must not give the guest a program or device of the node, or another guest's volume.
func (n *Notes) trusts(config *guestconfig.Config, key, value string) bool {
	switch volid := codec.VolumeIn(value); {
	case value == "", guestconfig.NetworkSlots.Has(key):
		return true
	case guestconfig.DiskSlots.Has(key) && hasFile(config, guests.FileOf(value)): // A device of the node may have moved.
		return true
	case n.Kind.IsDevice(key):
		seed, isSeed := records.ParseSeed(volid)
		return volid != "" && (config.RefersTo(volid) || isCloudInitDrive(value) || (isSeed && seed.UID == n.Guest.UID))
	}
	return key != "hookscript" && !n.isConfidential(key)
}

// hasFile reports whether one of a VM's disks has a volume, or a path on the node.
func hasFile(config *guestconfig.Config, file string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(config.Disks())), func(disk codec.Disk) bool { return disk.Volume == file })
}

func isCloudInitDrive(device string) bool {
	return codec.Disk{Volume: codec.VolumeIn(device)}.IsCloudInit()
}

// withoutSecrets returns the values that the record may have. It cannot have the notes, of which it is a part.
func (n *Notes) withoutSecrets(values map[string]string) map[string]string {
	maps.DeleteFunc(values, func(key, value string) bool { return key == notesKey || (value != "" && n.isConfidential(key)) })
	return values
}

// owesWait reports whether an earlier apply's wait has failed, and this apply has not reverted that one's edit.
func (n *Notes) owesWait() bool { return n.inherited(n.lastRead()).OwesWait && !n.isReverted() }

// isReverted reports whether the guest has the values again that it ran with before an earlier apply's wait failed.
func (n *Notes) isReverted() bool {
	owed := n.inherited(n.lastRead())
	return owed.OwesWait && len(owed.Earlier) > 0 && n.Latest != nil && len(differingKeys(n.Latest, owed.Earlier)) == 0
}
