package network

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// foreignChanges returns the pending changes that an unfinished apply of this resource does not explain. Its own
// are those that the refresh has put into the state, and new interfaces that are exactly as planned.
func (e *networkEdit) foreignChanges(network proxmox.NetworkConfig) []pendingChange {
	current, pending := layoutOf(network), pendingChanges(network)
	own := slices.DeleteFunc(e.names(), func(name string) bool {
		prior, planned := e.prior[name], e.planned[name]
		switch {
		case !isPending(pending, name):
			return true
		case prior.Exists() && !e.isUnfinished:
			return true
		case prior.Exists():
			return current[name] != nil && !describes(prior, current[name])
		case !isOnlyStaged(pending, current[name]):
			return true
		}
		return planned.IsFullyKnown() && !describes(planned, current[name])
	})
	foreign := withoutWritesOf(pending, network, own)
	for _, change := range pending {
		if isOfRouting(change) && current[change.owners[0]] != nil {
			foreign = append(foreign, change)
		}
	}
	return foreign
}

// describeForeign returns the detail of a message about the pending changes of others.
func (e *networkEdit) describeForeign(network proxmox.NetworkConfig) string {
	var outcome, waiver string
	if e.isApplying {
		outcome = " Nothing was changed."
	}
	if e.isSingle {
		waiver = " To activate them with this change, set apply_waiting = true; before a destroy, apply that setting first."
	}
	return fmt.Sprintf("node %s has pending network changes that someone else made, or that the plan does not show, and they would be applied too.%s "+
		"Revert them in the web interface, under System > Network of the node, and plan again. Apply them there only if they "+
		"are complete: an interrupted run may have left half of a change.%s The pending changes are:\n%s", e.node, outcome, waiver, netreload.Hunks(network))
}

func (e *networkEdit) waiting(network proxmox.NetworkConfig) netreload.Waiting {
	return netreload.Waiting{Node: e.node, Hunks: netreload.Hunks(network)}
}

// hasForeignChange reports whether somebody else has changed one of the edit's own interfaces.
func (e *networkEdit) hasForeignChange(foreign []pendingChange) bool {
	return slices.ContainsFunc(e.names(), func(name string) bool { return isPending(foreign, name) })
}

// checkForeignChanges reports the pending changes of others, which the apply refuses unless apply_waiting activates them.
func (e *networkEdit) checkForeignChanges(ctx context.Context, network proxmox.NetworkConfig) {
	foreign, client := e.foreignChanges(network), e.data.Client
	if network.PendingDiff == "" || e.diags.HasError() {
		return
	}
	obstacle := run.Obstacle{
		Summary: "Cannot change the network of node " + e.node, Detail: explain.Sentence(e.describeForeign(network)),
		IsLifted: func() bool { return netreload.IsSettled(client, e.node) },
	}
	switch {
	case len(foreign) == 0:
		netreload.Settle(client, e.node)
	case e.acceptsForeign:
		netreload.Settle(client, e.node)
		if !e.isWaiverUnknown {
			netreload.Accept(ctx, e.node, e.waiting(network))
		}
		e.diags.AddWarning("The apply activates pending network changes of others",
			"Because of apply_waiting, the reload of node "+e.node+" also activates the changes below, and the plan has not checked whether they cut the node off. To avoid that, revert them in the web "+
				"interface under System > Network of the node.\n"+netreload.Hunks(network))
	case e.hasForeignChange(foreign):
		e.diags.AddError(obstacle.Summary, obstacle.Detail)
	default:
		e.leaveToApply(ctx, obstacle, e.changesNode, netreload.WaitingSummary, netreload.WaitingAdvice)
	}
}

// refuseForeign returns an error unless this resource or another one of the plan has accepted the pending changes of others.
func (e *networkEdit) refuseForeign(ctx context.Context, found proxmox.NetworkConfig, foreign []pendingChange) error {
	switch {
	case len(foreign) == 0, e.acceptsForeign:
		return nil
	case e.hasForeignChange(foreign):
		return errors.New(e.describeForeign(found))
	case e.waiting(found).IsAccepted(ctx):
		return nil
	}
	return errors.New(e.describeForeign(found) + handover.WhyNoPromises(ctx))
}

// isOnlyStaged reports whether the pending changes add all stanzas of an interface, one for each address family, or all settings of a card.
func isOnlyStaged(pending []pendingChange, each proxmox.Object) bool {
	if each["type"] == cardType {
		return hasOnlyStagedSettings(pending, each)
	}
	count := func(lines []string) int {
		return len(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.HasPrefix(line, "iface "+each["iface"]+" ") }))
	}
	var added int
	for _, change := range pending {
		added += count(change.added) - count(change.removed)
	}
	return added >= max(1, len(strings.Fields(each["families"])))
}

// isOfRouting reports whether a change has an option that no attribute manages.
func isOfRouting(change pendingChange) bool {
	return len(change.owners) > 0 && slices.ContainsFunc(change.lines(), func(line string) bool {
		option, _, _ := strings.Cut(line, " ")
		return slices.Contains(strings.Fields(routingKeys), option)
	})
}

// withoutWritesOf returns the changes that the writes of some interfaces do not explain.
func withoutWritesOf(changes []pendingChange, network proxmox.NetworkConfig, names []string) []pendingChange {
	var formerPorts []string
	for _, change := range changes {
		if len(change.owners) == 1 && slices.Contains(names, change.owners[0]) {
			formerPorts = append(formerPorts, ovsPortsIn(change.removed)...)
		}
	}
	return slices.DeleteFunc(slices.Clone(changes), func(change pendingChange) bool {
		isForeign := func(owner string) bool {
			return !slices.ContainsFunc(names, func(name string) bool {
				return owner == name || isSideEffect(change, owner, network.Interface(name), formerPorts)
			})
		}
		return !slices.ContainsFunc(change.owners, isForeign)
	})
}

// isSideEffect reports whether PVE makes a change of another interface when it writes own.
func isSideEffect(change pendingChange, other string, own proxmox.Object, formerPorts []string) bool {
	lists := func(key string) bool { return slices.Contains(strings.Fields(own[key]), other) }
	adds := func(lines ...string) bool {
		lines = append(lines, "iface "+other+" inet manual") // A network card may have had no stanza.
		return !slices.ContainsFunc(change.added, func(line string) bool { return !slices.Contains(lines, line) })
	}
	switch {
	case lists("slaves"), lists("ovs_bonds"):
		return len(change.removed) == 0 && adds("auto "+other)
	case lists("ovs_ports"):
		return len(change.removed) == 0 && adds("auto "+other, "ovs_type OVSPort", "ovs_bridge "+own["iface"])
	case lists("bridge_ports"):
		return len(change.removed) == 0 && adds()
	case slices.Contains(formerPorts, other):
		return adds() // PVE erases the settings of a port that leaves.
	case lists("ovs_bridge"):
		onlyPorts := !slices.ContainsFunc(change.lines(), func(line string) bool { return !strings.HasPrefix(line, "ovs_ports ") })
		others := slices.DeleteFunc(ovsPortsIn(change.added), func(port string) bool { return port == own["iface"] })
		return onlyPorts && slices.Equal(others, ovsPortsIn(change.removed))
	}
	return false
}

// ovsPortsIn returns the sorted ports of the ovs_ports lines.
func ovsPortsIn(lines []string) []string {
	var ports []string
	for _, line := range lines {
		if list, is := strings.CutPrefix(line, "ovs_ports "); is {
			ports = append(ports, strings.Fields(list)...)
		}
	}
	slices.Sort(ports)
	return ports
}
