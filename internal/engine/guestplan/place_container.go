package guestplan

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A container's migration restarts it. So one that HA or an operator has moved is migrated back only on request.

// restartsUnasked returns whether the migration to its configured place would restart a container, although neither an
// edit nor the reboot attribute asks for that.
func (n nodePlan) restartsUnasked(ctx context.Context) predict.Fact {
	keepsRunning := guests.WasSeenUp(n.State) && !guests.Stops(n.Config, n.State) && guests.HAPower(n.Config) != guests.PowerStopped
	switch {
	case n.Kind.Kind != guestconfig.KindContainer, !keepsRunning, n.Unfinished():
		return predict.No
	case n.Config.Reboot() == guestschema.RebootAuto, n.isPlaceEdited(ctx):
		return predict.No
	case n.HasUnknownPower():
		return predict.Maybe
	}
	return predict.Yes
}

// isPlaceEdited reports whether node or allowed_nodes was edited since an apply last left the container in its place.
func (n nodePlan) isPlaceEdited(ctx context.Context) bool {
	node, home := n.Config.Node(), guests.PrivateHome.Get(ctx, n.Private, n.Diags)
	switch {
	case n.Differs("allowed_nodes"):
		return true
	case node == "":
		return false
	case home == nil:
		return true
	case home.Node == "" && len(n.Config.AllowedNodes()) > 0: // Beside that list, any node may have been configured.
		return false
	}
	return node != home.Node && !slices.Contains(home.Left, node)
}

// warnOfStay warns that a container stays on the node to which HA or an operator has moved it.
func (n nodePlan) warnOfStay() {
	if n.isInDestroy() {
		return
	}
	n.Diags.AddAttributeWarning(settings.At("node"), "A container that was moved is not migrated back, because that would restart it",
		fmt.Sprintf("%s keeps running on %s. To let the apply migrate it back, set reboot = %q. To keep it there, %s.",
			consequences.Capitalized(n.who()), n.State.Node(), guestschema.RebootAuto, n.HowToStay()))
}

// planHome decides what the apply records as a container's home, unless the container stays out of its place.
func (n nodePlan) planHome() {
	node := n.Config.Node()
	isInPlace := node == "" || n.Plan.Node() == node || slices.Contains(n.Config.AllowedNodes(), n.Plan.Node())
	if n.Kind.Kind == guestconfig.KindContainer && isInPlace {
		n.Decided.Home = &guests.Home{Node: node}
	}
}
