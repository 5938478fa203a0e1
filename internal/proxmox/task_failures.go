package proxmox

import (
	"context"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// PVE's workers go on after some failures, and their tasks succeed. This file lists those failures for every task that the
// provider starts, from the source of PVE 9.2. Read the worker of a new task for them too.
//
// Where the API shows the result, the caller reads it:
//
//	qmdestroy, vzdestroy, qmconfig, qmmove, move_volume  a volume is not deleted: TaskLog.Volumes, lifecycle.VolumeTracker
//	qmmove                                               the volume gets another format: guestapply.Volumes.Move
//	qmclone, qmcreate, qmrestore, vzcreate, vzrestore    options are dropped: the configuration, and the task's warnings
//	each task that copies to LVM-thin or a loop device   a full storage drops writes: Client.ProveCopy
//	qmtemplate, vztemplate                               a volume is not converted: the configuration
//	qmstart, vzstart, vzreboot                           a pending change is not applied: reboot_required
//	qmreboot, hastart, hastop, hamigrate                 another task does the work: the guest's status and node
//	reloadnetworkall                                     a node does not reload: its last srvreload, and its zones
//	auth-realm-sync                                      a user or group is skipped: the dry run in the plan
//
// Where only the log shows it, [loggedFailures] has a row.
//
// Apart from such a copy, these tasks fail if a step does:
// qmigrate, vzmigrate, vzclone, qmrollback, vzrollback, qmdelsnapshot, vzdelsnapshot,
// qmsuspend, qmresume, a VM's resize, download, imgcopy, imgdel, ociregistrypull, zfscreate, zfsremove, cephcreatepool,
// cephsetpool and those of ACME. At most they leave a temporary file, snapshot or DNS challenge.
//
// Four failures are not reported. An address that IPAM does not give a new VM is requested again at its start. One that
// IPAM does not release at a destroy is logged in no certain form. A file system is not frozen if no guest agent runs.
// And cephdestroypool leaves a CRUSH rule or erasure code profile that another pool uses.

// LoggedFailure is a failure that a successful task has only logged.
type LoggedFailure struct {
	// Effect is what is missing, as a headline. Remedy tells what to do.
	Effect, Remedy string
	// Task is the task, and Lines are the lines of its log that show the failure. Both are empty if no log shows it.
	Task  codec.UPID
	Lines []string
}

var (
	containerStarts = []string{"vzstart", "vzreboot"}
	powerTasks      = []string{"qmstart", "qmstop", "qmshutdown", "qmreboot", "vzstart", "vzstop", "vzshutdown", "vzreboot"}
	freezingTasks   = []string{"qmsnapshot", "vzsnapshot", "vzdump"}
)

// loggedFailures are the failures that only a task's log shows.
var loggedFailures = []struct {
	tasks []string
	line  *lazyregexp.Regexp
	// alwaysRead is set if the task's status hides the failure, and the task is too rare for another request to matter.
	// Otherwise the log is read if the status counts a warning, or with [WaitOptions.ReadLog].
	alwaysRead     bool
	effect, remedy string
}{
	{
		tasks: []string{"resize"}, line: lazyregexp.New(`^Failed to update the container's filesystem`),
		effect: "A container's volume has grown, but its file system has not",
		remedy: "The container cannot use the new space, and no plan shows that. Increase size_gib a little more and apply, which grows the file system again. " +
			"Or stop the container, and run e2fsck -f and resize2fs on the volume, as root on its node.",
	},
	{
		tasks: containerStarts, line: lazyregexp.New(`^WARN: DHCP failed`),
		effect: "A host-managed interface of the container has no address from DHCP",
		remedy: "Check that a DHCP server responds on the interface's bridge, and restart the container. Or give the interface a static address.",
	},
	{
		tasks: containerStarts, line: lazyregexp.New(`^WARN: .* ignoring 'idmap' option`),
		effect: "A privileged container ignores the id_map of a mount point",
		remedy: "Remove id_map, or use an unprivileged container.",
	},
	{
		tasks: containerStarts, line: lazyregexp.New(`^WARN: old systemd `),
		effect: "The container has started, but its systemd is too old to run",
		remedy: "Use a template with systemd 232 or newer.",
	},
	{
		tasks: []string{"qmstart"}, line: lazyregexp.New(`^WARN: iothread is only valid`),
		effect: "The VM runs without the I/O thread of a disk",
		remedy: `Set scsi_controller = "virtio-scsi-single" and restart the VM, or remove iothread from its SCSI disks.`,
	},
	{
		tasks: powerTasks, line: lazyregexp.New(`^hookscript error for `),
		effect: "The guest's hook script has failed",
		remedy: "The guest was started or stopped all the same. Fix the script in hook_script, and do by hand what it has left out.",
	},
	{
		tasks: freezingTasks, alwaysRead: true,
		line:   lazyregexp.New(`unable to freeze guest fs|after freezing guest fs failed|guest-fsfreeze-freeze(' failed| problems)|^fsfreeze '.*' failed`),
		effect: "The guest's file systems were not frozen for the snapshot or backup",
		remedy: "It has the data as after a power failure. If that is not enough, create it again while the guest is stopped, or once the cause is fixed.",
	},
	{
		tasks: freezingTasks, alwaysRead: true,
		line:   lazyregexp.New(`unable to thaw guest filesystem|guest-fsfreeze-thaw(' failed| problems)|^fsthaw '.*' failed`),
		effect: "The guest's file systems may still be frozen after the snapshot or backup",
		remedy: "Check that the guest can write to its disks. If it cannot, run qm guest cmd <vmid> fsfreeze-thaw on a VM's node, or stop and start the guest.",
	},
	{
		tasks: []string{"vzdump"}, alwaysRead: true, line: lazyregexp.New(`unable to add notes`),
		effect: "The backup has no notes",
		remedy: "The backup itself is complete. Add the notes in Proxmox VE.",
	},
	{
		tasks: []string{"vzdump"}, alwaysRead: true, line: lazyregexp.New(`snapshot 'vzdump' was not \(fully\) removed`),
		effect: "The backup has left its temporary snapshot",
		remedy: "The backup itself is complete. Delete the container's snapshot vzdump in Proxmox VE.",
	},
	{
		tasks: []string{taskMoveMount}, line: lazyregexp.New(`^WARN: Failed to remove replication snapshots`),
		effect: "A container's volume has kept snapshots of a replication job",
		remedy: "They take up space. Delete the volume's snapshots whose names begin with __replicate_, with zfs destroy on its node.",
	},
	{
		tasks: []string{"srvreload"}, alwaysRead: true, line: lazyregexp.New(`^\S+ : (warning|error): `),
		effect: "The node has not applied all settings of a network interface",
		remedy: "Correct the interface that the log names, and apply again. To check the result, run ifquery --check -a on the node.",
	},
}

// ResizeHidesFailures reports whether to wait for the resize of a guest's volume with [WaitOptions.ReadLog].
func ResizeHidesFailures(kind guestconfig.Kind) bool { return kind == guestconfig.KindContainer }

// PowerHidesFailures reports the same for a guest's start, stop or reboot. config may be nil.
func PowerHidesFailures(config *guestconfig.Config) bool {
	return config != nil && config.Get("hookscript") != ""
}

// FailureLog collects the logged failures of the tasks that one call of the CLI waits for.
type FailureLog struct {
	mu    sync.Mutex
	found []LoggedFailure
}

type failureLogKey struct{}

// WithFailureLog returns a context in which [TaskService.Wait] adds to a new log.
func WithFailureLog(ctx context.Context) (context.Context, *FailureLog) {
	log := &FailureLog{}
	return context.WithValue(ctx, failureLogKey{}, log), log
}

// failureLogOf returns the log of a context, or nil.
func failureLogOf(ctx context.Context) *FailureLog {
	log, _ := ctx.Value(failureLogKey{}).(*FailureLog)
	return log
}

// All returns the failures so far.
func (l *FailureLog) All() []LoggedFailure {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.found)
}

// addFailure records a failure that no task has logged.
func (l *FailureLog) addFailure(failure LoggedFailure) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.found = append(l.found, failure)
}

// needsLogOf reports whether a task's log has to be read although the task has ended with OK.
func (l *FailureLog) needsLogOf(task codec.UPID) bool {
	for _, row := range loggedFailures {
		if row.alwaysRead && slices.Contains(row.tasks, task.Type) {
			return l != nil
		}
	}
	return false
}

// add records the failures in the log of a successful task. A line that a node repeats counts once.
func (l *FailureLog) add(task codec.UPID, log TaskLog) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, row := range loggedFailures {
		if !slices.Contains(row.tasks, task.Type) {
			continue
		}
		isKnown := func(line string) bool {
			return slices.ContainsFunc(l.found, func(f LoggedFailure) bool { return f.Task.Node == task.Node && slices.Contains(f.Lines, line) })
		}
		lines := slices.DeleteFunc(slices.Clone(log), func(line string) bool { return !row.line.MatchString(line) || isKnown(line) })
		if len(lines) > 0 {
			l.found = append(l.found, LoggedFailure{Effect: row.effect, Remedy: row.remedy, Task: task, Lines: lines})
		}
	}
}
