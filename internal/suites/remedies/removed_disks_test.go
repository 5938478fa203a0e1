package remedies

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestADiskThatLeavesARunningVMIsAnnouncedOnce(t *testing.T) {
	t.Parallel()
	const unplugged, kept = `VM 20000 "web" has a disk unplugged by this apply`, "blocks the guest's destroy"
	for name, test := range map[string]struct {
		first, edit action
		want        []string
	}{
		"kept":          {do(), planSays("as an unused disk"), []string{unplugged}},
		"unknown_disks": {do(), set("on_destroy.unknown_disks", "destroy"), []string{unplugged}},
		"deleted":       {set("disks.scsi1.on_removal", "destroy"), do(), []string{`deletes volumes with their data: VM 20000 "web"`}},
		"stopped":       {stopped, do(), []string{kept}},
		"restarted":     {do(), set("reboot", "auto", "memory.mib", 4096), []string{kept, restarted}},
		"no hotplug":    {set("hotplug", list{"network"}), do(), []string{kept, "pending until the VM is rebooted"}},
	} {
		t.Run(name, func(t *testing.T) {
			story(t, vm, set("disks.scsi1.size_gib", 1), test.first, apply, later, omit("disks"), test.edit, announces(test.want...), noRefresh, announces(test.want...), appliesQuietly)
		})
	}
}

// withUnknown plans the configuration with one unknown value, and expects some words.
func withUnknown(path string, words ...string) action {
	return func(u *user) {
		_, said := u.managed.Plan(u.t, u.config.With(u.t, path, protocol.Unknown))
		said.WantContains(u.t, words...)
	}
}

func TestAnUnknownDiskMayBeUnplugged(t *testing.T) {
	t.Parallel()
	story(t, vm, applied("disks.scsi1.size_gib", 1), later, withUnknown("disks", "may have a disk unplugged", "Unmount scsi1 in"))
}

func TestARestartDeletesARemovedMountPoint(t *testing.T) {
	t.Parallel()
	mount := object{"storage": "local-zfs", "size_gib": 1, "path": "/data", "backup": true, "on_removal": "destroy"}
	story(t, container, applied("reboot", "auto", "mount_points.mp0", mount), later,
		withUnknown("mount_points", "may delete volumes"), omit("mount_points"), withUnknown("reboot", "may delete volumes", "may be restarted"),
		announces(restarted, `deletes volumes with their data: container 20000 "web"`), planSays("cannot give up a mount point"),
		appliesQuietly, has("status", "running"), destroy)

	for _, remedy := range []action{
		inPVE(http.MethodDelete, "snapshot/before", nil),
		do(applied("mount_points.mp0", mount.With(t, "on_removal", "detach")), omit("mount_points")),
	} {
		story(t, container, applied("reboot", "auto", "mount_points.mp0", mount), inPVE(http.MethodPost, "snapshot", params{"snapname": "before"}), later,
			stopped, omit("mount_points"), cannotBeIgnored("a snapshot refers to the volume"), remedy, apply, isSettled)
	}
}

func TestARestartDetachesARemovedMountPointThatASnapshotHas(t *testing.T) {
	t.Parallel()
	mounted := applied("reboot", "auto", "mount_points.mp0", object{"storage": "local-zfs", "size_gib": 1, "path": "/data", "backup": true, "on_removal": "destroy"})
	snapshot := post("snapshot", params{"snapname": "before"})
	removed := do(later, omit("mount_points"))
	isDetached := do(stores("unused0", ".*subvol-20000-disk.*"), has("status", "running"), isSettled)
	isDeleted := do(has("status", "running"), isSettled, destroy)
	afterPlan := func(event action) action {
		return func(u *user) {
			saved := u.plan()
			event(u)
			u.must(u.finish(saved))
		}
	}
	isRejectedAfterPlan := func(u *user) {
		saved := u.plan()
		snapshot(u)
		u.finish(saved).Errors().Single(u.t, "a snapshot refers to the volume")
	}
	startsBackup := func(u *user) {
		backup := labtest.Backup{VMID: 20000, Phase: pvelab.BackupCopying}.Hold(u.t, u.lab.Lab)
		stores("parent", "vzdump")(u)
		time.AfterFunc(2*time.Minute, backup.Release)
	}
	deletesSnapshot := inPVE(http.MethodDelete, "snapshot/before", nil)
	for name, steps := range map[string]action{
		"the snapshot stays":             do(mounted, snapshot, removed, planSays(restarted, "as an unused disk", `delete the snapshot "before"`), isNotTold("delete volumes"), appliesQuietly, isDetached),
		"it is deleted first":            do(mounted, snapshot, refreshOnly, deletesSnapshot, removed, appliesQuietly, isDeleted),
		"it is deleted after the plan":   do(mounted, snapshot, removed, afterPlan(deletesSnapshot), isDetached),
		"it is taken after the plan":     do(mounted, removed, isRejectedAfterPlan, has("status", "running"), apply, isDetached),
		"a backup is running":            do(mounted, removed, startsBackup, apply, isDeleted),
		"a backup starts after the plan": do(mounted, removed, afterPlan(startsBackup), isDeleted),
		"it lacks the volume":            do(apply, snapshot, mounted, removed, isNotTold("as an unused disk"), appliesQuietly, isDeleted),
	} {
		t.Run(name, func(t *testing.T) { story(t, container, steps) })
	}
}

func TestADestroyOfUnknownDisksIsSilentOnceItIsAllowed(t *testing.T) {
	t.Parallel()
	for _, g := range []struct {
		subject
		disk params
	}{{vm, params{"scsi1": "local-zfs:1"}}, {container, params{"mp0": "local-zfs:1,mp=/data"}}} {
		added := do(stopped, applied("on_destroy.unknown_disks", "destroy"), configured(g.disk))
		story(t, g.subject, added, remove, announces(), apply)
		story(t, g.subject, added, taint, planSays("has data disks"))
	}
}
