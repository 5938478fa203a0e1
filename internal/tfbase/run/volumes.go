package run

import (
	"maps"
	"slices"
	"sync"
)

// Volumes tracks what the plans of one run do with volumes. Terraform plans each resource
// separately and in no fixed order, so the second of two conflicting plans reports the conflict.
type Volumes struct {
	mu sync.Mutex
	// deleted is the set of volume IDs to be deleted; kept is the set that a remaining VM refers
	// to.
	deleted, kept map[string]bool
	claims        map[string]VolumeClaim
	// created contains the volumes to be created, by name; waiting is the set of disks that need
	// one.
	created map[string]NewVolume
	waiting map[string]bool
	// moved contains the volumes to be moved, by their current IDs; pinned is the set of IDs that a VM keeps
	// in its configuration.
	moved   map[string]NewVolume
	pinned  map[string]bool
	holders map[int]*sync.Mutex
}

// VolumeClaim is a disk's claim on a volume, or a volume's claim on a name.
type VolumeClaim struct {
	// By identifies the claiming disk or volume.
	By string
	// Held is set if the claimant already has what it claims.
	Held bool
}

// NewVolume is a volume whose ID is not known until it is created or moved.
type NewVolume struct {
	// Node is the only node with access to the volume, or "" if all nodes have access or it is
	// unknown.
	Node string
	// Planned has the storage and format, each "" if it is unknown.
	Planned PlannedVolume
}

func (r *Volumes) lock() (unlock func()) {
	r.mu.Lock()
	if r.deleted == nil {
		r.deleted, r.kept, r.claims = map[string]bool{}, map[string]bool{}, map[string]VolumeClaim{}
		r.created, r.waiting, r.holders = map[string]NewVolume{}, map[string]bool{}, map[int]*sync.Mutex{}
		r.moved, r.pinned = map[string]NewVolume{}, map[string]bool{}
	}
	return r.mu.Unlock
}

// Delete records that a volume is to be deleted, and reports whether a remaining VM refers to it.
func (r *Volumes) Delete(volid string) (kept bool) {
	defer r.lock()()
	r.deleted[volid] = true
	return r.kept[volid]
}

// Keep records that a remaining VM refers to a volume, and reports whether the volume is to be
// deleted.
func (r *Volumes) Keep(volid string) (deleted bool) {
	defer r.lock()()
	r.kept[volid] = true
	return r.deleted[volid]
}

// Move records where a volume moves to, and reports whether a VM keeps its current ID.
func (r *Volumes) Move(volid string, to NewVolume) (pinned bool) {
	defer r.lock()()
	r.moved[volid] = to
	return r.pinned[volid]
}

// Pin records that a VM keeps a volume under its current ID, and reports whether the volume is to be moved.
func (r *Volumes) Pin(volid string) (moves bool) {
	defer r.lock()()
	r.pinned[volid] = true
	_, moves = r.moved[volid]
	return moves
}

// Destination returns where a volume is to be moved, if it is.
func (r *Volumes) Destination(volid string) (to NewVolume, moves bool) {
	defer r.lock()()
	to, moves = r.moved[volid]
	return to, moves
}

// PinnedVolumeAdvice explains the conflict between [Volumes.Move] and [Volumes.Pin].
func PinnedVolumeAdvice(volid string) string {
	return "The move gives " + volid + " a new id, and a VM with the old one cannot start. Set the volume attribute of its disk to " +
		"proxmox_volume.<name>.volume_id, and do not list it in ignore_changes."
}

// Claim records a claim on a volume or a name. It returns the conflicting claimant, or "" if there
// is none or both already have the object.
func (r *Volumes) Claim(object string, claim VolumeClaim) (other string) {
	defer r.lock()()
	first, taken := r.claims[object]
	if !taken {
		r.claims[object] = claim
	}
	bothHaveIt := first.Held && claim.Held
	if !taken || first.By == claim.By || bothHaveIt {
		return ""
	}
	return first.By
}

// Create records that a volume is to be created, or gets a new ID by a move.
func (r *Volumes) Create(name string, volume NewVolume) {
	defer r.lock()()
	r.created[name] = volume
}

// Await records that a disk uses a volume whose ID is not known yet. It returns the candidate
// volumes (Terraform plans a volume before the disk that uses it) and all such disks.
func (r *Volumes) Await(disk string) (volumes []NewVolume, disks []string) {
	defer r.lock()()
	r.waiting[disk] = true
	return slices.Collect(maps.Values(r.created)), slices.Sorted(maps.Keys(r.waiting))
}

// CreatedAlike returns the storage and format of the new volumes, if they all have the same.
func (r *Volumes) CreatedAlike() (planned PlannedVolume, alike bool) {
	defer r.lock()()
	for _, volume := range r.created {
		if alike && volume.Planned != planned {
			return planned, false
		}
		planned, alike = volume.Planned, true
	}
	return planned, alike
}

// LockHolder prevents other volumes of the same holder from changing it until unlock is called.
func (r *Volumes) LockHolder(vmid int) (unlock func()) {
	release := r.lock()
	if r.holders[vmid] == nil {
		r.holders[vmid] = &sync.Mutex{}
	}
	holder := r.holders[vmid]
	release()
	holder.Lock()
	return holder.Unlock
}
