package guestplan

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A migration may put a volume on a storage that is not configured for the volume. A full thin pool causes I/O errors
// in all of its guests, and Proxmox VE does not prevent that. So the plan checks that the storage has room: see
// [proxmox.NodeStorages.Shortage].

// Arrivals returns the storages and sizes of the volumes that the planned migration copies, or nil if all volumes keep
// their storages. After an error, some sizes are 0.
func (c *Change) Arrivals(ctx context.Context) ([]proxmox.Arrival, error) {
	toCopy, err := storageRoutes{c}.volumesToCopy(ctx)
	return storageRoutes{c}.arrivalsWith(ctx, toCopy, c.Decided.StorageMap, c.Plan.Node()), err
}

// sizedVolume is a volume that a migration copies, with its size and the node that it is on.
type sizedVolume struct {
	StoredVolume
	size codec.Size
	node string
}

// volumesToCopy returns the volumes that the migration copies, if any of them changes its storage.
func (r storageRoutes) volumesToCopy(ctx context.Context) (toCopy []sizedVolume, failure error) {
	volumes := r.StoredVolumes()
	for _, slot := range slices.Sorted(maps.Keys(r.Held)) {
		volumes = append(volumes, StoredVolume{codec.Disk{Volume: r.Held[slot]}, slot, storageIn(r.Kind.DeviceIn(r.Config, slot), "storage")})
	}
	changesStorage := len(r.Decided.StorageMap) > 0 || slices.ContainsFunc(volumes, StoredVolume.Leaves)
	if !changesStorage || r.Kind.IsTemplate(r.State) {
		return nil, nil
	}
	storages, err := r.Client.View.Storages(ctx, r.State.Node())
	if err != nil {
		return nil, err
	}
	for _, v := range volumes {
		isRebuiltFirst := r.Recreates() && !slices.Contains(settings.ItemsOf(r.Plan.Reinstall()["keep"]), v.Slot)
		needsNoCopy := bool(storages.Named(v.Storage()).Shared) || v.IsCloudInit()
		isDeletedFirst := isRebuiltFirst || slices.Contains(r.Known.Leftovers, v.Volume)
		if needsNoCopy || isDeletedFirst {
			continue
		}
		size, node := guestconfig.SizeIn(r.Device(v.Slot)), r.State.Node()
		if size == 0 { // The state has no size for an unused volume, or for a volume in the holder container.
			if r.FetchedHolder != nil && r.Held[v.Slot] != "" {
				node = r.FetchedHolder.Node
			}
			listed, _, err := r.Client.Storage.Volume(ctx, node, v.Volume)
			size, failure = codec.Size(cmp.Or(listed.Size, listed.ApproximateSize, listed.Used)), errors.Join(failure, err)
		}
		toCopy = append(toCopy, sizedVolume{v, size, node})
	}
	return toCopy, failure
}

// arrivalsWith returns where the volumes would be stored on a node, if the migration used the given map of storages.
func (r storageRoutes) arrivalsWith(ctx context.Context, toCopy []sizedVolume, mapped proxmox.StorageMap, node string) []proxmox.Arrival {
	own, ofClone := storageName(r.Config.Values["storage"]), ""
	// The migration takes the volumes of an unfinished clone to the VM's configured or default storage.
	if r.Unfinished() && r.Kind.Kind == guestconfig.KindVM {
		ofClone = cmp.Or(own, r.Defaults.Storage)
	}
	var arrivals []proxmox.Arrival
	for _, v := range toCopy {
		storage := cmp.Or(mapped[v.Storage()], ofClone, v.Storage())
		if storage == v.Storage() && r.hasReplicaOn(ctx, node, storage) {
			continue
		}
		wanted := []string{v.Wanted}
		if v.Wanted == "" {
			wanted = []string{v.Storage(), own, ofClone}
		}
		// An unknown storage is checked when the CLI repeats the plan during the apply.
		isWanted := slices.Contains(wanted, storage) || slices.Contains(wanted, predict.Unnamed)
		arrival := proxmox.Arrival{Slot: v.Slot, Storage: storage, Size: v.size, IsWanted: isWanted, Source: v.Volume, SourceNode: v.node, Kind: r.Kind.Kind}
		if r.mirrors(v.StoredVolume) {
			discard, _ := settings.Prop{Name: "discard"}.Get(r.Device(v.Slot))
			arrival.IsMirrored = true
			arrival.WritesZeros = discard != "on"
		} else {
			arrival.SentFrom = v.Storage()
		}
		arrivals = append(arrivals, arrival)
	}
	return arrivals
}

// hasReplicaOn reports whether replication has already copied the guest's volumes to a storage of a node.
func (r storageRoutes) hasReplicaOn(ctx context.Context, node, storage string) bool {
	if storages, _ := r.Client.View.Storages(ctx, node); !storages.Named(storage).Features().Replicates {
		return false
	}
	jobs, _ := r.Client.View.ReplicationJobs(ctx) // If the jobs cannot be read, the volumes count as needing room.
	return slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == r.State.VMID() && job.Target == node })
}

// mapWithRoom returns the migration's mapping from old to new storages. It keeps the mapping in [guests.Decision] if
// the new storages have room for the volumes. Otherwise it tries the other mappings, and prefers one with room for the
// volumes' full sizes to one where they only may fit. If none fits, it keeps the first mapping, which the check of the
// migration then rejects.
func (r storageRoutes) mapWithRoom(ctx context.Context, bySource map[string][]StoredVolume) proxmox.StorageMap {
	toCopy, _ := r.volumesToCopy(ctx) // The check reports what cannot be read.
	// The map decides where a volume without a configured storage ends up. The plan that the CLI repeats during the
	// apply has to agree on that, but may find less free space. So only the total capacities of the storages count in
	// this case.
	decidesResult := slices.ContainsFunc(toCopy, func(v sizedVolume) bool { return v.Wanted == "" && r.Decided.StorageMap[v.Storage()] != "" })
	fits := func(gauge proxmox.Gauge, acceptsDoubt bool) func(proxmox.StorageMap) bool {
		return func(mapped proxmox.StorageMap) bool {
			return !slices.ContainsFunc(r.possibleTargets(), func(node string) bool {
				storages, _ := r.Client.View.Storages(ctx, node)
				if decidesResult {
					storages = emptied(storages)
				}
				shortage := storages.Shortage(node, r.arrivalsWith(ctx, toCopy, mapped, node), gauge)
				mayLackRoom := shortage.Text != ""
				return shortage.IsCertain || (mayLackRoom && !acceptsDoubt)
			})
		}
	}
	if len(toCopy) == 0 || fits(proxmox.FullSize, false)(r.Decided.StorageMap) {
		return r.Decided.StorageMap
	}
	choices := r.possibleMaps(ctx, bySource)
	best := slices.IndexFunc(choices, fits(proxmox.FullSize, false))
	if best < 0 {
		best = slices.IndexFunc(choices, fits(r.Client.View.Written(ctx), true))
	}
	return choices[max(best, 0)]
}

// possibleMaps returns all maps of storages that the migration could use, with the decided map first.
func (r storageRoutes) possibleMaps(ctx context.Context, bySource map[string][]StoredVolume) []proxmox.StorageMap {
	choices := []proxmox.StorageMap{r.Decided.StorageMap}
	for _, source := range slices.Sorted(maps.Keys(bySource)) {
		earlier := choices
		for _, target := range r.possibleStorages(ctx, bySource[source]) {
			for _, choice := range earlier {
				if len(choices) == mapLimit {
					return choices
				}
				choice = maps.Clone(choice)
				choice[source] = target
				choices = append(choices, choice)
			}
		}
	}
	return choices
}

// mapLimit is how many maps of storages a plan tries. Their number grows exponentially with a guest's storages.
const mapLimit = 1000

// possibleStorages returns the configured storages to which the migration can take all volumes of one storage.
func (r storageRoutes) possibleStorages(ctx context.Context, volumes []StoredVolume) []string {
	return slices.DeleteFunc(r.candidatesFor(volumes), func(candidate string) bool {
		t, exists := r.transferOf(ctx, volumes, candidate)
		isAcceptable := exists && (t.isNeeded || t.keepsResult(ctx, r.Change))
		return !isAcceptable || t.obstacle(ctx, r.Change) != ""
	})
}

// emptied returns a copy of the storages in which all space is free.
func emptied(storages proxmox.NodeStorages) proxmox.NodeStorages {
	storages = slices.Clone(storages)
	for i := range storages {
		storages[i].Avail = storages[i].Total
	}
	return storages
}
