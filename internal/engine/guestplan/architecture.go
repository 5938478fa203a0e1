package guestplan

import (
	"cmp"
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// LoadARMNodes records which nodes of the cluster are ARM nodes, because both the prediction and the apply of a VM need
// to know. All plans of a run share one API call.
func (d *Draft) LoadARMNodes(ctx context.Context) {
	if d.Client != nil && d.Kind.Kind == guestconfig.KindVM {
		d.Decided.ARMNodes, _ = d.Client.View.ARMNodes(ctx) // The checks report the error.
	}
}

// IsOnARMNode reports whether the guest's planned node is an ARM node. If the node of an existing guest is yet to be
// chosen, its current node decides, because a guest keeps its architecture.
func (c *Change) IsOnARMNode() bool {
	if node := c.Plan.Node(); node != "" {
		return c.Decided.IsARMNode(node)
	}
	return c.Decided.IsARMNode(c.State.Node())
}

// IsForCandidate reports whether the checks run for one of several candidate nodes, among which the apply chooses.
func (c *Change) IsForCandidate() bool { return c.prediction.isForCandidate }

// allowsBothArchitectures reports whether allowed_nodes has both ARM and x86 nodes. The node of a new guest then
// depends on the architecture of its operating system. No node is planned until that architecture is known, because the
// plan that the CLI repeats during the apply could not change the node.
func (n nodePlan) allowsBothArchitectures() bool {
	allowed := n.Config.AllowedNodes()
	return slices.ContainsFunc(allowed, n.Decided.IsARMNode) && len(slices.DeleteFunc(slices.Clone(allowed), n.Decided.IsARMNode)) > 0
}

func (n nodePlan) architectureOfNode(node string) proxmox.Architecture {
	if n.Decided.IsARMNode(node) {
		return proxmox.ARM
	}
	return proxmox.X86
}

// architectureOf returns the architecture of a clone's source.
func (n nodePlan) architectureOf(source *guestconfig.Config) proxmox.Architecture {
	return cmp.Or(proxmox.ArchitectureNamed(source.Get("arch")), n.architectureOfNode(source.Node))
}

// suitableNode returns the first node that has the guest's architecture. It tries the provider's default node, then the
// node in the argument usual, and then the other allowed nodes. The argument system is the architecture of the guest's
// template or image, or "" if it is unknown.
func (n nodePlan) suitableNode(usual string, system proxmox.Architecture) string {
	if !n.allowsBothArchitectures() {
		return usual
	}
	nodes := append([]string{usual}, slices.Sorted(slices.Values(n.Config.AllowedNodes()))...)
	if n.allowsDefaultNode() {
		nodes = slices.Insert(nodes, 0, n.Defaults.Node)
	}
	system = cmp.Or(proxmox.ArchitectureNamed(n.Config.Text("architecture")), system)
	return nodes[max(0, slices.IndexFunc(nodes, func(node string) bool { return n.architectureOfNode(node) == system }))]
}
