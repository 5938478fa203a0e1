package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Remains are the HA resource, replication jobs and replicas that stay in PVE when a guest's configuration file is
// deleted. Volumes on shared storages are not included. No guest has the VMID any more, so nothing proves who owns
// the remains, and the provider only reports them.
type Remains struct {
	proxmox.Bindings
	// Replicas describes each volume on the nodes' ZFS pools that has the deleted guest's VMID.
	Replicas []string
}

// FindRemains returns the [Remains] of a VMID that no guest has, as far as the token can see them. It searches for
// replicas on the given nodes, and on the source and target nodes of the VMID's replication jobs.
func FindRemains(ctx context.Context, c *proxmox.Client, vmid int, nodes []string) (Remains, error) {
	bindings, err := c.View.Bindings(ctx, vmid)
	remains := Remains{Bindings: bindings}
	nodes = slices.Clone(nodes)
	for _, job := range bindings.Jobs {
		nodes = append(nodes, job.Source, job.Target)
	}
	if err != nil || len(nodes) == 0 {
		return remains, err
	}
	storages, err := c.View.StorageConfigs(ctx)
	for _, node := range slices.Compact(slices.Sorted(slices.Values(nodes))) {
		for _, storage := range storages {
			isOffered := c.View.Offers(ctx, node, storage.Storage, "images") || c.View.Offers(ctx, node, storage.Storage, "rootdir")
			if isOffered && proxmox.FeaturesOf(storage.Type).Replicates {
				remains.Replicas = append(remains.Replicas, replicasOn(ctx, c, node, storage.Storage, vmid)...)
			}
		}
	}
	return remains, err
}

// replicasOn describes the volumes with a VMID on a storage, if the storage can be listed. If the cached list has
// such a volume, the storage is listed again, because the cached list may be older than a destroy.
func replicasOn(ctx context.Context, c *proxmox.Client, node, storage string, vmid int) (replicas []string) {
	isReplica := func(v proxmox.Volume) bool {
		return int(v.VMID) == vmid && !(codec.Disk{Volume: v.VolID}).IsCloudInit()
	}
	if volumes, _ := c.View.Files(ctx, node, storage, ""); !slices.ContainsFunc(volumes, isReplica) {
		return nil
	}
	volumes, _ := c.Storage.Content(ctx, node, storage, "")
	for _, volume := range volumes {
		if isReplica(volume) {
			replicas = append(replicas, volume.VolID+" on "+node)
		}
	}
	slices.Sort(replicas)
	return replicas
}

// IsEmpty reports whether nothing remains.
func (r Remains) IsEmpty() bool { return r.Bindings.IsEmpty() && len(r.Replicas) == 0 }

// Describe returns a list of the remains for a message, each with the command that removes it.
func (r Remains) Describe() string {
	var lines []string
	if r.HAResource != "" {
		lines = append(lines, fmt.Sprintf("  - The HA resource %s. Remove it with `ha-manager remove %[1]s`.", r.HAResource))
	}
	for _, job := range r.Jobs {
		lines = append(lines, fmt.Sprintf("  - The replication job %s. Remove it with `pvesr delete %[1]s --force`, which keeps the replicas.", job.ID))
	}
	if len(r.Replicas) > 0 {
		lines = append(lines, fmt.Sprintf("  - The replicas %s. They may be the last copy of the guest's data. On their node, "+
			"keep each by giving it a name without the VMID with `zfs rename`, or delete it with `pvesm free`.", strings.Join(r.Replicas, ", ")))
	}
	return strings.Join(lines, "\n")
}
