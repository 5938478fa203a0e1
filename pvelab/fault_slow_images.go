package pvelab

import (
	"slices"
	"time"
)

// SlowImages makes a list of a storage's content take this long for each image file that passes its
// VMID filter, because PVE runs qemu-img for them one by one. The time is divided by
// [Options].Speed. Zero clears the fault.
func (f *Faults) SlowImages(each time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.imageTime = each
}

// openImages waits as long as a list takes under [Faults.SlowImages].
func (c *call) openImages(s *storage, wanted []string) error {
	f := c.lab.faults
	f.mu.Lock()
	each := f.imageTime
	f.mu.Unlock()
	if each == 0 || s.path == "" || !slices.Contains(wanted, "images") && !slices.Contains(wanted, "rootdir") {
		return nil
	}
	var total time.Duration
	for _, v := range s.at(c.node) {
		if v.content == "images" && v.belongs(c) {
			total += each
		}
	}
	if total == 0 {
		return nil
	}
	return c.sleepUnlocked(total)
}
