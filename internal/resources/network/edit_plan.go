package network

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// readInPlan reads the node's network, or adds an error.
func (e *networkEdit) readInPlan(ctx context.Context) (_ proxmox.NetworkConfig, isRead bool) {
	network, err := e.data.Client.View.NetworkConfig(ctx, e.node)
	if err == nil && network.PendingDiff != "" { // In an apply, that may have been another resource's change.
		network, err = netreload.Read(ctx, e.data.Client, e.node)
	}
	explain.AddError(e.diags, "read the network of node "+e.node, err)
	return network, err == nil
}

// checkNetwork reports what would fail or do harm on the node. The plan that the apply repeats judges a network with unknown values.
func (e *networkEdit) checkNetwork(ctx context.Context, network proxmox.NetworkConfig) {
	e.checkForeignChanges(ctx, network)
	current := layoutOf(network)
	e.checkCards(current)
	changes := e.changesOf(current)
	final := current.with(changes)
	if e.isKnown() && !e.diags.HasError() {
		e.checkRules(ctx, current, final)
	}
	if !e.allowsLockout && !e.diags.HasError() {
		e.refuseLockout(ctx, network)
	}
	if e.diags.HasError() {
		return
	}
	if !e.isKnown() {
		e.checkEndOfFiltering(ctx, current, final) // The apply does not plan a guest again that stays as it is.
		return
	}
	if e.allowsLockout {
		e.warnOfLostAddresses(ctx, network, final)
		e.warnOfLostDHCP(current)
	}
	if len(changes) == 0 {
		return
	}
	e.warnOfTypos(current, changes)
	e.warnOfSecondStanzas(current)
	e.refuseDeletedLines(current, changes)
	e.refuseSubnetsOfDeletedBridges(ctx, network, current, changes)
	guests := e.readGuests(ctx, current, final)
	e.checkAddresses(ctx, current, final, guests)
	before, after := e.modelOf(ctx, current), e.modelOf(ctx, final)
	e.refuseUntaggedGuests(ctx, before, after, guests)
	e.warnOfGuests(ctx, before, after, guests)
}

func (e *networkEdit) isKnown() bool {
	return !slices.ContainsFunc(e.planned.names(), func(name string) bool { return !e.planned[name].IsFullyKnown() })
}

const changeInOneReload = `manage the interfaces with proxmox_node_network, which reloads once: see "Move the node's address" in the guide "Bridges, VLANs and SDN".`

// leaveToApply warns of an obstacle that another resource of the run may yet lift. isTooLate makes it an error, for the
// half of a replacement that the apply would reject after the old interfaces are gone, whatever the other plans do.
func (e *networkEdit) leaveToApply(ctx context.Context, obstacle run.Obstacle, isTooLate bool, summary, advice string) {
	if isTooLate {
		e.diags.AddError(obstacle.Summary, obstacle.Detail+"\n\nThe replacement deletes first, so remove the cause in an earlier apply.")
		return
	}
	if obstacle.IsLifted() {
		return
	}
	e.data.Run().RecordObstacle(obstacle)
	if !handover.IsRepeated(ctx) {
		e.diags.AddWarning(summary, obstacle.Detail+"\n\n"+advice)
	}
}

// checkRules reports a network that PVE would reject. If a rule involves an interface that another resource may manage,
// the CLI may plan that one later, so the apply decides. It alone judges the deletion of a single interface.
func (e *networkEdit) checkRules(ctx context.Context, current, final layout) {
	if e.isSingle && e.isRemoved(e.names()[0]) {
		return
	}
	broken := slices.DeleteFunc(final.violationsSince(current), func(each violation) bool { return e.mayBeRepaired(final, each) })
	if len(broken) == 0 {
		return
	}
	var problems []string
	for _, each := range broken {
		problems = append(problems, each.text)
	}
	const warning = "The apply fails unless another network interface changes first"
	own := e.names()
	isOwn := func(each violation) bool {
		return slices.Contains(own, each.between[0]) && slices.Contains(own, each.between[1])
	}
	obstacle := run.Obstacle{
		Summary: "Proxmox VE would reject the resulting network of node " + e.node, Detail: strings.Join(problems, "\n"),
		IsLifted: func() bool {
			return !slices.ContainsFunc(broken, func(each violation) bool { return !e.mayBeRepaired(final, each) })
		},
	}
	switch {
	case e.isSingle:
		e.diags.AddWarning(warning,
			"On node "+e.node+", "+obstacle.Detail+"\n\nMake that change in an earlier apply, or refer to its resource. To change both at once, "+changeInOneReload)
	case slices.ContainsFunc(broken, isOwn):
		e.diags.AddError(obstacle.Summary, obstacle.Detail)
	default:
		e.leaveToApply(ctx, obstacle, e.followsDeletion, warning, "If another resource makes that change on node "+e.node+", refer to it, or name it in depends_on.")
	}
}

// mayBeRepaired reports whether another resource of the run may repair a broken rule before this edit is applied.
func (e *networkEdit) mayBeRepaired(final layout, broken violation) bool {
	view, own := e.data.Client.View, e.names()
	parent, _, _ := strings.Cut(broken.between[1], ".") // A port such as bond0.10 needs no stanza, and then has the MTU of its parent.
	return slices.ContainsFunc(append(broken.between[:], parent), func(name string) bool {
		other := view.PlannedInterfaces(e.node)[name]
		switch {
		case slices.Contains(own, name):
			return false
		case other == nil:
			return view.ChangesInterface(e.node, name) || (e.data.Run().IsDestroyed(e.idOf(name)) && !e.changesNode)
		}
		comesLater := slices.ContainsFunc(portsIn(other), func(port string) bool { return e.planned[port].Exists() && !e.prior[port].Exists() })
		return !comesLater && !slices.Contains(final.with(layout{name: other}).violations(), broken)
	})
}
