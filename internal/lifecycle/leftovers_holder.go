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

// Once a guest is gone, a token with privileges through a pool can neither list nor delete its
// volumes. So an empty VM with the same VMID becomes their holder. It keeps the VMID from being
// reused, and is destroyed after them. If they cannot be deleted it stays, as the record from which
// a later run continues: its marker names the UID of the guest that they belonged to.

// HoldsLeftovers reports whether a VM is the holder of another guest's leftovers.
func HoldsLeftovers(config *guestconfig.Config) bool {
	marker, _ := config.Marker()
	return marker.HoldsLeftovers()
}

// holderIn returns the identity of the holder that config belongs to.
func holderIn(config *guestconfig.Config) proxmox.Guest {
	marker, _ := config.Marker()
	return proxmox.Guest{Kind: guestconfig.KindVM, VMID: config.VMID, Node: config.Node, UID: marker.UID}
}

// errVMIDReused reports that no holder can be created.
var errVMIDReused = errors.New("another guest has the VMID by now")

// freeOrphans deletes the leftovers of a guest that is gone. f is what was found without a holder.
// name and pool are the holder's, and may be "".
func (t *VolumeTracker) freeOrphans(ctx context.Context, f findings, name, pool string) error {
	if len(f.left)+len(f.unseen) == 0 {
		t.settle(f)
		return nil
	}
	holder, err := t.createHolder(ctx, f.left, name, pool)
	switch {
	case err == nil:
		t.expectGone(f.left...)
		return t.emptyHolder(ctx, holder)
	case len(f.left) == 0, errors.Is(err, errVMIDReused) && !t.troubled:
		// Nothing is known to be left. Volumes that were deleted may have given their names to those of the new guest.
		t.settle(findings{unproven: f.unproven, unseen: f.unseen})
		return nil
	case ctx.Err() != nil:
		err = fmt.Errorf("%w. It may still appear as VM %d: destroy it in Proxmox VE if you remove the guest from the configuration", err, t.guest.VMID)
	}
	return &LeftoverError{VMID: t.guest.VMID, Volumes: f.left, Orphaned: true, Err: fmt.Errorf("cannot create a temporary VM to own them: %w", err)}
}

func (t *VolumeTracker) createHolder(ctx context.Context, volids []string, name, pool string) (proxmox.Guest, error) {
	c, vmid := t.c, t.guest.VMID
	name, pool = holderNameOf(name, vmid), cmp.Or(pool, holderPool(ctx, c))
	k := &creator{c: c, candidate: vmid, createRequest: createRequest{
		kind: guestconfig.KindVM, node: t.guest.Node, taskNode: t.guest.Node, vmid: vmid, uid: records.NewUID(), source: records.Leftovers(t.guest.UID),
		description: "This VM owns volumes that Proxmox VE failed to delete. The next apply deletes them, and this VM.",
		call: func(ctx context.Context, vmid int, description string) (codec.UPID, error) {
			return c.VMs.Create(ctx, proxmox.CreateVMRequest{
				Node: t.guest.Node, VMID: vmid, Name: name, Description: description, Pool: pool,
				Settings: asUnused(guestconfig.New(guestconfig.KindVM, t.guest.Node, vmid), volids),
			})
		},
	}}
	result, err := k.tryVMID(ctx)
	if err == nil && result != outcomeCreated {
		err = errVMIDReused
	}
	return k.guest(), err
}

// holderPool returns a pool through which the token may manage a new VM, or "" if it needs none.
func holderPool(ctx context.Context, c *proxmox.Client) string {
	granted, _ := c.View.Permissions(ctx) // Without them, PVE reports what is missing.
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

// emptyHolder deletes the leftovers through their holder, and then the holder.
func (t *VolumeTracker) emptyHolder(ctx context.Context, holder proxmox.Guest) error {
	former := t.guest
	t.guest, t.gone = holder, false
	defer func() { t.guest, t.gone = former, true }()
	err := t.tryFree(ctx)
	if proxmox.HasOwnership(err, proxmox.Gone) || proxmox.HasOwnership(err, proxmox.Stub) {
		err = nil // Another operation is finishing the same.
	}
	if err == nil {
		clear(t.unwanted)
		err = newDestruction(t.c, t.guest, DestroyOptions{}).run(ctx)
	}
	if err != nil {
		return &LeftoverError{VMID: holder.VMID, Volumes: t.suspects(), Orphaned: true, Held: true, Err: err}
	}
	return nil
}

// finishHolder continues with a holder that an earlier run left.
func finishHolder(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) error {
	t := NewVolumeTracker(c, holderIn(config))
	t.expectLeft(referencesOf(config).deleted...)
	return t.emptyHolder(ctx, t.guest)
}

// FinishDestroy deletes the leftovers of a destroyed VM, if the guest that is listed with its VMID is
// their holder.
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

// findHolder returns the configuration of the holder of a guest's leftovers, or nil if another
// guest has the VMID. found is what was read in the guest's place, or nil if that is of the other
// kind.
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

// readLastDestroy notes what the log of the last destroy of a VM says, if the token started that.
// It is the only record if a run was killed, or the response was lost. It reports whether the log
// was read.
func (t *VolumeTracker) readLastDestroy(ctx context.Context) bool {
	if t.guest.Node == "" || t.guest.GuestKind() != guestconfig.KindVM {
		return false
	}
	tasks, err := t.c.Tasks.List(ctx, t.guest.Node, proxmox.TaskFilter{VMID: t.guest.VMID})
	// After a later task that succeeded, the names in the log may be those of a later guest's volumes.
	tasks = slices.DeleteFunc(tasks, func(task proxmox.Task) bool { return task.UPID.Type != destroyTask && task.Status != "OK" })
	endsWithDestroy := err == nil && len(tasks) > 0 && tasks[0].UPID.Type == destroyTask
	if !endsWithDestroy || !t.c.Started(tasks[0].UPID) {
		return false
	}
	result, err := t.c.Tasks.Wait(ctx, tasks[0].UPID, proxmox.WaitOptions{ReadLog: true})
	t.expectLeft(result.Log.Volumes().NotDeleted...)
	return err == nil && result.Log != nil
}

// Leftovers returns what is left of a guest that no longer exists: volumes that its destroy failed
// to delete, and their holder. If there is anything, the guest must stay in the state, so that
// [Destroy] is called again. ownership and found are the result of reading the guest.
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

// Orphans returns the volumes that storages list under the VMID of a guest that is gone. Nothing proves
// that they are ours, so they are only named. It passes over a storage that cannot be listed.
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

// holderNameOf returns the name of the holder of a guest's leftovers. The guest may have no name.
func holderNameOf(name string, vmid int) string {
	return cmp.Or(name, records.LeftoversHolderName(vmid))
}
