package pvelab

import "fmt"

// SlowPool puts the pool of a ZFS storage under load, or takes the load away. ZFS has
// ten seconds in a synchronous call and minutes in a task, so a call that allocates or
// frees a volume without a task times out; the lab does not let it wait. A VM's new
// volume is made all the same, and no configuration names it. [Lab.Do] is spared.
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

// PoolTimeouts is how many calls have timed out by [Faults.SlowPool].
func (f *Faults) PoolTimeouts(id string) int {
	f.lab.mu.Lock()
	defer f.lab.mu.Unlock()
	if s := f.lab.storages[id]; s != nil {
		return s.timeouts
	}
	return 0
}

// withoutTask runs a handler's step, which keeps the lab's lock throughout, under the
// short timeouts of a synchronous call.
func (c *call) withoutTask(step func() error) error {
	c.lab.synchronous = !c.instant
	defer func() { c.lab.synchronous = false }()
	return step()
}

// timesOut reports whether what is asked of the storage takes too long, and counts it.
func (s *storage) timesOut() bool {
	if !s.slow || !s.lab.synchronous {
		return false
	}
	s.timeouts++
	return true
}

// allocTimeout fails as a slow pool does when a volume is made.
func (s *storage) allocTimeout(node string, name volumeName, size int64) error {
	if name.format == "subvol" {
		return fail("command 'zfs create -o 'acltype=posixacl' -o 'xattr=sa' -o 'refquota=%dk' %s' failed: got timeout", size>>10, s.dataset(name))
	}
	s.put(node, name, size)
	return fail("timeout: no zvol device link for '%s' found after 10 sec.", name.file)
}
