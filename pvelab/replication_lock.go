package pvelab

import "time"

// A replication run has its guest's migration lock. Migrations, rollbacks, deletions of snapshots and schedule_now wait
// for that lock until lockTimeout. An ordinary run ends sooner, so the lab lets them wait only for a slow one.

// SlowReplication makes a replication job's later runs take the simulated duration d, during which they have the
// guest's migration lock and other jobs wait. Zero clears the fault. The job need not exist yet.
func (f *Faults) SlowReplication(id string, d time.Duration) {
	f.lab.locked(func() { f.lab.replicationTimes[id] = d })
}

// hasSlowRun reports whether a slow run has a guest's migration lock.
func (l *Lab) hasSlowRun(vmid int) bool {
	for _, j := range l.replications {
		if j.guest == vmid && j.busy && j.takes > replicationTime {
			return true
		}
	}
	return false
}

// awaitMigrationLock fails if a run keeps a guest's migration lock for too long. The caller must hold the lab's lock,
// which sleep has to release.
func (l *Lab) awaitMigrationLock(vmid int, sleep func(time.Duration) error) error {
	for waited := time.Duration(0); l.hasSlowRun(vmid); waited += time.Second {
		if waited >= lockTimeout {
			return fail("can't lock file '/var/lock/pve-manager/pve-migrate-%d' - got timeout", vmid)
		}
		if err := sleep(time.Second); err != nil {
			return err
		}
	}
	return nil
}

// awaitMigrationLock is [Lab.awaitMigrationLock] for a task, which does not hold the lab's lock.
func (t *task) awaitMigrationLock(vmid int) error {
	t.lab.mu.Lock()
	defer t.lab.mu.Unlock()
	return t.lab.awaitMigrationLock(vmid, func(d time.Duration) error {
		t.lab.mu.Unlock()
		defer t.lab.mu.Lock()
		return t.pause(d)
	})
}
