package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// obstacle is why a guest would not start, or why that is not known. The zero value is none.
type obstacle struct {
	text      string
	isUnknown bool
}

func problem(format string, a ...any) obstacle { return obstacle{text: fmt.Sprintf(format, a...)} }

func unknown(format string, a ...any) obstacle {
	return obstacle{text: fmt.Sprintf(format, a...), isUnknown: true}
}

// obstacleTo checks one need of a guest on one node.
func (c *Cluster) obstacleTo(ctx context.Context, g Guest, n need, node string) obstacle {
	switch n.kind {
	case needsBridge:
		return c.checkBridge(ctx, g, n, node)
	case needsProcessor:
		return c.checkArchitecture(ctx, g, node)
	case needsMapping:
		return c.checkMapping(ctx, n, node)
	case needsHardware:
		if guestconfig.IsDrive(n.key) {
			return problem("%s uses %s of the guest's own node. Remove it, or set shared = true if it is a path that every node has.", n.key, n.name)
		}
		return problem("%s uses the device %s of the guest's own node. Use a resource mapping instead.", n.key, n.name)
	case needsDeviceFile:
		return unknown("%s uses %s, and the API does not show whether a node has that device.", n.key, n.name)
	default:
		return c.checkStored(ctx, g, n, node)
	}
}

func (c *Cluster) checkStored(ctx context.Context, g Guest, n need, node string) obstacle {
	storage, found := c.checkStorage(ctx, n.storage(), n.content(), node)
	switch {
	case found.text != "", n.kind == needsStorage:
		return found
	case n.kind == needsFile:
		return c.checkFile(ctx, n, storage, node)
	case bool(storage.Shared):
		return c.checkShared(ctx, g, n, storage, node)
	case !proxmox.FeaturesOf(storage.Type).Replicates:
		return problem("%s is missing, because it is on the local storage %s. Move it to a shared storage, or to ZFS with replication.", n.key, n.storage())
	case n.isExcluded:
		return problem("%s is missing, because replication skips a volume that has replicate = false or belongs to another guest. "+
			"Replicate it, or move it to a shared storage.", n.key)
	case !slices.Contains(g.Targets, node):
		return problem("%s is missing, because it is on the local storage %s and is not replicated there. Add the node to replication, "+
			"or move the volume to a shared storage.", n.key, n.storage())
	case c.replicas == nil:
		return c.checkBase(ctx, n, node)
	}
	return c.replicas.checkTarget(ctx, g, node)
}

// checkShared requires a volume on a storage that is only marked as shared, which PVE does not verify.
func (c *Cluster) checkShared(ctx context.Context, g Guest, n need, storage proxmox.StorageConfig, node string) obstacle {
	if c.replicas == nil || !slices.Contains([]string{"dir", "btrfs", "lvm"}, storage.Type) {
		return obstacle{}
	}
	list := c.replicas.list(ctx, node, n.storage())
	switch _, exists := list.sizes[n.name]; {
	case exists:
		return obstacle{}
	case list.err != nil:
		return unknown("the volumes on %s cannot be listed: %v.", n.storage(), list.err)
	case !c.client.View.ShowsVolumes(ctx, n.storage(), g.VMID, codec.IsForeign(n.name, g.VMID)):
		return unknown("the token needs VM.Config.Disk on the owner of %s to see whether the node has that volume.", n.name)
	}
	return problem("%s is missing, although the storage %s is marked as shared. Mount the same data on every node, or move the volume.", n.key, n.storage())
}

func (c *Cluster) checkStorage(ctx context.Context, name, content, node string) (proxmox.StorageConfig, obstacle) {
	storage, isVisible, err := c.client.View.StorageConfig(ctx, name)
	switch {
	case err != nil:
		return storage, unknown("the storages cannot be listed: %v.", err)
	case !isVisible:
		return storage, unknown("the storage %s does not exist, or the token lacks Datastore.Audit on it.", name)
	case bool(storage.Disabled), len(storage.Nodes) > 0 && !slices.Contains(storage.Nodes, node):
		return storage, problem("the storage %s is not enabled. Enable it for the node.", name)
	case content != "" && !proxmox.AllowsContent(storage.Content, content):
		return storage, problem("the storage %s does not allow the content type %s. Add that to its content.", name, content)
	case c.replicas != nil:
		return storage, c.checkActive(ctx, name, node)
	}
	return storage, obstacle{}
}

func (c *Cluster) checkActive(ctx context.Context, name, node string) obstacle {
	storages, err := c.client.View.Storages(ctx, node)
	switch storage, listed := storages.Lookup(name); {
	case err != nil, !listed, storage.Unprobed:
		return unknown("the node does not report whether the storage %s is active.", name)
	case !bool(storage.Active):
		return problem("the storage %s is not active. Check its connection.", name)
	}
	return obstacle{}
}

// SeedRecipe names the section of the manual on how a VM does without its seed.
const SeedRecipe = `"Clusters without shared storage" in the guide "Cloud-init seeds"`

// checkFile requires an ISO image or snippet. A VM keeps running without it, but does not start.
func (c *Cluster) checkFile(ctx context.Context, n need, storage proxmox.StorageConfig, node string) obstacle {
	_, isPlanned := c.client.View.PlannedFile(node, n.name)
	needsNoListing := isPlanned || (bool(storage.Shared) && !c.isRefresh)
	switch {
	case c.replicas == nil && needsNoListing:
		return obstacle{}
	case n.key == SeedKey:
		return problem("the seed is missing, because it is on the local storage %s. Set seed.storage to a shared storage, or see %s.", n.storage(), SeedRecipe)
	case !c.canRead(ctx, node):
		return unknown("the node is offline.")
	}
	content := "iso"
	if !guestconfig.IsDrive(n.key) {
		content = "snippets"
	}
	files, err := c.client.View.Files(ctx, node, n.storage(), content)
	switch {
	case err != nil:
		return unknown("the files on %s cannot be listed: %v.", n.storage(), err)
	case slices.ContainsFunc(files, func(file proxmox.Volume) bool { return file.VolID == n.name }):
		return obstacle{}
	case content == "snippets" && !c.seesSnippets(ctx, n.storage()):
		return unknown("the token needs Datastore.Allocate on the storage to see the snippet %s.", n.name)
	}
	if _, isSeed := records.ParseSeed(n.name); isSeed && !bool(storage.Shared) {
		return problem("the seed of %s is missing, because it is on the local storage %s. Set the seed's storage to a shared one, or see %s.", n.key, n.storage(), SeedRecipe)
	}
	return problem("the file %s of %s is missing. Keep it on a shared storage, or remove it from the guest.", n.name, n.key)
}

func (c *Cluster) seesSnippets(ctx context.Context, storage string) bool {
	granted, err := c.client.View.Permissions(ctx)
	return err == nil && granted.Holds("/storage/"+storage, "Datastore.Allocate")
}

// checkBase requires the template of a linked clone on a replication target: ZFS receives a clone only
// where its origin is.
func (c *Cluster) checkBase(ctx context.Context, n need, node string) obstacle {
	template := codec.Disk{Volume: n.name}.BaseOwner()
	if template == 0 {
		return obstacle{}
	}
	jobs, err := c.client.View.ReplicationJobs(ctx)
	listed, isVisible, _ := c.client.View.Guest(ctx, template)
	switch {
	case err != nil, !isVisible:
		return unknown("the replication jobs of the template %d cannot be read.", template)
	case listed.Node == node, slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == template && job.Target == node }):
		return obstacle{}
	}
	return problem("%s is a linked clone, and its replication fails without the template %d. Use a full clone (linked_clone = false), "+
		"or first replicate the template to the node.", n.key, template)
}

// DelayingDrive returns the storage of a cloud-init drive that is on local ZFS, or "". No job copies that drive, and
// a start on another node waits five minutes for its device before it creates the drive again.
func (c *Cluster) DelayingDrive(ctx context.Context, g Guest) string {
	for _, n := range g.needs() {
		if n.kind != needsStorage || len(c.nodes) == 1 {
			continue
		}
		if storage, _, _ := c.client.View.StorageConfig(ctx, n.storage()); storage.Type == "zfspool" {
			return n.storage()
		}
	}
	return ""
}

// Unreplicable returns why a guest's replication jobs would fail on their targets.
func (c *Cluster) Unreplicable(ctx context.Context, g Guest) []string {
	copied := map[string]string{}
	for _, n := range g.needs() {
		if n.kind != needsVolume || n.isExcluded {
			continue
		}
		if storage, _, _ := c.client.View.StorageConfig(ctx, n.storage()); proxmox.FeaturesOf(storage.Type).Replicates {
			copied[n.key] = g.Values[n.key]
		}
	}
	g.Values = copied
	return c.checkNeeds(ctx, g, g.needs(), g.Targets).Problems
}

// checkBridge requires a bridge. PVE omits those that the token may not use, so only one that is listed on
// the guest's own node can be proven missing.
func (c *Cluster) checkBridge(ctx context.Context, g Guest, n need, node string) obstacle {
	switch has, err := c.hasBridge(ctx, node, n.name); {
	case err != nil:
		return unknown("the bridges cannot be listed: %v.", err)
	case has:
		return c.checkMTU(ctx, n, node)
	}
	if isVisible, _ := c.hasBridge(ctx, g.Node, n.name); !isVisible {
		return unknown("the bridge %s does not exist, or the token lacks SDN.Audit on it.", n.name)
	}
	return problem("the bridge %s of %s is missing. Create it on the node, and apply the network configuration.", n.name, n.key)
}

// checkMTU requires a bridge whose MTU is at least the device's.
func (c *Cluster) checkMTU(ctx context.Context, n need, node string) obstacle {
	if n.mtu == 0 {
		return obstacle{}
	}
	switch network, err := c.client.View.NetworkConfig(ctx, node); {
	case n.mtu <= proxmox.DefaultMTU:
	case err != nil:
		return unknown("the MTU of the bridge %s cannot be read: %v.", n.name, err)
	case network.PendingDiff != "":
		return unknown("the API does not show the MTU of the bridge %s while the node has pending network changes. Apply or revert them.", n.name)
	}
	if largest := c.client.View.LargestMTU(ctx, node, n.name); largest != 0 && largest < n.mtu {
		return problem("the MTU %d of %s exceeds that of the bridge %s, which is %d. Raise the bridge's MTU on the node, or lower the device's.", n.mtu, n.key, n.name, largest)
	}
	return obstacle{}
}

func (c *Cluster) hasBridge(ctx context.Context, node, name string) (bool, error) {
	if !c.canRead(ctx, node) {
		return false, errors.New("the node is offline")
	}
	bridges, err := c.client.View.Bridges(ctx, node)
	bridge, _ := bridges.Lookup(name)
	return bridge.IsUsable(), err
}

func (c *Cluster) checkMapping(ctx context.Context, n need, node string) obstacle {
	kind, name, _ := strings.Cut(n.name, "/")
	switch mapping, err := c.client.View.Object(ctx, proxmox.ObjectPath("/cluster/mapping/"+kind), "id", name); {
	case err != nil:
		return unknown("the resource mappings cannot be listed: %v.", err)
	case mapping == nil:
		return unknown("the resource mapping %s does not exist, or the token lacks Mapping.Audit on it.", name)
	case !mapping.MapsNode(node):
		return problem("the resource mapping %s of %s has no entry. Add one for the node.", name, n.key)
	}
	return obstacle{}
}
