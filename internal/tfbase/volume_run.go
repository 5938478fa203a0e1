package tfbase

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// VolumeRun is what the plans of one run have said of volumes. Terraform plans each resource on
// its own and in no fixed order, so of two plans that conflict the second one reports it.
type VolumeRun struct {
	mu sync.Mutex
	// deleted are the volume ids that are to be deleted, kept those that a VM which stays names.
	deleted, kept map[string]bool
	claims        map[string]VolumeClaim
	// created are the volumes that are to be created, by name; waiting the disks that want one.
	created   map[string]NewVolume
	waiting   map[string]bool
	destroyed map[int]bool
	holders   map[int]*sync.Mutex
}

// VolumeClaim is a disk that is configured with a volume, or a volume with a name.
type VolumeClaim struct {
	// By names the disk or the volume.
	By string
	// Held is set where it has what it claims already.
	Held bool
}

// NewVolume is a volume whose id is not known until it is created.
type NewVolume struct {
	// Node is the only node that can reach it; "" where all can, or that is not known.
	Node string
}

func (r *VolumeRun) lock() (unlock func()) {
	r.mu.Lock()
	if r.deleted == nil {
		r.deleted, r.kept, r.claims = map[string]bool{}, map[string]bool{}, map[string]VolumeClaim{}
		r.created, r.waiting, r.holders = map[string]NewVolume{}, map[string]bool{}, map[int]*sync.Mutex{}
		r.destroyed = map[int]bool{}
	}
	return r.mu.Unlock
}

// Delete notes that a volume is to be deleted, and reports whether a VM that stays names it.
func (r *VolumeRun) Delete(volid string) (kept bool) {
	defer r.lock()()
	r.deleted[volid] = true
	return r.kept[volid]
}

// Keep notes that a VM which names a volume stays, and reports whether the volume is to be deleted.
func (r *VolumeRun) Keep(volid string) (deleted bool) {
	defer r.lock()()
	r.kept[volid] = true
	return r.deleted[volid]
}

// Destroy notes that a VM is to be destroyed.
func (r *VolumeRun) Destroy(vmid int) {
	defer r.lock()()
	r.destroyed[vmid] = true
}

// Destroys reports whether a VM is to be destroyed, as far as it has been planned.
func (r *VolumeRun) Destroys(vmid int) bool {
	defer r.lock()()
	return r.destroyed[vmid]
}

// Claim notes who is to have a volume or a name. It returns who else is to have it, unless both
// have it already; "" for nobody.
func (r *VolumeRun) Claim(object string, claim VolumeClaim) (other string) {
	defer r.lock()()
	first, taken := r.claims[object]
	if !taken {
		r.claims[object] = claim
	}
	if !taken || first.By == claim.By || first.Held && claim.Held {
		return ""
	}
	return first.By
}

// Create notes that a volume is to be created.
func (r *VolumeRun) Create(name string, volume NewVolume) {
	defer r.lock()()
	r.created[name] = volume
}

// Await notes that a disk is to have a volume whose id is not known yet. It returns the volumes
// that this may be, since Terraform has planned a disk's volume before it, and all such disks.
func (r *VolumeRun) Await(disk string) (volumes []NewVolume, disks []string) {
	defer r.lock()()
	r.waiting[disk] = true
	return slices.Collect(maps.Values(r.created)), slices.Sorted(maps.Keys(r.waiting))
}

// LockHolder keeps other volumes of the same holder from changing it until unlock is called.
func (r *VolumeRun) LockHolder(vmid int) (unlock func()) {
	release := r.lock()
	if r.holders[vmid] == nil {
		r.holders[vmid] = &sync.Mutex{}
	}
	holder := r.holders[vmid]
	release()
	holder.Lock()
	return holder.Unlock
}

// UseOfVolume is what attaching another guest's volume needs. Datastore.Allocate on its storage
// stands in for all of it.
func UseOfVolume(ctx context.Context, client *proxmox.Client, volid string) Use {
	storage, _, _ := codec.SplitVolID(volid)
	held, err := client.View.Permissions(ctx)
	spared := err == nil && held.Holds("/storage/"+storage, "Datastore.Allocate")
	return Use{
		Capability: "volume.attach", Action: "attach " + volid,
		Scope: privileges.Scope{"images": {storage}, "source": {strconv.Itoa(codec.VolumeOwner(volid))}},
		Spare: func(need privileges.Need) bool { return spared && need.Object() != "vmid" },
	}
}
