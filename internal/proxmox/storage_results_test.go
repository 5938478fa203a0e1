package proxmox

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// TestOneListServesManyGuests lets nine guests ask while the list of a tenth is being read, which
// is too old for them.
func TestOneListServesManyGuests(t *testing.T) {
	t.Parallel()
	const list = "GET /nodes/pve1/storage/ceph/content"
	var volumes []string
	for vmid := 100; vmid < 110; vmid++ {
		volumes = append(volumes, fmt.Sprintf(`{"volid":"ceph:vm-%d-disk-0","vmid":%[1]d}`, vmid))
	}
	reading, release := make(chan struct{}), make(chan struct{})
	first := data("[" + volumes[0] + "]")
	first.before = func() {
		close(reading)
		<-release
	}
	pve := newRecordedPVE(t).on(list, first, data("["+strings.Join(volumes, ",")+"]"))
	s := pve.client(t).Storage
	var asking sync.WaitGroup
	for vmid := 100; vmid < 110; vmid++ {
		asking.Go(func() {
			got, err := s.VolumesOf(t.Context(), "pve1", "ceph", guestconfig.KindVM, vmid)
			if err != nil || len(got) != 1 || int(got[0].VMID) != vmid {
				t.Errorf("VM %d got %v, %v", vmid, got, err)
			}
		})
		<-reading
	}
	for joined := 0; joined < 9; time.Sleep(time.Millisecond) {
		s.results.mu.Lock()
		if next := s.results.next[resultKey{"pve1", "ceph", "images"}]; next != nil {
			joined = len(next.vmids)
		}
		s.results.mu.Unlock()
	}
	close(release)
	asking.Wait()
	if lists := pve.count(list); lists != 2 {
		t.Errorf("got %d lists, want 2", lists)
	}
}
