package proxmox

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// A list waits for the other tasks on its storage for at most gatherPolls times gatherPoll.
const (
	gatherPoll  = 20 * time.Millisecond
	gatherPolls = 25
)

// resultLists shares the lists from which the results of tasks are read. Unlike those of the
// [View], such a list is never older than the call.
type resultLists struct {
	mu sync.Mutex
	// busy counts the running tasks whose results will be read, by node and storage.
	busy map[[2]string]int
	// next is the list that has not started yet, and last the latest one.
	next, last map[resultKey]*resultList
}

type resultKey struct{ node, storage, content string }

// resultList is one list, and the guests that it serves.
type resultList struct {
	vmids []int
	read  *sharedread.Read
}

func newResultLists() *resultLists {
	return &resultLists{busy: map[[2]string]int{}, next: map[resultKey]*resultList{}, last: map[resultKey]*resultList{}}
}

// ExpectResult announces a task whose result will be read with [StorageService.VolumesOf], so that
// other guests wait a moment and share the list. Call ended when the task has ended.
func (s *StorageService) ExpectResult(node string, storages []string) (ended func()) {
	add := func(n int) {
		s.results.mu.Lock()
		defer s.results.mu.Unlock()
		for _, storage := range storages {
			s.results.busy[[2]string{node, storage}] += n
		}
	}
	add(1)
	return func() { add(-1) }
}

// VolumesOf lists the volumes on a storage that have a VMID in their name, bypassing the cache.
// kind is that of the guest that has the VMID now; if none has, PVE lists the volumes as a VM's.
// The list omits what the token may not see: see [View.ShowsVolumes].
func (s *StorageService) VolumesOf(ctx context.Context, node, storage string, kind guestconfig.Kind, vmid int) ([]Volume, error) {
	r, key := s.results, resultKey{node, storage, contentOf(kind)}
	r.mu.Lock()
	list := r.next[key]
	if list == nil {
		var before *sharedread.Read
		if last := r.last[key]; last != nil {
			before = last.read
		}
		list = &resultList{}
		list.read = sharedread.Begin(ctx, before, func(ctx context.Context) ([]Volume, error) { return s.listResults(ctx, key) })
		r.next[key], r.last[key] = list, list
	}
	list.vmids = append(list.vmids, vmid)
	r.mu.Unlock()
	all, err := sharedread.Await[[]Volume](ctx, list.read)
	var own []Volume
	for _, volume := range all {
		if int(volume.VMID) == vmid {
			own = append(own, volume)
		}
	}
	return own, err
}

// listResults waits for more guests to join the next list, and then reads it.
func (s *StorageService) listResults(ctx context.Context, key resultKey) (volumes []Volume, _ error) {
	r := s.results
	r.mu.Lock()
	for poll := 0; poll < gatherPolls && r.busy[[2]string{key.node, key.storage}] > 0; poll++ {
		r.mu.Unlock()
		_ = s.c.Clock.Sleep(ctx, gatherPoll) // If the context has ended, the read fails.
		r.mu.Lock()
	}
	vmids := r.next[key].vmids
	delete(r.next, key)
	r.mu.Unlock()
	query := url.Values{"content": {key.content}}
	if len(vmids) == 1 {
		query.Set("vmid", strconv.Itoa(vmids[0]))
	}
	err := s.c.get(ctx, at("nodes", key.node, "storage", key.storage, "content"), query, &volumes)
	return volumes, err
}

// contentOf returns the content type of the volumes of a kind of guest.
func contentOf(kind guestconfig.Kind) string {
	if kind == guestconfig.KindContainer {
		return "rootdir"
	}
	return "images"
}

// ShowsVolumes reports whether the token may see the volumes of a VMID in a storage's list. It
// needs Datastore.Allocate, or Datastore.Audit and VM.Config.Disk on the VMID. Privileges on a
// guest, or through its pool, end when the guest is gone.
func (v *View) ShowsVolumes(ctx context.Context, storage string, vmid int, gone bool) bool {
	granted, err := v.Permissions(ctx)
	if err != nil {
		return false
	}
	onGuest := granted.Holds(GuestACLPath(vmid), "VM.Config.Disk")
	if gone {
		onGuest = granted.Below("/vms", "VM.Config.Disk")
	}
	onStorage := func(privilege string) bool { return granted.Holds("/storage/"+storage, privilege) }
	return onStorage("Datastore.Allocate") || onGuest && onStorage("Datastore.Audit")
}

// AllowsVolumesOf reports whether a storage allows the volumes of a kind of guest. If not, its
// list omits them.
func (v *View) AllowsVolumesOf(ctx context.Context, node, storage string, kind guestconfig.Kind) bool {
	storages, _ := v.Storages(ctx, node) // Without the list, nothing is known to be allowed.
	return slices.ContainsFunc(storages, func(s NodeStorage) bool { return s.Storage == storage && s.Allows(contentOf(kind)) })
}

// Recreate creates an empty raw volume under the name of one that a guest refers to. PVE rejects
// this if the volume exists.
func (s *StorageService) Recreate(ctx context.Context, volume *OwnedVolume) error {
	own, slot := volume.open()
	granted, err := own.spend()
	if err != nil {
		return err
	}
	storage, name, err := codec.SplitVolID(codec.VolumeIn(own.Config().Get(slot)))
	if err != nil {
		return err
	}
	params := url.Values{"vmid": {strconv.Itoa(granted.vmid)}, "filename": {path.Base(name)}, "size": {"4M"}, "format": {"raw"}}
	return s.c.call(wire.Guarded(ctx), http.MethodPost, at("nodes", granted.node, "storage", storage, "content"), params, nil)
}
