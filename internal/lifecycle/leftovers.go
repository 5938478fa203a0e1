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

// A task's result proves nothing about volumes. If PVE cannot delete one, usually because the
// storage's lock timed out, it logs that and goes on. So the storage is listed afterwards, and what
// is left over is deleted.
//
// A VMID in a volume's name does not make it ours: the VMID may have been used before. A leftover
// is ours only if
//   - the guest had it when the gate read it, right before the task that was to delete it;
//   - the log of our own task names it, as created or as not deleted; or
//   - that log counts as many failed deletions on a storage as there are unreferenced volumes with
//     the VMID.

// LeftoverError reports volumes that should have been deleted and still exist, or may.
type LeftoverError struct {
	VMID int
	// Volumes are the IDs of those that are proven to be ours.
	Volumes []string
	// Orphaned is set if their guest no longer exists. Held is then set if a holder has them.
	Orphaned, Held bool
	// Unchecked is set if the operation's context ended before the storage was listed.
	Unchecked bool
	// Err is why they were not deleted.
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
	// Volumes are the candidates. Storages are those whose volumes the token cannot list.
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

// VolumeTracker knows the volumes that our tasks may have left under one VMID.
type VolumeTracker struct {
	c *proxmox.Client
	// guest has the VMID, or had it if gone is set.
	guest proxmox.Guest
	gone  bool
	// target is the only storage that the tasks create disks on, if there is one.
	target string
	// unwanted are our volumes that must not exist, unless the guest has them attached. The value is
	// the volume's ID, or "" if only its name is known.
	unwanted map[volumeName]string
	// all is set if every volume with the VMID is unwanted.
	all bool
	// reported are the unwanted volumes that a log names as not deleted.
	reported map[volumeName]bool
	// timedOut counts the other deletions that failed, by storage.
	timedOut map[string]int
	// troubled is set if a task went on after an error, or its log could not be read.
	troubled bool
	// unproven are volumes of which some are ours.
	unproven []string
	// replacedIn is the slot whose volume must exist before the unwanted ones are deleted, if any.
	replacedIn string
}

// NewVolumeTracker starts to track the volumes of one operation on a guest, which ends with [VolumeTracker.CleanUp].
func NewVolumeTracker(c *proxmox.Client, guest proxmox.Guest) *VolumeTracker {
	return &VolumeTracker{c: c, guest: guest, unwanted: map[volumeName]string{}, reported: map[volumeName]bool{}, timedOut: map[string]int{}}
}

// writesTo notes the storages that the tasks create disks on.
func (t *VolumeTracker) writesTo(storages ...string) {
	t.target = ""
	if storages = slices.Compact(slices.Sorted(slices.Values(storages))); len(storages) == 1 {
		t.target = storages[0]
	}
}

// expectGone notes volumes that a task was asked to delete. Those of other guests are ignored.
func (t *VolumeTracker) expectGone(volids ...string) {
	for _, volid := range volids {
		if codec.MayBelongTo(volid, t.guest.VMID) {
			t.unwanted[keyOf(volid)] = volid
		}
	}
}

// takeBack leaves a volume to the caller, and reports whether it was unwanted: its task has succeeded, or may have.
func (t *VolumeTracker) takeBack(volid string) bool {
	_, wasUnwanted := t.unwanted[keyOf(volid)]
	delete(t.unwanted, keyOf(volid))
	return wasUnwanted
}

// ExpectNameGone notes a volume that must not exist, and whose ID is not known.
func (t *VolumeTracker) ExpectNameGone(storage, name string) {
	t.unwanted[volumeName{storage, name}] = ""
}

// expectLeft notes volumes that are known not to have been deleted.
func (t *VolumeTracker) expectLeft(volids ...string) {
	t.expectGone(volids...)
	for _, volid := range volids {
		t.reported[keyOf(volid)], t.troubled = true, true
	}
}

// read notes what the log of our task says. What a failed task created is unwanted.
func (t *VolumeTracker) read(log proxmox.TaskLog, failed bool) {
	report := log.Volumes()
	t.troubled = t.troubled || report.Troubled
	t.expectLeft(report.NotDeleted...)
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

// wait waits for a task that creates or deletes volumes, and notes what its log says.
func (t *VolumeTracker) wait(ctx context.Context, upid codec.UPID, o proxmox.WaitOptions) (proxmox.TaskResult, error) {
	result, err := t.c.Tasks.Wait(ctx, upid, o)
	var failed *apierrors.TaskError
	if errors.As(err, &failed) {
		t.read(failed.Log, true)
	}
	t.read(result.Log, false)
	return result, err
}

// delete starts a task that deletes volumes of the guest, and may create others, and waits for it.
// The volumes are unwanted if the task succeeded, may have, or still may.
func (t *VolumeTracker) delete(ctx context.Context, own *proxmox.Owned, volids []string, progress func(string), start func() (codec.UPID, error)) error {
	t.guest.Node = own.Node()
	upid, err := start()
	if err == nil {
		_, err = t.wait(ctx, upid, proxmox.WaitOptions{Progress: progress, ReadLog: len(volids) > 0})
	}
	var running *apierrors.InterruptedError
	if err == nil || apierrors.IsLostResponse(err) || errors.As(err, &running) {
		t.expectGone(volids...)
	}
	return err
}

// suspects returns the IDs of the unwanted volumes.
func (t *VolumeTracker) suspects() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Values(t.unwanted)), func(volid string) bool { return volid == "" })
}

// storages returns the storages on which something may be left.
func (t *VolumeTracker) storages() []string {
	storages := slices.Collect(maps.Keys(t.timedOut))
	for key := range t.unwanted {
		storages = append(storages, key.storage)
	}
	slices.Sort(storages)
	return slices.Compact(storages)
}

// findings are what the storages have of the tracked volumes.
type findings struct {
	// left are leftovers that are ours. Some of unproven are too.
	left, unproven []string
	// unseen are the storages whose lists cannot show what a task may have left.
	unseen []string
	// removed are the storages that the cluster no longer has.
	removed []string
	// partial is set if a storage's list was missing or cannot show the volumes.
	partial bool
	// err is why a storage could not be listed. Its unwanted volumes count as left.
	err error
}

func (f findings) isEmpty() bool { return len(f.left)+len(f.unproven)+len(f.unseen) == 0 }

// find lists the storages. config is that of the guest with the VMID. It may be nil if there is
// none, or to find out whether the guest needs to be read at all.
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

// list returns the volumes with the VMID on a storage, and whether that is all of them.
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
	case len(listed) > 0 || !t.troubled:
		return listed, true, nil
	}
	if err := view.CheckVolumeGroup(ctx, t.guest.Node, storage); err != nil {
		return nil, false, err
	}
	return nil, view.ShowsVolumes(ctx, storage, t.guest.VMID, t.gone) && view.AllowsVolumesOf(ctx, t.guest.Node, storage, kind), nil
}

// allocatedName matches the names that PVE gives to a guest's new volumes.
var allocatedName = lazyregexp.New(`^(vm|subvol)-\d+-(disk-\d+|cloudinit)(\.\w+)?$`)

// judge finds the leftovers among the volumes that a storage lists for the VMID.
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

// infer finds the leftovers on a storage without its list, from the logs and the configuration.
// unlisted is the list's error, or nil if the token may not see the volumes.
func (t *VolumeTracker) infer(storage string, refs references, unlisted error, f *findings) {
	if !t.troubled {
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

// settle replaces the tracked volumes with what was found. The counts are only valid until a leftover is
// deleted.
func (t *VolumeTracker) settle(f findings) {
	clear(t.unwanted)
	t.expectGone(f.left...)
	maps.DeleteFunc(t.timedOut, func(storage string, _ int) bool { return !slices.Contains(f.unseen, storage) })
	t.unproven = append(t.unproven, f.unproven...)
}

// doubt returns an [*UnprovenLeftoverError] if, after settle, a leftover has not been identified.
func (t *VolumeTracker) doubt() error {
	if len(t.unproven)+len(t.timedOut) == 0 {
		return nil
	}
	return &UnprovenLeftoverError{
		VMID: t.guest.VMID, Volumes: slices.Compact(slices.Sorted(slices.Values(t.unproven))), Storages: slices.Sorted(maps.Keys(t.timedOut)),
	}
}

// references are the volumes in a guest's current and pending configuration.
type references struct {
	attached map[volumeName]bool
	// unused has the slots of the unused volumes.
	unused map[volumeName]string
	// deleted are the IDs of the guest's own volumes, which PVE deletes with it.
	deleted []string
}

// cloudInitSize is the size of a cloud-init drive. A larger volume in a CD-ROM drive is a user's data.
const cloudInitSize = 4 << 20

// referencesOf accepts nil.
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

// storagesIn returns the storages of volumes.
func storagesIn(volids ...string) []string {
	storages := make([]string, len(volids))
	for i, volid := range volids {
		storages[i] = keyOf(volid).storage
	}
	slices.Sort(storages)
	return slices.Compact(storages)
}
