package pvelab

import "time"

// StorageOp is an operation for which PVE takes a storage's lock.
type StorageOp string

const (
	// StorageAlloc creates a volume: an empty one, the target of a copy, or a linked clone.
	StorageAlloc StorageOp = "alloc"
	// StorageFree removes a volume.
	StorageFree StorageOp = "free"
	// StorageRename reassigns a volume to another guest.
	StorageRename StorageOp = "rename"
	// StorageConvert turns a volume into a template's base image.
	StorageConvert StorageOp = "convert"
	// StorageResize grows a volume. Only LVM and LVM-thin take the lock for it.
	StorageResize StorageOp = "resize"
)

// worker is the task or synchronous call whose step is running.
//
// A step holds the lab's lock and cannot wait. It adds up the time that its storage operations
// take, and the worker sleeps that long afterwards.
type worker struct {
	// taskType is empty in a synchronous call.
	taskType string
	log      logger
	// instant is set for [Lab.Do], which neither waits for a storage nor fails on its lock.
	instant bool
	delay   time.Duration
}

// storageLocks is the state of all storages' locks. The lab's lock guards it.
type storageLocks struct {
	// worker is nil between steps.
	worker *worker
	// hold is how long an operation keeps the lock, by storage ID.
	hold map[string]time.Duration
	// freeAt is the wall-clock time at which the last queued operation releases a lock.
	freeAt map[storagePlace]time.Time
	// timeouts are counted by storage ID.
	timeouts map[string]int
}

// storagePlace identifies a lock. A local storage has one on each node.
type storagePlace struct{ id, node string }

func newStorageLocks() *storageLocks {
	return &storageLocks{hold: map[string]time.Duration{}, freeAt: map[storagePlace]time.Time{}, timeouts: map[string]int{}}
}

// run runs a worker's step. The caller must hold the lab's lock throughout.
func (s *storageLocks) run(w *worker, step func() error) error {
	s.worker = w
	defer func() { s.worker = nil }()
	return step()
}

// step runs part of a task under the lab's lock.
func (t *task) step(run func() error) error {
	w := &worker{taskType: t.typ, log: t.logf, instant: t.instant}
	var err error
	t.lab.locked(func() { err = t.lab.storageLocks.run(w, run) })
	if w.delay > 0 {
		_ = t.pause(w.delay) // The step has taken effect. A stopped task ends at its next sleep.
	}
	return err
}

// do is step for a part that cannot fail.
func (t *task) do(run func()) {
	_ = t.step(func() error { run(); return nil })
}

// withoutTask runs a step of a handler with the short timeouts of a synchronous call. The step must
// hold the lab's lock throughout.
func (c *call) withoutTask(step func() error) error {
	w := &worker{log: discardLog, instant: c.instant}
	err := c.lab.storageLocks.run(w, step)
	if w.delay > 0 {
		_ = c.sleepUnlocked(w.delay) // The step has taken effect, even if the client has left.
	}
	return err
}

// logf writes to the log of the task whose step is running, if there is one.
func (l *Lab) logf(format string, a ...any) {
	if w := l.storageLocks.worker; w != nil {
		w.log(format, a...)
	}
}

// lock takes the storage's lock for one operation, or fails after ten seconds. A shared storage has
// a cluster lock, and any other a lock file on each node. It also fails if the operation could not
// reach the storage.
func (s *storage) lock(node string, op StorageOp) error {
	if err := s.toolError(); err != nil {
		return err
	}
	l := s.lab
	locks, w := l.storageLocks, l.storageLocks.worker
	if w == nil || w.instant {
		return nil
	}
	if l.faults.lockFails(s.id, op, w.taskType) {
		return s.lockTimesOut(w)
	}
	hold := locks.hold[s.id]
	if hold == 0 {
		return nil
	}
	place, now := storagePlace{s.id, s.place(node)}, time.Now().Add(l.clock.scale(w.delay))
	var wait time.Duration
	if at := locks.freeAt[place]; at.After(now) {
		wait = l.clock.unscale(at.Sub(now))
	}
	if wait > lockTimeout {
		return s.lockTimesOut(w)
	}
	if s.logWait(wait); wait > 0 && !s.shared {
		l.logf(" OK")
	}
	w.delay += wait + hold
	locks.freeAt[place] = now.Add(l.clock.scale(wait + hold))
	return nil
}

func (s *storage) lockTimesOut(w *worker) error {
	s.lab.storageLocks.timeouts[s.id]++
	s.logWait(lockTimeout)
	w.delay += lockTimeout
	if s.shared {
		return fail("cfs-lock 'storage-%s' error: got lock request timeout", s.id)
	}
	return fail("can't lock file '/var/lock/pve-manager/pve-storage-%s' - got timeout", s.id)
}

// logWait logs that the lock is busy: once for a lock file, and every second for a cluster lock.
func (s *storage) logWait(wait time.Duration) {
	if !s.shared {
		if wait > 0 {
			s.lab.logf("trying to acquire lock...")
		}
		return
	}
	for waited := time.Duration(0); waited < min(wait, lockTimeout-time.Second); waited += time.Second {
		s.lab.logf("trying to acquire cfs lock 'storage-%s' ...", s.id)
	}
}
