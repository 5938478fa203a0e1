package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Once a guest is gone, a token with privileges through a pool can neither list nor delete the guest's volumes. So the
// provider creates an empty VM with the same VMID, the holder VM, which owns the leftover volumes. The holder keeps the
// VMID from being reused, and is destroyed after the volumes are deleted. If they cannot be deleted, the holder stays,
// so that a later run can continue: its ownership marker names the UID of the guest that the volumes belonged to.

// HoldsLeftovers reports whether a VM is a temporary holder that owns the leftover volumes of another guest.
func HoldsLeftovers(config *guestconfig.Config) bool {
	marker, _ := config.Marker()
	return marker.HoldsLeftovers()
}

// holderIn returns the identity of the holder VM whose configuration is config.
func holderIn(config *guestconfig.Config) proxmox.Guest {
	marker, _ := config.Marker()
	return proxmox.Guest{Kind: guestconfig.KindVM, VMID: config.VMID, Node: config.Node, UID: marker.UID}
}

// errVMIDReused reports that no holder VM can be created, because another guest has taken the VMID.
var errVMIDReused = errors.New("another guest has the VMID by now")

// freeOrphans deletes the leftover volumes of a guest that no longer exists, by means of a temporary holder VM. The
// argument f has the leftover volumes that were found before the holder VM exists. The arguments name and pool are the
// holder VM's name and pool, and may be "".
func (t *VolumeTracker) freeOrphans(ctx context.Context, f findings, name, pool string) error {
	if len(f.left)+len(f.unseen) == 0 {
		t.narrowTo(f)
		return nil
	}
	holder, err := t.createHolder(ctx, f.left, name, pool)
	switch {
	case err == nil:
		t.expectGone(f.left...)
		return t.emptyHolder(ctx, holder)
	case len(f.left) == 0, errors.Is(err, errVMIDReused) && !t.hadErrors:
		// Nothing proves that a volume is left. If another guest has taken the VMID, the volumes that were found may be
		// that guest's, because PVE reuses the names of deleted volumes.
		t.narrowTo(findings{unproven: f.unproven, unseen: f.unseen})
		return nil
	case ctx.Err() != nil:
		err = fmt.Errorf("%w. It may still appear as VM %d: destroy it in Proxmox VE if you remove the guest from the configuration", err, t.guest.VMID)
	}
	return &LeftoverError{VMID: t.guest.VMID, Volumes: f.left, Orphaned: true, Err: fmt.Errorf("cannot create a temporary VM to own them: %w", err)}
}

func (t *VolumeTracker) createHolder(ctx context.Context, volids []string, name, pool string) (proxmox.Guest, error) {
	c, vmid := t.c, t.guest.VMID
	name, pool = holderNameOf(name, vmid), cmp.Or(pool, holderPool(ctx, c))
	k := &creator{
		c: c, candidate: vmid,
		kind: guestconfig.KindVM, node: t.guest.Node, taskNode: t.guest.Node, vmid: vmid, uid: records.NewUID(), source: records.Leftovers(t.guest.UID),
		description: "This VM owns volumes that Proxmox VE failed to delete. The next apply deletes them, and this VM.",
		call: func(ctx context.Context, vmid int, description string) (codec.UPID, error) {
			return c.VMs.Create(ctx, proxmox.CreateVMRequest{
				Node: t.guest.Node, VMID: vmid, Name: name, Description: description, Pool: pool,
				Settings: asUnused(guestconfig.New(guestconfig.KindVM, t.guest.Node, vmid), volids),
			})
		},
	}
	result, err := k.tryVMID(ctx)
	if err == nil && result != outcomeCreated {
		err = errVMIDReused
	}
	return k.guest(), err
}

// holderPool returns a pool through which the token may manage a new VM, or "" if it needs none.
func holderPool(ctx context.Context, c *proxmox.Client) string {
	granted, _ := c.View.Permissions(ctx) // If the permissions cannot be read, PVE reports what is missing.
	if granted.Below("/vms", "VM.Allocate") && granted.Below("/vms", "VM.Config.Disk") {
		return ""
	}
	for _, path := range slices.Sorted(maps.Keys(granted)) {
		if pool, ok := strings.CutPrefix(path, "/pool/"); ok && granted.Has(path, "VM.Allocate") && granted.Has(path, "VM.Config.Disk") {
			return pool
		}
	}
	return ""
}

// emptyHolder deletes the leftover volumes through their holder VM, and then destroys the holder.
func (t *VolumeTracker) emptyHolder(ctx context.Context, holder proxmox.Guest) error {
	former := t.guest
	t.guest, t.gone = holder, false
	defer func() { t.guest, t.gone = former, true }()
	err := t.tryFree(ctx)
	if proxmox.HasOwnership(err, proxmox.Gone) || proxmox.HasOwnership(err, proxmox.Stub) {
		err = nil // Another operation is destroying the same holder.
	}
	if err == nil {
		clear(t.unwanted)
		err = newDestruction(t.c, t.guest, DestroyOptions{}).run(ctx)
	}
	if err != nil {
		return &LeftoverError{VMID: holder.VMID, Volumes: t.unwantedIDs(), Orphaned: true, Held: true, Err: err}
	}
	return nil
}

// finishHolder deletes the volumes of a holder VM that an earlier run has left, and then destroys the holder.
func finishHolder(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) error {
	t := NewVolumeTracker(c, holderIn(config))
	t.recordNotDeleted(referencesOf(config).deleted...)
	return t.emptyHolder(ctx, t.guest)
}

// FinishDestroy completes the destroy of a VM that has left volumes behind. The argument listed is the guest that has
// the VM's VMID now. If it is the holder VM of those volumes, the volumes and the holder are deleted.
func FinishDestroy(ctx context.Context, c *proxmox.Client, vm proxmox.Guest, listed proxmox.Resource) error {
	if !listed.IsKnownAs(holderNameOf("", vm.VMID)) {
		return nil
	}
	seen, err := c.Gate.Observe(ctx, vm)
	if err != nil {
		return err
	}
	holder, err := findHolder(ctx, c, vm, seen.Config())
	if holder == nil {
		return err
	}
	return finishHolder(ctx, c, holder)
}

// FinishFailedCreation deletes the leftover volumes of a failed attempt to create a guest with a name, and their holder VM,
// if found is the configuration of that VM. It may be nil.
func FinishFailedCreation(ctx context.Context, c *proxmox.Client, name string, found *guestconfig.Config) error {
	if found == nil || !HoldsLeftovers(found) || found.Name() != name {
		return nil
	}
	return finishHolder(ctx, c, found)
}

// findHolder returns the configuration of the holder VM that owns a destroyed guest's leftover volumes, or nil if the
// guest with that VMID is not this holder. The argument found is the PVE configuration that was read under the VMID. It
// is nil if a container was expected and a VM has the VMID, or the reverse.
func findHolder(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, found *guestconfig.Config) (*guestconfig.Config, error) {
	if found == nil && guest.GuestKind() == guestconfig.KindContainer {
		s, err := c.Gate.Observe(ctx, proxmox.Guest{Kind: guestconfig.KindVM, VMID: guest.VMID, Node: guest.Node})
		if err != nil {
			return nil, err
		}
		found = s.Config()
	}
	if found == nil {
		return nil, nil
	}
	if marker, _ := found.Marker(); marker.Progress != records.Leftovers(guest.UID) {
		return nil, nil
	}
	return found, nil
}

// destroyTask is the type of the task that destroys a VM.
const destroyTask = "qmdestroy"

// readLastDestroy records the volumes that the VM's last destroy task failed to delete, provided that this token
// started the task. The task's log is the only record of them if a run was killed or the response was lost. It
// reports whether the log was read.
func (t *VolumeTracker) readLastDestroy(ctx context.Context) bool {
	if t.guest.Node == "" || t.guest.GuestKind() != guestconfig.KindVM {
		return false
	}
	tasks, _ := t.c.Tasks.List(ctx, t.guest.Node, proxmox.TaskFilter{VMID: t.guest.VMID}) // There are none after an error.
	// If another task has succeeded since the destroy, the names in the destroy's log may belong to a later guest's
	// volumes.
	tasks = slices.DeleteFunc(tasks, func(task proxmox.Task) bool { return task.UPID.Type != destroyTask && !task.Succeeded() })
	endsWithDestroy := len(tasks) > 0 && tasks[0].UPID.Type == destroyTask
	if !endsWithDestroy || !t.c.Started(tasks[0].UPID) {
		return false
	}
	result, _ := t.c.Tasks.Wait(ctx, tasks[0].UPID, proxmox.WaitOptions{ReadLog: true}) // It has no log after an error.
	t.recordNotDeleted(result.Log.Volumes().NotDeleted...)
	return result.Log != nil
}

// Leftovers returns what is left of a guest that no longer exists: the volumes that its destroy failed to delete, and
// the holder VM that owns them. If anything is left, the guest must stay in the state, so that [Destroy] is called
// again. The arguments ownership and found are what a read of the guest's VMID has returned.
func Leftovers(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, ownership proxmox.Ownership, found *guestconfig.Config) ([]string, error) {
	if ownership == proxmox.Gone {
		t := NewVolumeTracker(c, guest)
		t.gone = true
		t.readLastDestroy(ctx)
		return t.find(ctx, nil).left, ctx.Err()
	}
	config, err := findHolder(ctx, c, guest, found)
	if config == nil {
		return nil, err
	}
	left := slices.Sorted(slices.Values(referencesOf(config).deleted))
	return append(left, "the temporary "+holderIn(config).String()), nil
}

// Orphans returns the volumes that the given storages list under the VMID of a guest that no longer exists. Nothing
// proves that the volumes are ours, so they are only reported and never deleted. A storage that cannot be listed is
// skipped.
func Orphans(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, storages []string) (volids []string) {
	if guest.Node == "" {
		return nil
	}
	t := NewVolumeTracker(c, guest)
	t.gone = true
	for _, storage := range slices.Compact(slices.Sorted(slices.Values(storages))) {
		listed, _, _ := t.list(ctx, storage)
		for _, volume := range listed {
			volids = append(volids, volume.VolID)
		}
	}
	slices.Sort(volids)
	return volids
}

// holderNameOf returns the name of the holder VM for a guest's leftover volumes: the guest's name, or a generated
// name if name is "".
func holderNameOf(name string, vmid int) string {
	return cmp.Or(name, records.LeftoversHolderName(vmid))
}
