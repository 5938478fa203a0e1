package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var (
	// Stranded has the volumes that the guests of removed nodes have left on shared storages, by VMID.
	Stranded runfacts.Map[int, []string]
	// StrandedReplicas has the replicas that the guests of removed nodes have left, by VMID: see
	// [lifecycle.Remains.Replicas].
	StrandedReplicas runfacts.Map[int, []string]
)

// WarnOfRemovedNode warns of a guest whose configuration file is still in the directory of a node that was removed from
// the cluster. It names all guests in that directory, because deleting the directory also deletes the guests that are
// not in the state.
func (f *Refresh) WarnOfRemovedNode(ctx context.Context) {
	node := f.Inspection.Node
	// A failed read is ignored, because the remedy begins with listing the directory.
	listed, _ := f.Client.View.Guests(ctx)
	var others []string
	for _, guest := range listed {
		if guest.Node != node || guest.VMID == f.Guest.VMID {
			continue
		}
		name := guest.DescribeWithoutNode()
		if guest.IsKnownTemplate() {
			name += ", a template"
		}
		others = append(others, name)
	}
	detail := f.kind.Describe(f.State) + " is on node " + node + ", which has left the cluster. Its last known state is kept.\n\n" + explain.RemovedNodeRemedy(node)
	if slices.Sort(others); len(others) > 0 {
		detail += "\n\nDeleting the directory also deletes these guests and templates, whether or not they are in this state:\n" + losses.Bullets(others)
	}
	f.Diags.AddWarning("The node of a guest was removed from the cluster", detail)
}

// reportStranded reports and records the shared volumes of a guest whose configuration was deleted with the directory
// of a removed node. listed are the volumes that the token can see. The other volumes are taken from the state.
func (f *Refresh) reportStranded(ctx context.Context, listed []string) {
	view, node, vmid := f.Client.View, f.State.Node(), f.State.VMID()
	if !view.IsRemoved(ctx, node) {
		return
	}
	var unseen []string
	for _, device := range f.State.Devices() {
		volid := codec.VolumeIn(settings.TextOf(device))
		storage, _, err := codec.SplitVolID(volid)
		mayBeOwn := err == nil && codec.MayBelongTo(volid, vmid)
		if mayBeOwn && !view.IsGoneWith(ctx, node, storage) && !view.ShowsVolumes(ctx, storage, vmid, true) {
			unseen = append(unseen, volid)
		}
	}
	if slices.Sort(unseen); len(unseen) > 0 {
		f.Diags.AddWarning("The shared volumes of a removed node's guest stay on their storage",
			fmt.Sprintf("%s was on node %s, which has left the cluster. That deletes none of these volumes, and the API token cannot see whether they still exist:\n%s\n\n"+
				"The provider leaves them. If nothing needs their data, delete each with `pvesm free` on a node.", f.kind.Describe(f.State), node, losses.Bullets(unseen)))
	}
	Stranded.Put(f.Client.Facts, vmid, slices.Concat(listed, unseen))
	f.reportRemains(ctx)
}

// reportRemains warns of the HA resource, replication jobs and replicas that the guest of a removed node has left, and
// keeps the apply from allocating the guest's VMID. A failed read is an error, because the guest leaves the state after
// this refresh and is never checked again.
func (f *Refresh) reportRemains(ctx context.Context) {
	who, vmid := f.kind.Describe(f.State), f.State.VMID()
	nodes, err := f.Client.View.Nodes(ctx)
	names := make([]string, len(nodes))
	for i, node := range nodes {
		names[i] = node.Node
	}
	var remains lifecycle.Remains
	if err == nil {
		remains, err = lifecycle.FindRemains(ctx, f.Client, vmid, names)
	}
	explain.AddError(f.Diags, "check for the HA resource and the replicas of "+who, err)
	if len(remains.Replicas) == 0 {
		remains.Replicas = f.unseenReplicas(ctx, nodes)
	}
	if err != nil || remains.IsEmpty() {
		return
	}
	f.Client.IDs.Keep(vmid)
	StrandedReplicas.Put(f.Client.Facts, vmid, remains.Replicas)
	f.Diags.AddWarning("A removed node's guest has left its HA resource or replicas behind",
		fmt.Sprintf("%s was deleted with the directory of its node. The provider leaves the following, which a new guest with VMID %d would take over:\n%s\n\n"+
			"To get the guest back from its replicas instead, put a copy of its configuration file into the directory of their node before you apply.", who, vmid, remains.Describe()))
}

// unseenReplicas describes the replicas that cannot be listed, because the token lacks the privilege or a node is
// offline. It derives them from the volumes in the state.
func (f *Refresh) unseenReplicas(ctx context.Context, nodes []proxmox.Node) (replicas []string) {
	targets, vmid := ReplicaTargets(f.State), f.State.VMID()
	if len(targets) == 0 {
		return nil
	}
	isOffline := slices.ContainsFunc(nodes, func(node proxmox.Node) bool { return !node.Online() })
	online := "" // Any online node can report which storages are shared.
	if i := slices.IndexFunc(nodes, proxmox.Node.Online); i >= 0 {
		online = nodes[i].Node
	}
	config := &guestconfig.Config{Kind: f.kind.Kind, Node: online, VMID: vmid, Current: DevicesIn(f.State)}
	for _, volid := range slices.Sorted(maps.Keys(lifecycle.ReplicatedVolumes(ctx, f.Client, config))) {
		disk := codec.Disk{Volume: volid}
		if !disk.IsCloudInit() && (isOffline || !f.Client.View.ShowsVolumes(ctx, disk.Storage(), vmid, true)) {
			replicas = append(replicas, volid+" on each replication target (the provider cannot check that it exists)")
		}
	}
	return replicas
}
