package explain

import (
	"errors"
	"fmt"
	"strings"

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
			cause:   "the cluster has no node " + removed.Node,
			message: "The node was removed from the cluster, or its name is misspelled. If the configuration names it, choose another node.",
			remedy: fmt.Sprintf("To keep a guest or template that was on it, move its file from /etc/pve/nodes/%[1]s to another node's directory. "+
				"To give up all of its guests and templates, also those of other states, delete /etc/pve/nodes/%[1]s. The guide \"When a node fails or is retired\" has the steps.", removed.Node),
		}, true
	}
	return explanation{}, false
}

// UnreachableNode returns the member of the cluster that an error is due to, or "" if it has another cause.
func UnreachableNode(err error) string {
	var (
		refusal    *proxmox.OwnershipError
		response   *apierrors.Error
		connection *apierrors.ConnectionError
		called     string
	)
	switch {
	case errors.As(err, &refusal) && refusal.NoQuorum != nil:
	case errors.As(err, &refusal) && refusal.Ownership == proxmox.Unreachable && !refusal.NodeRemoved:
		return refusal.Node
	case !proxmox.IsNodeLost(err), apierrors.IsNodeRemoved(err):
	case errors.As(err, &response):
		called = response.Path
	case errors.As(err, &connection):
		called = connection.Path
	}
	_, below, _ := strings.Cut(called, "/nodes/")
	node, _, _ := strings.Cut(below, "/")
	return node
}

// RemovedNodeRemedy explains how to recover or give up the guests of a node that has left the cluster.
func RemovedNodeRemedy(node string) string {
	return fmt.Sprintf("The guests of a removed node keep their configuration files in /etc/pve/nodes/%[1]s, which no API call can change. "+
		"As root, list them with `ls /etc/pve/nodes/%[1]s/{qemu-server,lxc}`, and save a copy of the directory: it may also have templates, and guests of other states. "+
		"To keep a guest whose volumes are shared or replicated, move its file to the same directory of a node that has them, "+
		"and change its node and replication attributes. To give up the other guests, then delete /etc/pve/nodes/%[1]s: the next plan shows them as deleted. "+
		"Their volumes on shared storages stay, and can block a new guest with the same VMID until you delete them with `pvesm free`.", node)
}
