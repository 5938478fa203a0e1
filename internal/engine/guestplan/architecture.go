package guestplan

import (
	"cmp"
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// LoadARMNodes records the cluster's ARM nodes for the prediction and the apply of a VM. All plans of a run share one read.
func (d *Draft) LoadARMNodes(ctx context.Context) {
	if d.Client != nil && d.Kind.Kind == guestconfig.KindVM {
		d.Decided.ARMNodes, _ = d.Client.View.ARMNodes(ctx) // The checks report the error.
	}
}

// IsOnARMNode reports whether the guest's planned node is an ARM node. An existing guest whose node is yet to be
// chosen stays on its architecture.
func (c *Change) IsOnARMNode() bool {
	if node := c.Plan.Node(); node != "" {
		return c.Decided.IsARMNode(node)
	}
	return c.Decided.IsARMNode(c.State.Node())
}

// IsForCandidate reports whether the node that is checked is one of those among which the apply chooses.
func (c *Change) IsForCandidate() bool { return c.prediction.isForCandidate }

// allowsBothArchitectures reports whether the node of a new guest depends on its system. No node is planned
// before that is known, because the plan that the apply repeats could not change it.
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

// suitableNode returns the first that has the guest's architecture of the provider's default node, the usual one, and
// the other allowed ones. system is the architecture of the guest's source, or "" if nothing tells it.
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
