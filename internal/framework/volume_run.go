package framework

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
	// deleted are the volume ids that are to be deleted, kept the VMs that stay and name one.
	deleted map[string]bool
	kept    map[string]string
	claims  map[string]VolumeClaim
	// created are the volumes that are to be created, by name; waiting the disks that want one.
	created map[string]NewVolume
	waiting map[string]bool
	holders map[int]*sync.Mutex
}

// VolumeClaim is a disk that is configured with a volume.
type VolumeClaim struct {
	// Disk names the VM and the slot.
	Disk string
	// Attached is set where the disk has the volume already.
	Attached bool
}

// NewVolume is a volume whose id is not known until it is created.
type NewVolume struct {
	// Node is the only node that can reach it; "" where all can, or that is not known.
	Node string
}

func (r *VolumeRun) lock() (unlock func()) {
	r.mu.Lock()
	if r.deleted == nil {
		r.deleted, r.kept, r.claims = map[string]bool{}, map[string]string{}, map[string]VolumeClaim{}
		r.created, r.waiting, r.holders = map[string]NewVolume{}, map[string]bool{}, map[int]*sync.Mutex{}
	}
	return r.mu.Unlock
}

// Delete notes that a volume is to be deleted, and returns a VM that stays and names it, or "".
func (r *VolumeRun) Delete(volid string) (vm string) {
	defer r.lock()()
	r.deleted[volid] = true
	return r.kept[volid]
}

// Keep notes that a VM which names a volume stays, and reports whether the volume is to be deleted.
func (r *VolumeRun) Keep(volid, vm string) (deleted bool) {
	defer r.lock()()
	r.kept[volid] = vm
	return r.deleted[volid]
}

// Claim notes that a disk is to have a volume. It returns another disk that is to have it too,
// unless both have it already; "" for none.
func (r *VolumeRun) Claim(volid string, claim VolumeClaim) (other string) {
	defer r.lock()()
	first, taken := r.claims[volid]
	if !taken {
		r.claims[volid] = claim
	}
	if !taken || first.Disk == claim.Disk || first.Attached && claim.Attached {
		return ""
	}
	return first.Disk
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
