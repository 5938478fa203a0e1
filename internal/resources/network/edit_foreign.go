package network

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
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

func (e *networkEdit) foreignChangesError(network proxmox.NetworkConfig) error {
	var waiver string
	if e.isSingle {
		waiver = " To activate them with this change, set apply_waiting = true; before a destroy, apply that setting first."
	}
	return fmt.Errorf("node %s has pending network changes that someone else made, or that the plan does not show, and they would be applied too. "+
		"Nothing was changed. Revert them in the web interface, under System > Network of the node, and plan again. Apply them there only if they "+
		"are complete: an interrupted run may have left half of a change.%s The pending changes are:\n%s", e.node, waiver, netreload.Hunks(network))
}

// checkForeignChanges rejects a plan whose apply would refuse the pending changes of others, or names those that apply_waiting activates.
func (e *networkEdit) checkForeignChanges(ctx context.Context, network proxmox.NetworkConfig) {
	foreign, client := e.foreignChanges(network), e.data.Client
	if len(foreign) == 0 || e.diags.HasError() {
		return
	}
	if e.acceptsForeign {
		netreload.Accept(client, e.node)
		e.diags.AddWarning("The apply activates pending network changes of others",
			"Because of apply_waiting, the reload of node "+e.node+" also activates the changes below, and the plan has not checked whether they cut the node off. To avoid that, revert them in the web "+
				"interface under System > Network of the node.\n"+netreload.Hunks(network))
		return
	}
	// Another resource of the run may activate them before this one.
	pending := pendingChanges(network)
	activatesFirst := func(other proxmox.Object) bool {
		return client.View.ChangesInterface(e.node, other["iface"]) && len(withoutWritesOf(pending, network, []string{other["iface"]})) == 0
	}
	isLifted := func() bool {
		return netreload.IsAccepted(client, e.node) || slices.ContainsFunc(network.Interfaces, activatesFirst)
	}
	isOfEntry := slices.ContainsFunc(e.names(), func(name string) bool { return isPending(foreign, name) })
	if isOfEntry || !e.data.Run().Await(ctx, isLifted) {
		explain.AddError(e.diags, "change the network of node "+e.node, e.foreignChangesError(network))
	}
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
