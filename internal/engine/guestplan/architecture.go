package guestplan

import (
	"context"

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
