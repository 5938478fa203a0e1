package pvelab

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"
)

// BackupPhase is a point in the backup of one guest at which [TaskFault.Hold] can pause vzdump.
type BackupPhase string

// The phases, in order. Every backup passes through BackupLocked, BackupCopying and BackupUnlocked.
const (
	// BackupLocked: the guest has the lock "backup", and its power state is unchanged.
	BackupLocked BackupPhase = "locked"
	// BackupStopped: stop mode has shut down a running guest.
	BackupStopped BackupPhase = "stopped"
	// BackupLaunching: QEMU is being started for a stopped VM, and does not respond yet. The VM is
	// listed as running, with the qmpstatus "running" and none of the values that QEMU reports.
	BackupLaunching BackupPhase = "launching"
	// BackupPrelaunch: QEMU has been started for a stopped VM. The VM is listed as running, with
	// the qmpstatus "prelaunch".
	BackupPrelaunch BackupPhase = "prelaunch"
	// BackupCopying: the data is being read. A stopped VM is still in prelaunch, and a VM in stop
	// mode is running again. A container in stop mode is stopped, and one in snapshot mode has the
	// snapshot "vzdump". A Proxmox Backup Server lists the unfinished backup.
	BackupCopying BackupPhase = "copying"
	// BackupQuitting: the QEMU of a stopped VM is being stopped, and no longer responds. The VM is
	// listed as in BackupLaunching.
	BackupQuitting BackupPhase = "quitting"
	// BackupUnlocked: the lock is released, but a container in stop mode has not been restarted
	// yet.
	BackupUnlocked BackupPhase = "unlocked"
)

var backupPhases = []BackupPhase{BackupLocked, BackupStopped, BackupLaunching, BackupPrelaunch, BackupCopying, BackupQuitting, BackupUnlocked}

const (
	modeSnapshot = "snapshot"
	modeSuspend  = "suspend"
	modeStop     = "stop"
	// backupSnapshot is the snapshot that a container is read from.
	backupSnapshot = "vzdump"
)

// guestBackup is the backup of one guest. Its steps run without the lab's lock.
type guestBackup struct {
	*backup

	t *task
	g *guest
	// mode is the effective mode. A stopped guest is always backed up in stop mode.
	mode string
	ran  bool
	// restart, resume and snapshotted record what to undo after the unlock.
	restart, resume, snapshotted bool
}

// guest backs up one guest. Like PVE, it unlocks the guest before restarting it, even after an
// error.
func (b *backup) guest(t *task, vmid int) error {
	gb := &guestBackup{backup: b, t: t}
	if err := t.step(func() error { return gb.lock(vmid) }); err != nil {
		return err
	}
	err := gb.enterMode()
	if err == nil {
		err = gb.archive()
	}
	if t.isLost() {
		t.lab.locked(gb.unlock)
		return errTaskLost
	}
	if err = errors.Join(err, gb.leaveMode()); err != nil {
		return err
	}
	t.logf("INFO: Finished Backup of VM %d (00:00:01)", vmid)
	t.logf("INFO: Backup finished at %s", t.lab.clock.Now().UTC().Format(time.DateTime))
	return nil
}

// lock locks the guest and chooses the mode.
func (b *guestBackup) lock(vmid int) error {
	l := b.t.lab
	if b.g = l.guests[vmid]; b.g == nil || b.g.node != b.c.node {
		return fail("unable to find VM '%d'", vmid)
	}
	if r := l.haResource(b.g); b.backup.mode == modeStop && r != nil && r.requested() == haStarted {
		return fail("Cannot execute a backup with stop mode on a HA managed and enabled Service. Use snapshot mode or disable the Service.")
	}
	if err := b.overLimit(b.g); err != nil {
		return err
	}
	b.t.logf("INFO: Starting Backup of VM %d (%s)", vmid, b.g.kind)
	b.t.logf("INFO: Backup started at %s", l.clock.Now().UTC().Format(time.DateTime))
	b.t.logf("INFO: status = %s", b.g.status())
	if err := b.g.checkLock(); err != nil {
		return err
	}
	b.g.conf["lock"] = "backup"
	b.ran, b.mode = b.g.run != nil, b.backup.mode
	switch {
	case !b.ran:
		b.mode = modeStop
	case b.mode == modeSnapshot && b.g.kind == kindLXC && !b.canSnapshot():
		b.t.logf("INFO: mode failure - some volumes do not support snapshots")
		b.t.logf("INFO: trying 'suspend' mode instead")
		b.mode = modeSuspend
	}
	b.t.logf("INFO: backup mode: %s", b.mode)
	b.t.logf("INFO: ionice priority: 7")
	b.logVolumes(b.t, b.g, l.save(b.g))
	return nil
}

// canSnapshot considers only the volumes that the backup includes.
func (b *guestBackup) canSnapshot() bool {
	conf := maps.Clone(b.g.conf)
	maps.DeleteFunc(conf, func(key, _ string) bool {
		included, _ := inBackup(kindLXC, key, b.g.conf)
		return !included
	})
	return b.t.lab.ctHasFeature(conf, "snapshot", "")
}

func (b *guestBackup) unlock() {
	if b.g.conf["lock"] == "backup" {
		delete(b.g.conf, "lock")
	}
}

// enterMode puts the guest into the state in which it is read.
func (b *guestBackup) enterMode() error {
	if err := b.reach(BackupLocked); err != nil || !b.ran {
		return err
	}
	switch {
	case b.mode == modeStop:
		return b.shutDown()
	case b.mode == modeSuspend:
		b.t.lab.locked(b.suspend)
	case b.g.kind == kindLXC:
		b.t.lab.locked(b.snapshot)
	}
	return nil
}

func (b *guestBackup) shutDown() error {
	b.t.logf("INFO: stopping virtual guest")
	if err := b.t.pause(ctShutdown); err != nil {
		return err
	}
	if b.g.kind == kindQemu {
		b.t.vmExited(b.g)
	} else {
		b.t.lab.locked(func() { b.t.lab.setRun(b.g, nil) })
	}
	b.restart = true
	return b.reach(BackupStopped)
}

// suspend pauses a VM until its backup job has started. A container is frozen only for the final
// copy of its files, which the API does not show.
func (b *guestBackup) suspend() {
	b.t.logf("INFO: suspending guest")
	if b.g.kind == kindLXC {
		b.t.logf("INFO: resuming guest")
		b.t.logf("INFO: guest is online again after <1 seconds")
		return
	}
	if b.g.run != nil && !b.g.run.paused {
		b.g.run.paused, b.resume = true, true
	}
}

func (b *guestBackup) snapshot() {
	if b.g.snapshots[backupSnapshot] != nil {
		b.t.logf("INFO: found old vzdump snapshot (force removal)")
		b.dropSnapshot()
	}
	b.t.logf("INFO: create storage snapshot 'vzdump'")
	snap := b.g.conf.forSnapshot()
	snap["snaptime"], snap["description"] = strconv.FormatInt(b.t.lab.clock.Now().Unix(), 10), "vzdump backup snapshot"
	b.g.snapshots[backupSnapshot], b.g.conf["parent"], b.snapshotted = snap, backupSnapshot, true
}

// dropSnapshot removes the snapshot and preserves the guest's lock.
func (b *guestBackup) dropSnapshot() {
	lock := b.g.conf["lock"]
	if err := b.g.removeSnapshot(backupSnapshot); err != nil {
		b.t.logf("snapshot 'vzdump' was not (fully) removed - %s", err)
	}
	if lock != "" {
		b.g.conf["lock"] = lock
	}
}

// beginJob has QEMU read a VM's disks. A stopped VM is started for this with its CPUs paused. A VM
// that was running resumes as soon as the job has started.
func (b *guestBackup) beginJob() error {
	l, launched := b.t.lab, false
	l.locked(func() {
		if launched = b.g.run == nil; launched {
			b.t.logf("INFO: starting kvm to execute backup task")
			l.warnOfOldCertificates(b.g, b.t)
			l.lastPID += 16
			l.setRun(b.g, &guestProcess{
				pid: l.lastPID, started: l.clock.Now(), paused: true, silent: true, agent: b.g.agentEnabled(),
				files: map[string][]byte{}, execs: map[int]execResult{},
			})
		}
	})
	if launched {
		if err := b.awaitQEMU(); err != nil {
			return err
		}
	}
	b.t.logf("INFO: started backup task '%s'", newUUID())
	l.locked(b.resumeVM)
	return nil
}

// awaitQEMU waits until the QEMU that was started for the backup responds.
func (b *guestBackup) awaitQEMU() error {
	err := b.reach(BackupLaunching)
	b.t.lab.locked(func() {
		if b.g.run != nil {
			b.g.run.silent = false
		}
	})
	if err != nil {
		return err
	}
	return b.reach(BackupPrelaunch)
}

// quitQEMU stops the QEMU that was started for the backup, unless the VM has been resumed.
func (b *guestBackup) quitQEMU() error {
	l, quits := b.t.lab, false
	l.locked(func() {
		b.resumeVM()
		if quits = b.g.inPrelaunch(); quits {
			b.t.logf("INFO: stopping kvm after backup task")
			b.g.run.silent = true
		}
	})
	if !quits {
		return nil
	}
	err := b.reach(BackupQuitting)
	l.locked(func() { l.setRun(b.g, nil) })
	return err
}

func (b *guestBackup) resumeVM() {
	if b.g.run == nil || !b.g.run.paused || !b.restart && !b.resume {
		return
	}
	b.t.logf("INFO: resuming VM again after 1 seconds")
	if b.g.inPrelaunch() {
		b.t.lab.bootSystem(b.g)
	}
	b.g.run.paused, b.resume = false, false
}

// inPrelaunch reports whether QEMU is running but has not yet run the guest.
func (g *guest) inPrelaunch() bool { return g.run != nil && g.run.paused && g.run.booted.IsZero() }

// leaveMode unlocks the guest, and only then restores its power state.
func (b *guestBackup) leaveMode() error {
	l, err := b.t.lab, b.quitQEMU()
	l.locked(func() {
		if b.unlock(); b.snapshotted {
			b.t.logf("INFO: cleanup temporary 'vzdump' snapshot")
			b.dropSnapshot()
		}
	})
	if err == nil {
		err = b.reach(BackupUnlocked)
	}
	if !b.restart || b.t.isLost() {
		return err
	}
	l.locked(func() {
		if failed := b.startAgain(); failed != nil {
			b.t.logf("%s", failed)
		}
	})
	return err
}

// startAgain starts a guest that stop mode shut down, if it is stopped now, no matter who stopped
// it last.
func (b *guestBackup) startAgain() error {
	l, node, vmid := b.t.lab, b.c.node, b.g.vmid
	if b.g.run != nil {
		return nil
	}
	b.t.logf("INFO: restarting vm")
	prepare, launch := l.prepareCTStart, l.launchCT
	if b.g.kind == kindQemu {
		prepare, launch = func(node string, vmid int) error { return l.prepareStart(node, vmid, b.t) }, l.launch
	}
	if err := prepare(node, vmid); err != nil {
		return err
	}
	b.t.logf("INFO: guest is online again after 1 seconds")
	return launch(node, vmid)
}

// reach blocks if a fault holds the backup in this phase.
func (b *guestBackup) reach(phase BackupPhase) error {
	f := b.t.plan.fault
	if f == nil || !f.Hold || f.Phase != phase || f.Guest != 0 && f.Guest != b.g.vmid {
		return nil
	}
	return f.waitForRelease(b.t.ctx)
}

func (p BackupPhase) check() error {
	if p != "" && !slices.Contains(backupPhases, p) {
		return fail("task fault: unknown phase %q: a backup has %v", p, backupPhases)
	}
	return nil
}
