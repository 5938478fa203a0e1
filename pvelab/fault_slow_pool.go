package pvelab

import "fmt"

// SlowPool simulates load on the pool of a ZFS storage. Passing false removes the load. It fails if
// id is not a ZFS storage.
//
// PVE allows ZFS ten seconds in a synchronous call and minutes in a task, so a call that allocates
// or frees a volume without a task times out. The lab fails it immediately, without waiting. A VM's
// new volume is still created, and no configuration refers to it. [Lab.Do] is not affected.
func (f *Faults) SlowPool(id string, slow bool) error {
	f.lab.mu.Lock()
	defer f.lab.mu.Unlock()
	s := f.lab.storages[id]
	if s == nil || s.kind != typeZFS {
		return fmt.Errorf("no ZFS storage %q", id)
	}
	s.slow = slow
	return nil
}

// PoolTimeouts returns how many calls have timed out on a storage because of [Faults.SlowPool].
func (f *Faults) PoolTimeouts(id string) int {
	f.lab.mu.Lock()
	defer f.lab.mu.Unlock()
	if s := f.lab.storages[id]; s != nil {
		return s.timeouts
	}
	return 0
}

// timesOut reports whether an operation on the storage times out, and counts the timeout.
func (s *storage) timesOut() bool {
	if w := s.lab.storageLocks.worker; !s.slow || w == nil || w.taskType != "" || w.instant {
		return false
	}
	s.timeouts++
	return true
}

// allocTimeout returns the error of a slow pool when a volume is allocated.
func (s *storage) allocTimeout(node string, name volumeName, size int64) error {
	if name.format == "subvol" {
		return fail("command 'zfs create -o 'acltype=posixacl' -o 'xattr=sa' -o 'refquota=%dk' %s' failed: got timeout", size>>10, s.dataset(name))
	}
	s.put(node, name, size)
	return fail("timeout: no zvol device link for '%s' found after 10 sec.", name.file)
}
