package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A task's result proves nothing about volumes. If PVE cannot delete a volume, usually because the storage's lock
// timed out, it logs the failure and goes on. So the provider lists the storage afterwards, and deletes the leftover
// volumes.
//
// A VMID in a volume's name does not make it ours: the VMID may have been used before. A leftover volume is ours only
// if
//   - the guest had the volume at the ownership check, right before the task that was to delete it;
//   - the log of our own task names it, as created or as not deleted; or
//   - that log counts as many failed deletions on a storage as there are unreferenced volumes with
//     the VMID.

// LeftoverError reports volumes that should have been deleted, but still exist or may still exist.
type LeftoverError struct {
	VMID int
	// Volumes are the IDs of the leftover volumes that provably belong to our guest.
	Volumes []string
	// Orphaned is set if the volumes' guest no longer exists.
	// Held is set, together with Orphaned, if a temporary holder VM now owns the volumes.
	Orphaned, Held bool
	// Unchecked is set if the operation's context ended before the storage was listed.
	Unchecked bool
	// Err is the reason why the volumes were not deleted.
	Err error
}

func (e *LeftoverError) Error() string {
	what := fmt.Sprintf("the volumes of VMID %d", e.VMID)
	if len(e.Volumes) > 0 {
		what = strings.Join(e.Volumes, ", ")
	}
	if e.Unchecked {
		return fmt.Sprintf("the provider could not check that Proxmox VE has deleted %s: %v", what, e.Err)
	}
	return fmt.Sprintf("Proxmox VE did not delete %s, and the provider could not delete what is left over: %v", what, e.Err)
}

// Unwrap returns Err.
func (e *LeftoverError) Unwrap() error { return e.Err }

// UnprovenLeftoverError reports that our task left a volume behind that cannot be identified.
type UnprovenLeftoverError struct {
	VMID int
	// Volumes are the candidates for the leftover volume.
	// Storages are the storages that may have the leftover volume, but whose volumes the token cannot list.
	Volumes, Storages []string
}

func (e *UnprovenLeftoverError) Error() string {
	var among []string
	if len(e.Volumes) > 0 {
		among = append(among, "among "+strings.Join(e.Volumes, ", "))
	}
	for _, storage := range e.Storages {
		among = append(among, fmt.Sprintf("among those that \"pvesm list %s --vmid %d\" shows", storage, e.VMID))
	}
	return fmt.Sprintf("Proxmox VE failed to delete a volume without naming it; it is %s, which are left alone because some may be older than the task: "+
		"delete those that nothing uses with \"pvesm free\"", strings.Join(among, ", or "))
}

// volumeName identifies a volume, whether or not its ID includes a directory or a base volume.
type volumeName struct{ storage, name string }

func keyOf(volid string) volumeName {
	storage, name, _ := strings.Cut(volid, ":")
	return volumeName{storage, path.Base(name)}
}

// VolumeTracker keeps track of the volumes that the provider's tasks may have left behind under one VMID.
type VolumeTracker struct {
	c *proxmox.Client
	// guest is the guest whose VMID is tracked.
	guest proxmox.Guest
	// gone is set if the tracked guest does not exist any more.
	gone bool
	// target is the storage on which the tasks create disks, or "" if there is not exactly one such storage.
	target string
	// unwanted are the guest's volumes that must not exist after the operation, unless the guest has them attached.
	// The value is the volume's ID, or "" if only its name is known.
	unwanted map[volumeName]string
	// all is set if every volume with the VMID is to be deleted.
	all bool
	// reported has the volumes that were to be deleted, and whose deletion has failed according to a task's log.
	reported map[volumeName]bool
	// timedOut counts, by storage, the deletions that timed out without the log naming their volume.
	timedOut map[string]int
	// hadErrors is set if a task went on after an error, or if its log could not be read.
	hadErrors bool
	// unproven are the candidates for a leftover volume: our tasks have left some of them, but it is not known which.
	unproven []string
	// replacedIn is the slot of the volume that replaces the volumes to be deleted, or "". If it is set, those volumes
	// are deleted only if their replacement exists.
	replacedIn string
}

// NewVolumeTracker starts tracking the volumes of one operation on a guest. The operation must end with
// [VolumeTracker.CleanUp].
func NewVolumeTracker(c *proxmox.Client, guest proxmox.Guest) *VolumeTracker {
	return &VolumeTracker{c: c, guest: guest, unwanted: map[volumeName]string{}, reported: map[volumeName]bool{}, timedOut: map[string]int{}}
}

// writesTo records the storages on which the operation's tasks create disks.
func (t *VolumeTracker) writesTo(storages ...string) {
	t.target = ""
	if storages = slices.Compact(slices.Sorted(slices.Values(storages))); len(storages) == 1 {
		t.target = storages[0]
	}
}

// expectGone records volumes that a task was asked to delete. Volumes of other guests are ignored.
func (t *VolumeTracker) expectGone(volids ...string) {
	for _, volid := range volids {
		if codec.MayBelongTo(volid, t.guest.VMID) {
			t.unwanted[keyOf(volid)] = volid
		}
	}
}

// untrack stops tracking a volume, so that the caller decides whether to delete it. It reports whether the tracker was
// going to delete the volume, which means that the volume's task has succeeded or may have succeeded.
func (t *VolumeTracker) untrack(volid string) bool {
	_, wasUnwanted := t.unwanted[keyOf(volid)]
	delete(t.unwanted, keyOf(volid))
	return wasUnwanted
}

// ExpectNameGone records a volume that must not exist after the operation, if only its storage and name are known.
func (t *VolumeTracker) ExpectNameGone(storage, name string) {
	t.unwanted[volumeName{storage, name}] = ""
}

// recordNotDeleted records volumes that PVE is known to have failed to delete.
func (t *VolumeTracker) recordNotDeleted(volids ...string) {
	t.expectGone(volids...)
	for _, volid := range volids {
		t.reported[keyOf(volid)], t.hadErrors = true, true
	}
}

// read records what the log of our task reports about volumes. If the task has failed, the volumes that it created are
// marked for deletion.
func (t *VolumeTracker) read(log proxmox.TaskLog, failed bool) {
	report := log.Volumes()
	t.hadErrors = t.hadErrors || report.Troubled
	t.recordNotDeleted(report.NotDeleted...)
	for _, storage := range report.TimedOut {
		t.timedOut[storage]++
	}
	if !failed {
		return
	}
	for _, name := range report.CreatedNames {
		if key := (volumeName{t.target, name}); t.target != "" && t.unwanted[key] == "" && strings.Contains(name, "-disk-") {
			t.unwanted[key] = ""
		}
	}
	t.expectGone(report.Created...)
}

// wait waits for a task that creates or deletes volumes, and records what its log reports about them.
func (t *VolumeTracker) wait(ctx context.Context, upid codec.UPID, o proxmox.WaitOptions) (proxmox.TaskResult, error) {
	result, err := t.c.Tasks.Wait(ctx, upid, o)
	if failed, ok := errors.AsType[*apierrors.TaskError](err); ok {
		t.read(failed.Log, true)
	}
	t.read(result.Log, false)
	return result, err
}

// delete starts a task that deletes the guest's volumes volids and may create other volumes, and waits for the task.
// The volumes volids are marked for deletion if the task has succeeded, may have succeeded, or is still running.
func (t *VolumeTracker) delete(ctx context.Context, own *proxmox.Owned, volids []string, progress func(string), start func() (codec.UPID, error)) error {
	t.guest.Node = own.Node()
	upid, err := start()
	if err == nil {
		_, err = t.wait(ctx, upid, proxmox.WaitOptions{Progress: progress, ReadLog: len(volids) > 0})
	}
	if err == nil || apierrors.IsLostResponse(err) || errors.As(err, new(*apierrors.InterruptedError)) {
		t.expectGone(volids...)
	}
	return err
}

// unwantedIDs returns the sorted IDs of the volumes that must not exist after the operation, as far as their IDs are
// known.
func (t *VolumeTracker) unwantedIDs() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Values(t.unwanted)), func(volid string) bool { return volid == "" })
}

// storages returns the storages on which the tasks may have left a volume.
func (t *VolumeTracker) storages() []string {
	storages := slices.Collect(maps.Keys(t.timedOut))
	for key := range t.unwanted {
		storages = append(storages, key.storage)
	}
	slices.Sort(storages)
	return slices.Compact(storages)
}

// findings are the result of searching the storages for the tracked volumes.
type findings struct {
	// left are the leftover volumes that provably are ours.
	// unproven are candidates: our tasks have left some of them, but it is not known which.
	left, unproven []string
	// unseen are the storages on which a task may have left a volume, but whose volume lists cannot show it.
	unseen []string
	// removed are the storages that the cluster no longer has.
	removed []string
	// partial is set if a storage's volume list could not be read, or may not show all volumes.
	partial bool
	// err is the reason why a storage could not be listed. The volumes that were to be deleted from that storage count
	// as left over.
	err error
}

func (f findings) isEmpty() bool { return len(f.left)+len(f.unproven)+len(f.unseen) == 0 }

// find searches the storages for leftover volumes. config is the configuration of the guest with the tracked VMID. It
// may be nil if no such guest exists, or to find out whether the guest needs to be read at all.
func (t *VolumeTracker) find(ctx context.Context, config *guestconfig.Config) findings {
	var f findings
	refs := referencesOf(config)
	for _, storage := range t.storages() {
		listed, complete, err := t.list(ctx, storage)
		f.partial = f.partial || !complete
		switch {
		case complete:
			t.judge(storage, listed, refs, &f)
		case apierrors.IsNotFound(err):
			f.removed = append(f.removed, storage)
		default:
			t.infer(storage, refs, err, &f)
		}
	}
	slices.Sort(f.left)
	return f
}

// list returns the volumes with the tracked VMID on a storage, and whether the list is known to be complete.
func (t *VolumeTracker) list(ctx context.Context, storage string) (listed []proxmox.Volume, complete bool, _ error) {
	view, kind := t.c.View, t.guest.GuestKind()
	if t.gone {
		if kind = guestconfig.KindVM; !view.ShowsVolumes(ctx, storage, t.guest.VMID, true) {
			return nil, false, nil
		}
	}
	listed, err := t.c.Storage.VolumesOf(ctx, t.guest.Node, storage, kind, t.guest.VMID)
	switch {
	case apierrors.IsPermission(err):
		return nil, false, nil
	case err != nil:
		return nil, false, err
	case len(listed) > 0 || !t.hadErrors:
		return listed, true, nil
	}
	if err := view.CheckVolumeGroup(ctx, t.guest.Node, storage); err != nil {
		return nil, false, err
	}
	return nil, view.ShowsVolumes(ctx, storage, t.guest.VMID, t.gone) && view.AllowsVolumesOf(ctx, t.guest.Node, storage, kind), nil
}

// allocatedName matches the names that PVE gives to a guest's new volumes.
var allocatedName = lazyregexp.New(`^(vm|subvol)-\d+-(disk-\d+|cloudinit)(\.\w+)?$`)

// judge checks which of the volumes that a storage lists for the tracked VMID were left by our tasks, and adds them to
// the findings f.
func (t *VolumeTracker) judge(storage string, listed []proxmox.Volume, refs references, f *findings) {
	var others []string
	unnamed := t.timedOut[storage]
	for _, volume := range listed {
		key := keyOf(volume.VolID)
		_, unwanted := t.unwanted[key]
		switch {
		case refs.attached[key]:
		case unwanted || t.all:
			f.left = append(f.left, volume.VolID)
			if !t.reported[key] {
				unnamed--
			}
		case refs.unused[key] == "" && allocatedName.MatchString(key.name):
			others = append(others, volume.VolID)
		}
	}
	switch {
	case unnamed <= 0:
	case unnamed == len(others):
		f.left = append(f.left, others...)
	default:
		f.unproven = append(f.unproven, others...)
	}
}

// infer adds to the findings f the leftover volumes on a storage whose volume list is not available. It deduces them
// from the task logs and the guest's configuration. The argument unlisted is the error of the list request, or nil if
// the token may not see the volumes.
func (t *VolumeTracker) infer(storage string, refs references, unlisted error, f *findings) {
	if !t.hadErrors {
		return
	}
	var others []string
	unnamed := t.timedOut[storage]
	for key, volid := range t.unwanted {
		switch {
		case key.storage != storage || volid == "" || refs.attached[key]:
		case t.reported[key]:
			f.left = append(f.left, volid)
		case refs.unused[key] != "":
			f.left, unnamed = append(f.left, volid), unnamed-1
		default:
			others = append(others, volid)
		}
	}
	if unlisted != nil || unnamed == len(others) {
		f.left = append(f.left, others...)
	}
	hasUnidentified := unnamed > 0 && unnamed != len(others)
	if hasUnidentified || t.gone {
		f.unseen = append(f.unseen, storage)
	}
	f.err = errors.Join(f.err, unlisted)
}

// narrowTo makes the tracker track only the leftover volumes that the search f has found. For each storage that could
// be listed, it also forgets how many deletions have timed out there, because that number identifies volumes only until
// one of them is deleted.
func (t *VolumeTracker) narrowTo(f findings) {
	clear(t.unwanted)
	t.expectGone(f.left...)
	maps.DeleteFunc(t.timedOut, func(storage string, _ int) bool { return !slices.Contains(f.unseen, storage) })
	t.unproven = append(t.unproven, f.unproven...)
}

// unprovenError returns an [*UnprovenLeftoverError] if a task has left a volume that could not be identified. Call it
// after [VolumeTracker.narrowTo].
func (t *VolumeTracker) unprovenError() error {
	if len(t.unproven)+len(t.timedOut) == 0 {
		return nil
	}
	return &UnprovenLeftoverError{
		VMID: t.guest.VMID, Volumes: slices.Compact(slices.Sorted(slices.Values(t.unproven))), Storages: slices.Sorted(maps.Keys(t.timedOut)),
	}
}

// references are the volumes in a guest's current and pending configuration in PVE.
type references struct {
	attached map[volumeName]bool
	// unused maps each unused volume to its slot.
	unused map[volumeName]string
	// deleted are the IDs of the guest's own volumes, which PVE deletes with it.
	deleted []string
}

// cloudInitSize is the size of a cloud-init drive. A larger volume in a CD-ROM drive is a user's data.
const cloudInitSize = 4 << 20

// referencesOf returns the volumes to which a guest's configuration refers. config may be nil.
func referencesOf(config *guestconfig.Config) references {
	refs := references{attached: map[volumeName]bool{}, unused: map[volumeName]string{}}
	if config == nil {
		return refs
	}
	for _, values := range []map[string]string{config.Pending, config.Current} {
		for slot, value := range values {
			volid, isUnused := codec.VolumeIn(value), guestconfig.UnusedSlots.Has(slot)
			isAttached := guestconfig.VolumeSlots.Has(slot) || guestconfig.IsMount(slot) || slot == "vmstate"
			if volid == "" || (!isUnused && !isAttached) {
				continue
			}
			if isUnused {
				refs.unused[keyOf(volid)] = slot
			} else {
				refs.attached[keyOf(volid)] = true
			}
			disk, _ := codec.ParseDisk(value)
			// A migration may have given the cloud-init drive a disk's name, and PVE then does not delete it.
			size := guestconfig.SizeIn(value)
			isRenamed := allocatedName.MatchString(keyOf(volid).name) && size > 0 && size <= cloudInitSize
			isAllocated := !disk.IsCDROM() || disk.IsCloudInit() || isRenamed
			if isAllocated && codec.MayBelongTo(volid, config.VMID) {
				refs.deleted = append(refs.deleted, volid)
			}
		}
	}
	return refs
}

// storagesIn returns the sorted storages of the given volumes, without duplicates.
func storagesIn(volids ...string) []string {
	storages := make([]string, len(volids))
	for i, volid := range volids {
		storages[i] = keyOf(volid).storage
	}
	slices.Sort(storages)
	return slices.Compact(storages)
}
