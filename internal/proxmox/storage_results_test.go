package proxmox

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

const storageConfigs = `[{"storage":"ceph","type":"rbd"},{"storage":"nas","type":"nfs","path":"/mnt/pve/nas"}]`

// TestGuestsListTheirOwnFiles lets nine guests ask while the list of a tenth is being read. They
// neither wait for it, nor make PVE open the images of other guests.
func TestGuestsListTheirOwnFiles(t *testing.T) {
	t.Parallel()
	const list = "GET /nodes/pve1/storage/nas/content"
	reading, release := make(chan struct{}), make(chan struct{})
	first := data("[]")
	first.before = func() {
		close(reading)
		<-release
	}
	pve := newRecordedPVE(t).on("GET /storage", data(storageConfigs)).on(list, first)
	for vmid := 101; vmid < 110; vmid++ {
		pve.on(list, data(fmt.Sprintf(`[{"volid":"nas:%d/vm-%[1]d-disk-0.raw","vmid":%[1]d}]`, vmid)))
	}
	s := pve.client(t).Storage
	var asking sync.WaitGroup
	defer asking.Wait()
	defer close(release)
	asking.Go(func() {
		if got, err := s.VolumesOf(t.Context(), "pve1", "nas", guestconfig.KindVM, 100); err != nil || len(got) != 0 {
			t.Errorf("VM 100 got %v, %v", got, err)
		}
	})
	<-reading
	for vmid := 101; vmid < 110; vmid++ {
		got, err := s.VolumesOf(t.Context(), "pve1", "nas", guestconfig.KindVM, vmid)
		if filter := pve.last(t, list).params.Get("vmid"); err != nil || len(got) != 1 || filter != fmt.Sprint(vmid) {
			t.Fatalf("VM %d got %v, %v, with the filter %q", vmid, got, err, filter)
		}
	}
	if lists, types := pve.count(list), pve.count("GET /storage"); lists != 10 || types != 1 {
		t.Errorf("got %d lists of volumes and %d of storages, want 10 and 1", lists, types)
	}
}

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
	pve := newRecordedPVE(t).on("GET /storage", data(storageConfigs)).on(list, first, data("["+strings.Join(volumes, ",")+"]"))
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
