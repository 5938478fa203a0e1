package guests

import (
	"cmp"
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateHome lets a container's plan tell an edit of node from a move by HA or an operator. The attribute cannot,
// because a refresh writes the actual node into it.
const PrivateHome tfbase.PrivateKey[*Home] = "home"

// Home has the values of a container's node that are no request to migrate it.
type Home struct {
	// Node is the node that the configuration named when an apply last left the container in its place, or "".
	Node string `json:"node,omitempty"`
	// Left are the nodes that the container was seen to leave since. The configuration may have named one of them
	// without an apply, because that causes no diff while the container is there.
	Left []string `json:"left,omitempty"`
}

// recordMove records the node from which HA or an operator has moved a container.
func (f *Refresh) recordMove(ctx context.Context) {
	if f.Importing || f.State.Node() == f.Inspection.Node || f.kind.Kind != guestconfig.KindContainer {
		return
	}
	home := cmp.Or(PrivateHome.Get(ctx, f.Private, f.Diags), &Home{})
	if !slices.Contains(home.Left, f.State.Node()) {
		home.Left = append(home.Left, f.State.Node())
		PrivateHome.Set(ctx, f.Private, home, f.Diags)
	}
}
