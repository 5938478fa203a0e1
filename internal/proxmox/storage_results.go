package proxmox

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
)

// What a list of volumes costs depends on the storage. If it has a path, PVE runs qemu-img for each
// image that passes the VMID filter, and fails if one is deleted meanwhile: each guest is best
// served by a list of its own. LVM, ZFS and Ceph read all volumes whatever the filter, so guests
// share a list there.

// resultLists shares the lists from which the results of tasks are read. Unlike those of the
// [View], such a list is never older than the call.
type resultLists struct {
	mu sync.Mutex
	// callers counts the running calls of [StorageService.VolumesOf].
	callers map[resultKey]int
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
	return &resultLists{callers: map[resultKey]int{}, next: map[resultKey]*resultList{}, last: map[resultKey]*resultList{}}
}

// addCallers changes the number of callers, and returns it.
func (r *resultLists) addCallers(key resultKey, n int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.callers[key] += n
	return r.callers[key]
}

// VolumesOf lists the volumes on a storage that have a VMID in their name, bypassing the cache.
// kind is that of the guest that has the VMID now; if none has, PVE lists the volumes as a VM's.
// The list omits what the token may not see: see [View.ShowsVolumes].
func (s *StorageService) VolumesOf(ctx context.Context, node, storage string, kind guestconfig.Kind, vmid int) ([]Volume, error) {
	key := resultKey{node, storage, contentOf(kind)}
	isAlone := s.results.addCallers(key, 1) == 1
	defer s.results.addCallers(key, -1)
	listOwn := func(ctx context.Context) ([]Volume, error) { return s.listResults(ctx, key, vmid) }
	// A guest that is alone gets a list of its own anyway, without a call for the storage's type.
	if !isAlone && s.c.View.hasPath(ctx, storage) {
		return listOwn(ctx)
	}
	all, err := sharedread.AwaitOr(ctx, s.joinNextList(ctx, key, vmid), listOwn)
	var own []Volume
	for _, volume := range all {
		if int(volume.VMID) == vmid {
			own = append(own, volume)
		}
	}
	return own, err
}

// joinNextList adds a guest to the list that starts as soon as the running one, if any, has ended.
func (s *StorageService) joinNextList(ctx context.Context, key resultKey, vmid int) *sharedread.Read {
	r := s.results
	r.mu.Lock()
	defer r.mu.Unlock()
	list := r.next[key]
	if list == nil {
		var before *sharedread.Read
		if last := r.last[key]; last != nil {
			before = last.read
		}
		list = &resultList{}
		list.read = sharedread.Begin(ctx, before, func(ctx context.Context) ([]Volume, error) {
			r.mu.Lock()
			delete(r.next, key)
			r.mu.Unlock()
			return s.listResults(ctx, key, list.vmids...)
		})
		r.next[key], r.last[key] = list, list
	}
	list.vmids = append(list.vmids, vmid)
	return list.read
}

// listResults lists the volumes of one VMID or, for several, all volumes.
func (s *StorageService) listResults(ctx context.Context, key resultKey, vmids ...int) (volumes []Volume, _ error) {
	query := url.Values{"content": {key.content}}
	if len(vmids) == 1 {
		query.Set("vmid", strconv.Itoa(vmids[0]))
	}
	err := s.onContent(ctx, key.node, key.storage, func(node string) error {
		return s.c.get(ctx, at("nodes", node, "storage", key.storage, "content"), query, &volumes)
	})
	return volumes, err
}

// hasPath reports whether a storage is known to keep its volumes in a directory. It has a cache
// entry of its own, so that [View.StorageConfigs] sees a storage that the apply creates later.
func (v *View) hasPath(ctx context.Context, storage string) bool {
	configs, _ := shared(ctx, v, viewKey[[]StorageConfig]{viewID{what: "storage paths"}}, v.c.Storage.Configs) // A shared list is only slower.
	return slices.ContainsFunc(configs, func(c StorageConfig) bool { return c.Storage == storage && c.Path != "" })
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
	return onStorage("Datastore.Allocate") || (onGuest && onStorage("Datastore.Audit"))
}

// AllowsVolumesOf reports whether a storage allows the volumes of a kind of guest. If not, its
// list omits them.
func (v *View) AllowsVolumesOf(ctx context.Context, node, storage string, kind guestconfig.Kind) bool {
	storages, _ := v.Storages(ctx, node) // Without the list, nothing is known to be allowed.
	return storages.Named(storage).Allows(contentOf(kind))
}

// CheckVolumeGroup returns an error if an LVM storage is not active on a node. PVE then lists no volumes on it,
// while the list of any other type fails.
func (v *View) CheckVolumeGroup(ctx context.Context, node, storage string) error {
	storages, _ := v.Storages(ctx, node) // Without the list, [View.AllowsVolumesOf] leaves the volumes unknown.
	if storages.Named(storage).Type != "lvm" {
		return nil
	}
	storages, err := v.FreshStorages(ctx, node)
	if err == nil && !storages.Named(storage).Active {
		return fmt.Errorf("storage %s is not active on node %s, which does not find its volume group", storage, node)
	}
	return err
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
	return s.c.call(granted.guard(ctx, params), http.MethodPost, at("nodes", granted.node, "storage", storage, "content"), params, nil)
}
