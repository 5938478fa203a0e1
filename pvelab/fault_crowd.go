package pvelab

// cloneLimit limits the number of clones that copy disks to a storage concurrently.
type cloneLimit struct{ limit, active, refused int }

// CrowdStorage limits how many clones can copy disks to a storage at once, across all nodes.
// Further clones fail with a timeout on the storage's lock. The lab fails them immediately, without
// waiting.
func (f *Faults) CrowdStorage(id string, clones int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cloneLimits[id] = &cloneLimit{limit: clones}
}

// Refused returns how many clones have failed on a storage's limit since the last call to
// [Faults.CrowdStorage].
func (f *Faults) Refused(id string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.cloneLimits[id]; c != nil {
		return c.refused
	}
	return 0
}

// startCopy registers a disk copy to a storage, or fails if the storage is at its limit.
func (f *Faults) startCopy(id string) (end func(), err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.cloneLimits[id]
	switch {
	case c == nil:
		return func() {}, nil
	case c.active >= c.limit:
		c.refused++
		return nil, fail("cfs-lock 'storage-%s' error: got lock request timeout", id)
	}
	c.active++
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		c.active--
	}, nil
}
