package explain

import (
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// removedNode explains a call to a node that has left the cluster.
func removedNode(err error) (explanation, bool) {
	var (
		refusal *proxmox.OwnershipError
		removed *apierrors.NodeRemovedError
	)
	switch {
	case errors.As(err, &refusal) && refusal.NodeRemoved:
		return explanation{cause: "node " + refusal.Node + " was removed from the cluster", remedy: RemovedNodeRemedy(refusal.Node)}, true
	case errors.As(err, &removed):
		return explanation{
			cause:  "the cluster has no node " + removed.Node,
			remedy: "The node was removed from the cluster, or its name is misspelled. If the configuration names it, choose another node. " + RemovedNodeRemedy(removed.Node),
		}, true
	}
	return explanation{}, false
}

// RemovedNodeRemedy explains how to recover or give up the guests of a node that has left the cluster.
func RemovedNodeRemedy(node string) string {
	return fmt.Sprintf("The guests of a removed node keep their configuration files in /etc/pve/nodes/%[1]s, which no API call can change. "+
		"To keep a guest whose volumes are shared or replicated, move its file from qemu-server or lxc to the same directory of another node, as root, "+
		"and set its node attribute accordingly. To give up the other guests, then delete /etc/pve/nodes/%[1]s: the next plan shows them as deleted. "+
		"Their volumes on shared storages stay, and can block a new guest with the same VMID until you delete them with `pvesm free`.", node)
}
