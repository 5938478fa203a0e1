package pvelab

import "time"

// cleanupSeconds is how long qm cleanup waits for a VM's process to exit.
const cleanupSeconds = 30

// DelayCleanup makes "qm cleanup" ask for a VM's lock this long after the VM has stopped, which is about a second on a
// real node. If the VM runs again by then, 9.2 holds the lock until it stops, or for 30 seconds. The times are divided
// by [Options].Speed. Zero clears the fault.
func (f *Faults) DelayCleanup(delay time.Duration) {
	f.lab.locked(func() { f.lab.cleanupDelay = delay })
}

// startCleanup does what qmeventd does when a VM's process exits. The caller holds the lab's lock.
//
//nolint:contextcheck,nolintlint // The cleanup outlives the request that has stopped the VM.
func (l *Lab) startCleanup(node string, vmid int) {
	if l.cleanupDelay == 0 {
		return
	}
	ctx, delay, done := l.server.ctx, l.cleanupDelay, make(chan struct{})
	l.cleanups[vmid] = done
	l.tasks.workers.Go(func() {
		defer close(done)
		err := l.clock.Sleep(ctx, delay)
		if err == nil {
			l.locked(func() { err = l.awaitLock(ctx, vmid, false, time.Minute) })
		}
		if err != nil {
			return
		}
		defer l.locked(func() { l.locks.release(vmid, false) })
		for range cleanupSeconds {
			if !l.keepsCleanupWaiting(node, vmid) || l.clock.Sleep(ctx, time.Second) != nil {
				return
			}
		}
	})
}

// keepsCleanupWaiting reports whether a VM runs again. The cleanup expects that after a backup in stop mode.
func (l *Lab) keepsCleanupWaiting(node string, vmid int) (waits bool) {
	l.locked(func() {
		g, err := l.vmOn(node, vmid)
		waits = l.has(cleanupWaits) && err == nil && g.run != nil && g.conf["lock"] != "backup"
	})
	return waits
}

// awaitCleanup waits until a VM's latest cleanup has ended.
func (l *Lab) awaitCleanup(vmid int) {
	var done chan struct{}
	if l.locked(func() { done = l.cleanups[vmid] }); done != nil {
		<-done
	}
}
