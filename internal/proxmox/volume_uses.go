package proxmox

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// SharesStorage is like [View.IsShared], but prefers the cluster's resource list, which does not
// make the node probe its storages.
func (v *View) SharesStorage(ctx context.Context, node, storage string) (bool, error) {
	found, err := v.Inventory(IgnoringNewGuests(ctx))
	if isShared, listed := found.shared[storage]; err != nil || listed {
		return isShared, err
	}
	return v.IsShared(ctx, node, storage)
}

// DiskListing is what a storage reports about a VM's volume.
type DiskListing struct {
	// Listed is set if the volume is proven to exist.
	Listed bool
	// Size is 0 if it is unknown, which it may also be for a listed volume.
	Size codec.Size
	// Missing is set only if the volume is proven not to exist for the node.
	Missing bool
}

// Disk looks up a VM's volume as a node sees it, in a cached list that serves all nodes if the
// storage is shared. A volume is missing only if an active storage does not list it now, and the
// token would see it.
func (v *View) Disk(ctx context.Context, node, volid string) (DiskListing, error) {
	const content = "images"
	storage, _, err := codec.SplitVolID(volid)
	if err != nil {
		return DiskListing{}, err
	}
	key := viewKey[map[string]codec.Size]{viewID{what: "files", node: node, id: storage + ":" + content}}
	if isShared, _ := v.SharesStorage(ctx, node, storage); isShared { // Otherwise the node's own list serves.
		key.place.node = ""
	}
	list := func(ctx context.Context) (map[string]codec.Size, error) {
		volumes, err := v.c.Storage.Content(ctx, node, storage, content)
		sizes := make(map[string]codec.Size, len(volumes))
		for _, volume := range volumes {
			sizes[volume.VolID] = codec.Size(volume.Size)
		}
		return sizes, err
	}
	sizes, err := shared(ctx, v, key, list)
	if size, listed := sizes[volid]; err != nil || listed || !v.ShowsVolumes(ctx, storage, codec.VolumeOwner(volid), false) {
		return DiskListing{Listed: listed, Size: size}, err
	}
	if v.IsGoneWith(ctx, node, storage) {
		return DiskListing{Missing: true}, nil
	}
	status, err := v.c.Storage.Status(ctx, v.NodeWith(ctx, node, storage), storage)
	switch {
	case err != nil:
		return DiskListing{}, err
	case !bool(status.Active) || !status.Allows(content):
		return DiskListing{}, fmt.Errorf("storage %s is not active on node %s, or does not allow disk images", storage, node)
	}
	sizes, err = list(ctx)
	size, listed := sizes[volid]
	return DiskListing{Listed: listed, Size: size, Missing: err == nil && !listed}, err
}

// DropDisks invalidates the cached lists of a storage.
func (v *View) DropDisks(storage string) { v.dropFiles(storage, 0) }

// SnapshotsByVolume is the cached form of [GuestService.SnapshotsByVolume]. The result is at most
// five seconds old, is shared, and must not be modified.
func (v *View) SnapshotsByVolume(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (map[string][]string, error) {
	return shared(ctx, v, snapshotsKey(node, vmid), func(ctx context.Context) (map[string][]string, error) {
		return v.c.Guests(kind).SnapshotsByVolume(ctx, node, vmid)
	})
}

// ForeignUse is a volume of one guest in a slot of another.
type ForeignUse struct {
	Volume, Slot string
	// User has the volume in Slot.
	User KnownGuest
	// ownedOn is the node of the guest that owns the volume, or "" if that does not refer to it.
	ownedOn string
}

func (u ForeignUse) String() string {
	return fmt.Sprintf("%s is in use by %s (%s)", u.Volume, u.User.Describe(), u.Slot)
}

// foreignUsesTTL is longer than [viewTTL], because the list costs a call for each guest that was not just refreshed.
// Volumes are deleted on its word, so it must not last for a whole apply.
const foreignUsesTTL = 2 * time.Minute

// ForeignUses returns where other guests have attached the volumes of a guest. All guests are read
// once for all callers. Those that cannot be read are omitted.
func (v *View) ForeignUses(ctx context.Context, owner int) ([]ForeignUse, error) {
	uses, err := v.usesByName(ctx, owner)
	// A volume that its owner does not refer to outlives it.
	return slices.DeleteFunc(uses, func(use ForeignUse) bool { return use.ownedOn == "" || !v.reaches(ctx, use, use.ownedOn) }), err
}

// ForeignUsesOf is like [View.ForeignUses] for some of a VMID's volumes that a node has, whether or
// not their owner refers to them.
func (v *View) ForeignUsesOf(ctx context.Context, node string, owner int, volids []string) ([]ForeignUse, error) {
	uses, err := v.usesByName(ctx, owner)
	return slices.DeleteFunc(uses, func(use ForeignUse) bool { return !slices.Contains(volids, use.Volume) || !v.reaches(ctx, use, node) }), err
}

// reaches reports whether a use may be of the volume that a node has. On a local storage, the same
// ID names another volume on each node.
func (v *View) reaches(ctx context.Context, use ForeignUse, node string) bool {
	if use.User.Node == node {
		return true
	}
	storage, _, _ := codec.SplitVolID(use.Volume)
	isShared, err := v.SharesStorage(ctx, node, storage)
	return isShared || err != nil
}

func (v *View) usesByName(ctx context.Context, owner int) ([]ForeignUse, error) {
	byOwner, err := shared(ctx, v, viewKey[map[int][]ForeignUse]{viewID{what: "foreign uses", ttl: foreignUsesTTL}}, v.foreignUses)
	return slices.Clone(byOwner[owner]), err
}

func (v *View) foreignUses(ctx context.Context) (map[int][]ForeignUse, error) {
	guests, err := v.Guests(ctx)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	configs := map[int]*guestconfig.Config{}
	read := func(guest Resource) {
		if v.c.wire.IsUnresponsive(ctx, guest.Node) {
			return
		}
		if config, err := v.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID); err == nil {
			mu.Lock()
			defer mu.Unlock()
			configs[guest.VMID] = config
		}
	}
	readEach(guests, read) // One that is listed as a template may be a later guest with its VMID.
	return v.usesByOwner(ctx, guests, configs), nil
}

// usesByOwner returns the uses of other guests' volumes in the configurations, by the owner's VMID. A
// volume whose owner is unknown counts for every other guest that refers to it.
func (v *View) usesByOwner(ctx context.Context, guests []Resource, configs map[int]*guestconfig.Config) map[int][]ForeignUse {
	referring := map[string][]int{}
	for vmid, config := range configs {
		for _, volid := range config.Volumes() {
			referring[volid] = append(referring[volid], vmid)
		}
	}
	byOwner := map[int][]ForeignUse{}
	for _, guest := range guests {
		config := configs[guest.VMID]
		if config == nil {
			continue
		}
		user := guest.knownAs(config.Name(), config.Template())
		volumes := config.Volumes()
		for _, slot := range slices.DeleteFunc(slices.Sorted(maps.Keys(volumes)), guestconfig.UnusedSlots.Has) {
			owners := referring[volumes[slot]]
			if owner := v.VolumeOwner(ctx, config.Node, volumes[slot]); !owner.Unknown {
				owners = []int{owner.VMID}
			}
			for _, vmid := range owners {
				use := ForeignUse{Volume: volumes[slot], Slot: slot, User: user}
				if slices.Contains(referring[use.Volume], vmid) {
					use.ownedOn = configs[vmid].Node
				}
				if vmid != 0 && vmid != guest.VMID {
					byOwner[vmid] = append(byOwner[vmid], use)
				}
			}
		}
	}
	return byOwner
}
