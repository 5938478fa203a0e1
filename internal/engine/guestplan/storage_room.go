package guestplan

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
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
	cargo, err := c.cargo(ctx)
	return c.arrivalsWith(ctx, cargo, c.Decided.StorageMap, c.Plan.Node()), err
}

// sizedVolume is a volume that a migration copies.
type sizedVolume struct {
	StoredVolume
	size codec.Size
}

// cargo returns the volumes that the migration copies, if any of them changes its storage.
func (c *Change) cargo(ctx context.Context) (cargo []sizedVolume, failure error) {
	volumes := c.StoredVolumes()
	for _, slot := range slices.Sorted(maps.Keys(c.Held)) {
		volumes = append(volumes, StoredVolume{codec.Disk{Volume: c.Held[slot]}, slot, storageIn(c.Kind.DeviceIn(c.Config, slot), "storage")})
	}
	changesStorage := len(c.Decided.StorageMap) > 0 || slices.ContainsFunc(volumes, StoredVolume.Leaves)
	if !changesStorage || c.Kind.IsTemplate(c.State) {
		return nil, nil
	}
	storages, err := c.Client.View.Storages(ctx, c.State.Node())
	if err != nil {
		return nil, err
	}
	for _, v := range volumes {
		isRebuiltFirst := c.Recreates() && !slices.Contains(settings.ItemsOf(c.Plan.Reinstall()["keep"]), v.Slot)
		if bool(storages.Named(v.Storage()).Shared) || v.IsCloudInit() || isRebuiltFirst || slices.Contains(guests.LeftoversIn(c.Known), v.Volume) {
			continue
		}
		size := guestconfig.SizeIn(c.Device(v.Slot))
		if size == 0 { // The state has none for an unused or held volume.
			node := c.State.Node()
			if c.FetchedHolder != nil && c.Held[v.Slot] != "" {
				node = c.FetchedHolder.Node
			}
			listed, _, err := c.Client.Storage.Volume(ctx, node, v.Volume)
			size, failure = codec.Size(cmp.Or(listed.Size, listed.ApproximateSize, listed.Used)), errors.Join(failure, err)
		}
		cargo = append(cargo, sizedVolume{v, size})
	}
	return cargo, failure
}

// arrivalsWith returns where a migration with a map of storages puts the volumes on a node.
func (c *Change) arrivalsWith(ctx context.Context, cargo []sizedVolume, mapped proxmox.StorageMap, node string) []proxmox.Arrival {
	own, ofClone := storageName(c.Config.Values["storage"]), ""
	if c.Unfinished() && c.Kind.Kind == guestconfig.KindVM { // The migration takes a clone to its storage.
		ofClone = cmp.Or(own, c.Defaults.Storage)
	}
	var arrivals []proxmox.Arrival
	for _, v := range cargo {
		storage := cmp.Or(mapped[v.Storage()], ofClone, v.Storage())
		if storage == v.Storage() && c.hasReplicaOn(ctx, node, storage) {
			continue
		}
		wanted := []string{v.Wanted}
		if v.Wanted == "" {
			wanted = []string{v.Storage(), own, ofClone}
		}
		isWanted := slices.Contains(wanted, storage) || slices.Contains(wanted, predict.Unnamed) // The apply plans again.
		arrivals = append(arrivals, proxmox.Arrival{Slot: v.Slot, Storage: storage, Size: v.size, IsWanted: isWanted})
	}
	return arrivals
}

// hasReplicaOn reports whether a node has the guest's volumes on a storage already.
func (c *Change) hasReplicaOn(ctx context.Context, node, storage string) bool {
	if storages, _ := c.Client.View.Storages(ctx, node); !storages.Named(storage).Features().Replicates {
		return false
	}
	jobs, _ := c.Client.View.ReplicationJobs(ctx) // Without them, the volumes need room.
	return slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == c.State.VMID() && job.Target == node })
}

// avoidShortage plans another map of storages if the preferred one lacks room. If all do, the check of the migration rejects it.
func (d *Draft) avoidShortage(ctx context.Context, bySource map[string][]StoredVolume) {
	cargo, _ := d.cargo(ctx) // The check reports what cannot be read.
	// The map decides where a volume without a configured storage stays. The repeated plan has to agree on that, and
	// may find less free space. So only the storages' capacities count then.
	decidesResult := slices.ContainsFunc(cargo, func(v sizedVolume) bool { return v.Wanted == "" && d.Decided.StorageMap[v.Storage()] != "" })
	hasRoom := func(mapped proxmox.StorageMap) bool {
		return !slices.ContainsFunc(d.possibleTargets(), func(node string) bool {
			storages, _ := d.Client.View.Storages(ctx, node)
			if decidesResult {
				storages = emptied(storages)
			}
			return storages.Shortage(node, d.arrivalsWith(ctx, cargo, mapped, node)) != ""
		})
	}
	if len(cargo) == 0 || hasRoom(d.Decided.StorageMap) {
		return
	}
	choices := []proxmox.StorageMap{d.Decided.StorageMap}
	for _, source := range slices.Sorted(maps.Keys(bySource)) {
		earlier := choices
		for _, target := range d.possibleStorages(ctx, bySource[source]) {
			for _, choice := range earlier {
				choice = maps.Clone(choice)
				choice[source] = target
				choices = append(choices, choice)
			}
		}
	}
	if i := slices.IndexFunc(choices, hasRoom); i >= 0 {
		d.Decided.StorageMap = choices[i]
	}
}

// possibleStorages returns the configured storages to which the migration can take all volumes of one storage.
func (c *Change) possibleStorages(ctx context.Context, volumes []StoredVolume) []string {
	return slices.DeleteFunc(c.candidatesFor(volumes), func(candidate string) bool {
		t, exists := c.transferOf(ctx, volumes, candidate)
		return !exists || !t.isNeeded && !t.keepsResult(ctx, c) || t.obstacle(ctx, c) != ""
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
