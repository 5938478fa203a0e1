package guests

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateHome lets a container's plan tell an edit of node from a move by HA or an operator. The attribute cannot,
// because a refresh writes the actual node into it.
const PrivateHome tfbase.PrivateKey[*Home] = "home"

// Home is the node that a container's configuration named when an apply last left the container in its place.
type Home struct {
	// Node is "" if the configuration named none.
	Node string `json:"node,omitempty"`
	// IsAssumed is set if no apply has recorded the node, as after an import. Node is then the one that the container
	// was first seen to leave.
	IsAssumed bool `json:"assumed,omitempty"`
}

// assumeHome records the node that a container has left, unless an apply has recorded its home.
func (f *Refresh) assumeHome(ctx context.Context) {
	hasMoved := !f.Importing && f.State.Node() != f.Inspection.Node
	if hasMoved && f.kind.Kind == guestconfig.KindContainer && PrivateHome.Get(ctx, f.Private, f.Diags) == nil {
		PrivateHome.Set(ctx, f.Private, &Home{Node: f.State.Node(), IsAssumed: true}, f.Diags)
	}
}
