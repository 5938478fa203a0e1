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

// A migration may put a volume on a storage that is not configured for it. A full thin pool gives all of its guests
// I/O errors, and Proxmox VE does not prevent that. So such a storage must have room: see [proxmox.NodeStorages.Shortage].

// Arrivals returns where the planned migration puts the volumes that it copies, or nil if all stay on their storages.
// After an error, some sizes are 0.
func (c *Change) Arrivals(ctx context.Context) ([]proxmox.Arrival, error) {
	cargo, err := storageRoutes{c}.cargo(ctx)
	return storageRoutes{c}.arrivalsWith(ctx, cargo, c.Decided.StorageMap, c.Plan.Node()), err
}

// sizedVolume is a volume that a migration copies.
type sizedVolume struct {
	StoredVolume
	size codec.Size
	node string
}

// cargo returns the volumes that the migration copies, if any of them changes its storage.
func (r storageRoutes) cargo(ctx context.Context) (cargo []sizedVolume, failure error) {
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
		if size == 0 { // The state has none for an unused or held volume.
			if r.FetchedHolder != nil && r.Held[v.Slot] != "" {
				node = r.FetchedHolder.Node
			}
			listed, _, err := r.Client.Storage.Volume(ctx, node, v.Volume)
			size, failure = codec.Size(cmp.Or(listed.Size, listed.ApproximateSize, listed.Used)), errors.Join(failure, err)
		}
		cargo = append(cargo, sizedVolume{v, size, node})
	}
	return cargo, failure
}

// arrivalsWith returns where a migration with a map of storages puts the volumes on a node.
func (r storageRoutes) arrivalsWith(ctx context.Context, cargo []sizedVolume, mapped proxmox.StorageMap, node string) []proxmox.Arrival {
	own, ofClone := storageName(r.Config.Values["storage"]), ""
	if r.Unfinished() && r.Kind.Kind == guestconfig.KindVM { // The migration takes a clone to its storage.
		ofClone = cmp.Or(own, r.Defaults.Storage)
	}
	var arrivals []proxmox.Arrival
	for _, v := range cargo {
		storage := cmp.Or(mapped[v.Storage()], ofClone, v.Storage())
		if storage == v.Storage() && r.hasReplicaOn(ctx, node, storage) {
			continue
		}
		wanted := []string{v.Wanted}
		if v.Wanted == "" {
			wanted = []string{v.Storage(), own, ofClone}
		}
		isWanted := slices.Contains(wanted, storage) || slices.Contains(wanted, predict.Unnamed) // The apply plans again.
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

// hasReplicaOn reports whether a node has the guest's volumes on a storage already.
func (r storageRoutes) hasReplicaOn(ctx context.Context, node, storage string) bool {
	if storages, _ := r.Client.View.Storages(ctx, node); !storages.Named(storage).Features().Replicates {
		return false
	}
	jobs, _ := r.Client.View.ReplicationJobs(ctx) // Without them, the volumes need room.
	return slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == r.State.VMID() && job.Target == node })
}

// mapWithRoom returns the decided map of storages, or another one if that lacks room. It prefers one with room for the full
// sizes to one that only may fit. If none does, the check of the migration rejects it.
func (r storageRoutes) mapWithRoom(ctx context.Context, bySource map[string][]StoredVolume) proxmox.StorageMap {
	cargo, _ := r.cargo(ctx) // The check reports what cannot be read.
	// The map decides where a volume without a configured storage stays. The repeated plan has to agree on that, and
	// may find less free space. So only the storages' capacities count then.
	decidesResult := slices.ContainsFunc(cargo, func(v sizedVolume) bool { return v.Wanted == "" && r.Decided.StorageMap[v.Storage()] != "" })
	fits := func(gauge proxmox.Gauge, acceptsDoubt bool) func(proxmox.StorageMap) bool {
		return func(mapped proxmox.StorageMap) bool {
			return !slices.ContainsFunc(r.possibleTargets(), func(node string) bool {
				storages, _ := r.Client.View.Storages(ctx, node)
				if decidesResult {
					storages = emptied(storages)
				}
				shortage := storages.Shortage(node, r.arrivalsWith(ctx, cargo, mapped, node), gauge)
				mayLackRoom := shortage.Text != ""
				return shortage.IsCertain || (mayLackRoom && !acceptsDoubt)
			})
		}
	}
	if len(cargo) == 0 || fits(proxmox.FullSize, false)(r.Decided.StorageMap) {
		return r.Decided.StorageMap
	}
	choices := r.possibleMaps(ctx, bySource)
	best := slices.IndexFunc(choices, fits(proxmox.FullSize, false))
	if best < 0 {
		best = slices.IndexFunc(choices, fits(r.Client.View.Written(ctx), true))
	}
	return choices[max(best, 0)]
}

// possibleMaps returns the decided map of storages, followed by the others.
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

// emptied returns the storages as if nothing were on them.
func emptied(storages proxmox.NodeStorages) proxmox.NodeStorages {
	storages = slices.Clone(storages)
	for i := range storages {
		storages[i].Avail = storages[i].Total
	}
	return storages
}
