package proxmox

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// SharesStorage is like [View.IsShared], but prefers the cluster's resource list, which does not
// make the node probe its storages.
func (v *View) SharesStorage(ctx context.Context, node, storage string) (bool, error) {
	sharing, err := v.sharing(ctx)
	if isShared, listed := sharing[storage]; err != nil || listed {
		return isShared, err
	}
	return v.IsShared(ctx, node, storage)
}

// sharing reports for each storage in the cluster's resource list whether it is shared.
func (v *View) sharing(ctx context.Context) (map[string]bool, error) {
	return partOfInventory(ctx, v, sharingKey, func(i Inventory) map[string]bool { return i.shared })
}

// areLocal reports whether all volumes are known to be on storages that are not shared.
func (v *View) areLocal(ctx context.Context, volids []string) bool {
	sharing, _ := v.sharing(ctx) // A storage that is not listed may be shared.
	return !slices.ContainsFunc(volids, func(volid string) bool {
		isShared, isListed := sharing[codec.Disk{Volume: volid}.Storage()]
		return isShared || !isListed
	})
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

// SnapshotsByVolume is the cached form of [GuestService.SnapshotsByVolume]. The snapshots are sections of the guest's
// configuration file, whose digest covers them. So the result misses none that the argument config had. It is shared and
// must not be modified.
func (v *View) SnapshotsByVolume(ctx context.Context, config *guestconfig.Config) (map[string][]string, error) {
	key := viewKey[map[string][]string]{viewID{what: "snapshots", node: config.Node, id: fmt.Sprint(config.VMID, " ", config.Digest), ttl: runTTL}}
	return shared(ctx, v, key, func(ctx context.Context) (map[string][]string, error) {
		return v.c.Guests(config.Kind).SnapshotsByVolume(ctx, config.Node, config.VMID)
	})
}

// SnapshotVolumes is the cached form of [GuestService.SnapshotVolumes]. The result is shared and must not be modified.
func (v *View) SnapshotVolumes(ctx context.Context, guest Guest, snapshot Snapshot) ([]string, error) {
	key := viewKey[[]string]{viewID{what: "snapshot", node: guest.Node, id: fmt.Sprint(guest.VMID, " ", snapshot.Name, " ", snapshot.Time)}}
	return shared(ctx, v, key, func(ctx context.Context) ([]string, error) {
		return v.c.Guests(guest.GuestKind()).SnapshotVolumes(ctx, guest.Node, guest.VMID, snapshot.Name)
	})
}

// ForeignUse is a volume of one guest in a slot of another.
type ForeignUse struct {
	Volume, Slot string
	// User has the volume in Slot. If Slot is "", it could not be read, and only may have the volume.
	User KnownGuest
	// ownedOn is the node of the guest that owns the volume, or "" if that does not refer to it.
	ownedOn string
}

func (u ForeignUse) String() string {
	if u.Slot == "" {
		return fmt.Sprintf("%s may be in use by %s, which cannot be read", u.Volume, u.User.Describe())
	}
	return fmt.Sprintf("%s is in use by %s (%s)", u.Volume, u.User.Describe(), u.Slot)
}

// foreignUsesTTL is longer than [viewTTL], because the list costs a call for each guest that was not just refreshed.
// Volumes are deleted on its word, so it must not last for a whole apply.
const foreignUsesTTL = 2 * time.Minute

// useSurvey is what the guests of one node, or of all nodes, have attached.
type useSurvey struct {
	// byOwner has the uses of other guests' volumes, by the owner's VMID.
	byOwner map[int][]ForeignUse
	// isLocal is set for the guests whose volumes no other node can reach.
	isLocal map[int]bool
	// unread has the guests whose read has failed, sorted, except those that the token may not read.
	unread []unreadGuest
}

type unreadGuest struct {
	Resource
	// hasLeft is set if the guest is no longer on its node.
	hasLeft bool
}

// allNodes stands for the node of a [useSurvey] of the whole cluster.
const allNodes = ""

// ForeignUses returns where other guests have attached the volumes of a guest. The guests are read once for all callers,
// and only those of its node if it has no shared volume, or if the caller needs only some local ones. Those that cannot be
// read are omitted.
func (v *View) ForeignUses(ctx context.Context, owner int, needed ...string) ([]ForeignUse, error) {
	node, err := v.Locate(ctx, owner)
	if err != nil {
		return nil, err
	}
	ctx, end := v.BeginScan(ctx)
	defer end()
	survey, err := v.surveyUses(ctx, node)
	isLocal := survey.isLocal[owner] || (len(needed) > 0 && v.areLocal(ctx, needed))
	if err == nil && !isLocal {
		survey, err = v.surveyUses(ctx, allNodes)
	}
	// A volume that its owner does not refer to outlives it.
	return slices.DeleteFunc(slices.Clone(survey.byOwner[owner]), func(use ForeignUse) bool { return use.ownedOn == "" || !v.reaches(ctx, use, use.ownedOn) }), err
}

// ForeignUsesOf is like [View.ForeignUses] for some of a VMID's volumes that a node has, whether or
// not their owner refers to them.
func (v *View) ForeignUsesOf(ctx context.Context, node string, owner int, volids []string) ([]ForeignUse, error) {
	survey, err := v.surveyUses(ctx, v.scopeOf(ctx, node, volids))
	return v.usesAmong(ctx, survey.byOwner[owner], node, volids), err
}

// UsesBeforeDeletion is [View.ForeignUsesOf] under [View.ForDeletion]. A volume without a known use gets one without a
// slot if a guest that can reach it cannot be read. Parallel deletions share the reads, but not their result, which may
// rest on reads that are too early for the later deletion.
func (v *View) UsesBeforeDeletion(ctx context.Context, node string, owner int, volids []string) ([]ForeignUse, error) {
	scope := v.scopeOf(ctx, node, volids)
	ctx, end := v.BeginScan(v.ForDeletion(ctx))
	defer end()
	survey, err := v.readUses(ctx, scope)
	uses := v.usesAmong(ctx, survey.byOwner[owner], node, volids)
	for _, guest := range survey.unread {
		if guest.VMID == owner || (guest.hasLeft && v.hasLeftWithout(ctx, guest.Resource, volids)) {
			continue
		}
		for _, volid := range volids {
			possible := ForeignUse{Volume: volid, User: guest.knownAs(guest.name, guest.template)}
			if !slices.ContainsFunc(uses, func(use ForeignUse) bool { return use.Volume == volid }) && v.reaches(ctx, possible, node) {
				uses = append(uses, possible)
			}
		}
	}
	return uses, err
}

// hasLeftWithout reports whether a guest that has left its node is gone, or has none of the volumes on its new one.
func (v *View) hasLeftWithout(ctx context.Context, guest Resource, volids []string) bool {
	config, err := v.c.ConfigElsewhere(ctx, guest)
	if err != nil || config == nil {
		return err == nil
	}
	return !slices.ContainsFunc(slices.Collect(maps.Values(config.Volumes())), func(volid string) bool { return slices.Contains(volids, volid) })
}

// scopeOf returns the node whose guests can reach some volumes of a node, or [allNodes].
func (v *View) scopeOf(ctx context.Context, node string, volids []string) string {
	if v.areLocal(ctx, volids) {
		return node
	}
	return allNodes
}

// usesAmong returns the uses that may be of some volumes of a node.
func (v *View) usesAmong(ctx context.Context, uses []ForeignUse, node string, volids []string) []ForeignUse {
	return slices.DeleteFunc(slices.Clone(uses), func(use ForeignUse) bool { return !slices.Contains(volids, use.Volume) || !v.reaches(ctx, use, node) })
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

func (v *View) surveyUses(ctx context.Context, node string) (useSurvey, error) {
	key := viewKey[useSurvey]{viewID{what: "foreign uses", node: node, ttl: foreignUsesTTL, showsUsers: true}}
	return surveyed(ctx, v, key, func(ctx context.Context) (useSurvey, error) { return v.readUses(ctx, node) })
}

func (v *View) readUses(ctx context.Context, node string) (useSurvey, error) {
	guests, err := v.Guests(ctx)
	if err != nil {
		return useSurvey{}, err
	}
	guests = slices.DeleteFunc(slices.Clone(guests), func(guest Resource) bool { return node != allNodes && guest.Node != node })
	var mu sync.Mutex
	configs := map[int]*guestconfig.Config{}
	var unread []unreadGuest
	read := func(guest Resource) {
		var config *guestconfig.Config
		var err error
		if !v.c.wire.IsUnresponsive(ctx, guest.Node) {
			config, err = v.scannedConfig(ctx, guest)
		}
		mu.Lock()
		defer mu.Unlock()
		if err == nil && config != nil {
			configs[guest.VMID] = config
		} else if !apierrors.IsPermission(err) {
			unread = append(unread, unreadGuest{guest, apierrors.IsNotFound(err)})
		}
	}
	readEach(guests, read) // One that is listed as a template may be a later guest with its VMID.
	slices.SortFunc(unread, func(a, b unreadGuest) int { return a.VMID - b.VMID })
	survey := useSurvey{byOwner: v.usesByOwner(ctx, guests, configs), isLocal: map[int]bool{}, unread: unread}
	for vmid, config := range configs {
		survey.isLocal[vmid] = v.areLocal(ctx, slices.Collect(maps.Values(config.Volumes())))
	}
	return survey, nil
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
