package acctest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// idsPerTest is how many VMIDs of a real node's range one test gets. The largest test creates
// twenty VMs and some unmanaged guests.
const idsPerTest = 40

// parts allocates blocks of a real node's VMID range, so that parallel tests do not compete for the
// next free VMID. Other packages' tests run in separate processes, so each block is guarded by a
// file lock.
var parts = struct {
	sync.Mutex
	taken map[int]*os.File
	// tried counts the blocks that were tried. Blocks are used in turn, because PVE's cleanup after a
	// stopped VM can hold the lock of a new VM with the same VMID for 30 seconds.
	tried int
}{taken: map[int]*os.File{}}

// takeIDs reserves a block of the range "first-last" for one test. It skips blocks that contain a
// guest, which the sweep would destroy: the guest belongs to someone else, or a test failed to
// remove it.
func (target *Target) takeIDs(t *testing.T, text string) {
	t.Helper()

	var low, high int
	if _, err := fmt.Sscanf(text, "%d-%d", &low, &high); err != nil {
		t.Fatalf("PROXMOX_VMID_RANGE %q is not of the form 20000-20999", text)
	}

	parts.Lock()
	defer parts.Unlock()
	blocks := (high - low + 1) / idsPerTest
	for range blocks {
		first := low + parts.tried%blocks*idsPerTest
		parts.tried++
		if parts.taken[first] != nil {
			continue
		}
		lock, err := tryLock(filepath.Join(os.TempDir(), fmt.Sprintf("proxmox-acctest-%d.lock", first)))
		Must(t, err)
		if lock == nil {
			continue
		}
		target.First, target.Last = first, first+idsPerTest-1
		if target.holdsGuests(t) {
			Must(t, lock.Close())
			continue
		}
		parts.taken[first] = lock
		t.Cleanup(func() { release(first) })

		return
	}
	t.Fatalf("PROXMOX_VMID_RANGE %s has no block of %d free VMIDs for this test: widen it, destroy the guests in it, or run fewer tests "+
		"in parallel (-parallel, -p)",
		text, idsPerTest)
}

func (target *Target) holdsGuests(t *testing.T) bool {
	t.Helper()
	guests, err := target.Hand.Guests(context.Background())
	Must(t, err)

	return slices.ContainsFunc(guests, func(guest byhand.Guest) bool { return target.InRange(guest.VMID) })
}

func release(first int) {
	parts.Lock()
	defer parts.Unlock()
	_ = parts.taken[first].Close()
	delete(parts.taken, first)
}
