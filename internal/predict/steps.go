package predict

import "terraform-provider-proxmox/internal/proxmox/codec"

// Steps is what an apply does to a guest, in the order of its fields.
type Steps struct {
	// Copy is set if the guest is new, and starts as a copy of a template, container or backup.
	Copy *Copy
	// Drops are the keys that a new guest loses at once, with their volumes.
	Drops []string
	// Leftovers are the unused or unreferenced volumes that are deleted first.
	Leftovers []string
	// Stops tells whether a guest that is up is shut down before it is changed.
	Stops Fact
	// Migrates tells whether it moves to Node, which is "" if it is unknown.
	Migrates Fact
	Node     string
	// StorageMap has the storages whose volumes the migration puts on another.
	StorageMap map[string]string
	// Swap is a VM's reinstall, and Recreate a container's.
	Swap     Swap
	Recreate Recreate
	// Write changes the values that the guest is to have. It may be nil.
	Write func(wanted *Values)
	// Stale is what a running container has not taken of earlier writes.
	Stale Stale
	// Gateways are those that a container's configuration sets.
	Gateways Gateways
	// StandardBridges are known to have the MTU 1500, so a container's interface on them has it by default.
	StandardBridges []string
	// Destroys are the slots whose volumes are deleted, and not detached, if Write removes them.
	Destroys []string
	// KeepsBootOrder is set if the apply takes back what Proxmox VE does to the boot order by itself. Otherwise a
	// pending boot order calls for no reboot.
	KeepsBootOrder bool
	// MayAttachDetached is set if Write attaches an unknown volume, which may be one of the guest's own.
	MayAttachDetached bool
	// Volumes is what becomes of the volumes that are in their slots after Write.
	Volumes map[string]Volume
	// WritesNotes is set if the apply is certain to write the guest's notes, whatever Write does.
	WritesNotes bool
	// SetsUp tells whether a container boots for its setup script, and is shut down after it.
	SetsUp Fact
	// Starts tells whether a guest that is down by then is started.
	Starts Fact
	// MayReboot tells whether the guest is rebooted if a change is pending. AwaitsBoot tells whether a change
	// calls for that although Proxmox VE does not list it, as one of cloud-init's data can.
	MayReboot, AwaitsBoot Fact
	// RebootsFor reports whether a change of a key calls for that in the same way. It may be nil.
	RebootsFor func(key string) bool
	// StopsLast tells whether HA shuts it down in the end.
	StopsLast Fact
	// IsARM is set if a VM runs as an ARM VM.
	IsARM bool
	// Major and Minor are the version of Proxmox VE. Major is 0 if it is unknown.
	Major, Minor int
}

// Copy is a clone or a restore.
type Copy struct {
	// VMID is that of the new guest, or 0 if it is unknown.
	VMID int
	// Storage gets all volumes. If it is "", they keep their storages, unless HasUnknownStorage is set.
	Storage           string
	HasUnknownStorage bool
	// Linked tells whether the volumes are linked clones of the template's.
	Linked Fact
	// Restores is set if the source is a backup.
	Restores bool
}

// Volume is what an apply does to the volume in a slot.
type Volume struct {
	// IsRebuilt is set if a reinstall gives the slot a volume of the guest's own, whatever it has now.
	IsRebuilt bool
	// Replaced tells whether a reinstall puts another volume in its place.
	Replaced Fact
	// Renamed is set if it may get another name on its storage.
	Renamed bool
	// Storage and Format are where it moves if it is not there yet, and Size is what it grows to. A zero value
	// changes nothing.
	Storage, Format string
	Size            codec.Size
	// IsUnlimited is set if a container's new volume is created without a size limit.
	IsUnlimited bool
	// These are set if it is unknown what is asked for.
	HasUnknownStorage, HasUnknownFormat, HasUnknownSize bool
}

// Swap is what a VM's reinstall does with its old and new disks. The zero value does nothing.
type Swap struct {
	// Least and Most limit the number of disks that are replaced.
	Least, Most int
	// Staged are the spare slots that an unfinished reinstall has filled.
	Staged []string
	// Old are the volumes that it has detached, and Originals those that the VM gets back if Restores holds.
	Old, Originals []string
	Restores       Fact
	// Unused has the old volumes by slot, in case the guest that is changed lacks them.
	Unused map[string]string
	// CopiesEFIDisk tells whether a linked EFI disk is turned into a full copy.
	CopiesEFIDisk Fact
	// KeepsOld tells whether the old disks stay as unused ones.
	KeepsOld Fact
}

// Recreate is a container's reinstall, which destroys it and creates it again.
type Recreate struct {
	Happens Fact
	// Drops are the slots that the new container lacks. It keeps or rebuilds all others.
	Drops []string
	// Held are the volumes that come back from the holder of an unfinished reinstall, by slot. Each returns to that slot,
	// or becomes an unused one.
	Held map[string]string
}

// Result is the guest after a successful apply, and what happens to it on the way.
type Result struct {
	Guest
	// Outgoing has the guest's own devices that stay in their slots only until its next start.
	Outgoing Values
	// Copied are the slots whose volumes have the data of a new guest's source, sorted.
	Copied []string
	// Deleted has the volumes that are deleted with their data, or may be.
	Deleted map[string]Fact
	// Unused has the volumes that are unused in the end, or become so at the next start, by their IDs so far.
	Unused map[string]Fact
	// GoesDown tells whether a guest that is up is shut down, be it for a moment. Reboots tells whether that
	// happens in the end, for the changes that are pending.
	GoesDown, Reboots Fact
	// Waited has the keys that have called for that reboot.
	Waited map[string]Fact
	// Restarts tells whether a guest that is up goes down and comes back, unless that is part of its reinstall or
	// its migration. ShutsDown tells whether it stays down.
	Restarts, ShutsDown Fact
	// MigratesLive and MigratesWithDowntime tell how a guest that is up gets to another node. Neither holds for one
	// that is shut down first, and stays down.
	MigratesLive, MigratesWithDowntime Fact
	// Disconnected has the network devices of the running guest that are removed or reconnected.
	Disconnected map[string]Fact
	// Unplugged has the slots whose disks leave the running VM.
	Unplugged map[string]Fact
}

// Disconnects tells whether any network device of the running guest is removed or reconnected.
func (r Result) Disconnects() Fact {
	disconnects := No
	for _, each := range r.Disconnected {
		disconnects = max(disconnects, each)
	}
	return disconnects
}

// or returns what is known of an apply that has one of two results.
func (r Result) or(other Result) Result {
	either := func(mine, theirs map[string]Fact) map[string]Fact {
		merged := map[string]Fact{}
		for _, facts := range []map[string]Fact{mine, theirs} {
			for key := range facts {
				merged[key] = mine[key].or(theirs[key])
			}
		}
		return merged
	}
	r.Current, r.Wanted, r.Outgoing = r.Current.or(other.Current), r.Wanted.or(other.Wanted), r.Outgoing.or(other.Outgoing)
	r.Pending, r.Deleted, r.Unused = either(r.Pending, other.Pending), either(r.Deleted, other.Deleted), either(r.Unused, other.Unused)
	r.Waited, r.Disconnected, r.Unplugged = either(r.Waited, other.Waited), either(r.Disconnected, other.Disconnected), either(r.Unplugged, other.Unplugged)
	r.Up, r.GoesDown, r.Reboots = r.Up.or(other.Up), r.GoesDown.or(other.GoesDown), r.Reboots.or(other.Reboots)
	r.Restarts, r.ShutsDown = r.Restarts.or(other.Restarts), r.ShutsDown.or(other.ShutsDown)
	r.MigratesLive, r.MigratesWithDowntime = r.MigratesLive.or(other.MigratesLive), r.MigratesWithDowntime.or(other.MigratesWithDowntime)
	return r
}
