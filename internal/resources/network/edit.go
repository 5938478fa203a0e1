package network

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// networkEdit is the creation, update or destroy of some interfaces of a node, in one reload. The plan and the apply
// compare it with the node in the same way.
type networkEdit struct {
	data  *tfbase.ProviderData
	diags *diag.Diagnostics
	node  string
	// prior has the entries of the state, without those that are removed and kept.
	prior, planned entries
	// cleared has the cards that are planned only to remove their settings.
	cleared []string
	// isUnfinished is set if the refresh has found pending changes, a failed reload or an interface that is down.
	isUnfinished  bool
	allowsLockout bool
	isApplying    bool
	// isSingle is set for a proxmox_network_interface, and acceptsForeign if it has apply_waiting. If isWaiverUnknown is
	// set, it only may have that.
	isSingle, acceptsForeign, isWaiverUnknown bool
	// followsDeletion is set in the plan of the second half of a replacement, and changesNode if the first is on another node.
	followsDeletion, changesNode bool
	// timeout returns the resource's own timeout.
	timeout tfbase.TimeoutFunc
}

func timeoutOf(state, plan settings.Document) tfbase.TimeoutFunc {
	switch {
	case !plan.Exists():
		return state.Timeouts().Delete
	case !state.Exists():
		return plan.Timeouts().Create
	}
	return plan.Timeouts().Update
}

// newEdit returns the edit of a proxmox_node_network from a state to a plan, either of which may be empty.
func newEdit(data *tfbase.ProviderData, state, plan settings.Document, diags *diag.Diagnostics) *networkEdit {
	deciding := plan
	if !plan.Exists() {
		deciding = state
	}
	e := &networkEdit{
		data: data, diags: diags, node: deciding.Text("node"), prior: entriesOf(state), planned: entriesOf(plan), timeout: timeoutOf(state, plan),
		isUnfinished: settings.IsFalse(state.Values["applied"]), allowsLockout: settings.IsTrue(deciding.Values["allow_lockout"]),
	}
	for name, entry := range e.prior {
		if isKept(entry) && !e.planned[name].Exists() {
			delete(e.prior, name)
		}
	}
	if settings.IsUnknown(plan.Values["interfaces"]) {
		e.prior = entries{} // Nothing is known to be deleted.
	}
	e.clearRemovedCards()
	return e
}

// names returns the interfaces that the edit manages or deletes.
func (e *networkEdit) names() []string {
	names := append(e.prior.names(), e.planned.names()...)
	slices.Sort(names)
	return slices.Compact(names)
}

// deleted returns the interfaces that the edit deletes.
func (e *networkEdit) deleted() []string {
	return slices.DeleteFunc(e.prior.names(), func(name string) bool { return e.planned[name].Exists() })
}

// edited returns the interfaces that the edit may have to write.
func (e *networkEdit) edited() []string {
	return slices.DeleteFunc(e.names(), func(name string) bool {
		stays := e.prior[name].Exists() && e.planned[name].Exists()
		return stays && !e.isUnfinished && len(differences(e.prior[name], e.planned[name])) == 0
	})
}

// check runs a check on the change of one entry of a proxmox_node_network.
func (e *networkEdit) check(name string, check func(*objects.Change)) {
	var found diag.Diagnostics
	check(networkInterface.ChangeOf(e.data, e.prior[name], e.planned[name], &found))
	addAtEntry(e.diags, name, found)
}

// pathOf returns where the configuration has an interface.
func (e *networkEdit) pathOf(name string) path.Path {
	if e.isSingle {
		return path.Root("name")
	}
	return entryPath(name)
}

// idOf returns the id under which the run records the deletion of an interface.
func (e *networkEdit) idOf(name string) run.ResourceID {
	return netmodel.InterfaceID(e.node, name)
}

// actual returns an interface of the node as an entry, in the spelling of its plan. It is empty if the node lacks the interface.
func (e *networkEdit) actual(name string, current layout) settings.Document {
	if current[name] == nil {
		return settings.Document{}
	}
	known := e.planned[name]
	if !known.Exists() {
		known = blankEntry(types.StringValue(e.node), name)
	}
	return refreshed(known, current[name])
}

// refreshed returns an entry with the settings of an interface. The refresh reports those that cannot be parsed.
func refreshed(entry settings.Document, found proxmox.Object) settings.Document {
	now := networkInterface.Refreshed(entry, found, new(diag.Diagnostics))
	now.Values["node"], now.Values["applied"] = entry.Values["node"], entry.Values["applied"]
	return now
}

// describes reports whether an interface exists and has the settings of an entry.
func describes(entry settings.Document, found proxmox.Object) bool {
	return found != nil && len(differences(entry, refreshed(entry, found))) == 0
}

// changesOf returns what has to be written to a layout.
func (e *networkEdit) changesOf(current layout) layout {
	changes := layout{}
	for _, name := range e.edited() {
		switch entry := e.planned[name]; {
		case !entry.Exists() && current[name] != nil:
			changes[name] = nil
		case isCard(entry) && current[name] == nil:
		case entry.Exists() && !describes(entry, current[name]):
			changes[name] = encodeEntry(entry, current[name])
		}
	}
	// PVE erases the bonds and ports of a deleted Open vSwitch bridge. The plan of a single interface warns of that,
	// unless -replace hides the warning.
	for name, each := range current {
		if e.isSingle && isOVSBondOrPort(each) && slices.Contains(e.deleted(), each["ovs_bridge"]) {
			changes[name] = nil
		}
	}
	return changes
}

// refuseTakeovers rejects new entries for interfaces that exist. One that is only staged is left to [networkEdit.foreignChanges].
func (e *networkEdit) refuseTakeovers(network proxmox.NetworkConfig) {
	current, pending := layoutOf(network), pendingChanges(network)
	for _, name := range e.planned.names() {
		entry := e.planned[name]
		isFree := current[name] == nil || isOnlyStaged(pending, current[name])
		if current[name]["type"] == cardType {
			isStagedCard := isFree && isCard(entry) && isPending(pending, name)
			isFree = isVacantCard(entry, current[name]) || isStagedCard
		}
		if e.prior[name].Exists() || isFree || settings.IsUnknown(entry.Values["adopt"]) {
			continue
		}
		if !settings.IsTrue(entry.Values["adopt"]) {
			e.diags.AddAttributeError(e.pathOf(name), "Cannot create network interface "+e.node+"/"+name+": it already exists",
				"The provider never takes over an interface by itself. If it is the one you want, for example because the run that created it was killed, "+
					"set adopt = true in its entry. A resource that is not in the state yet can also be imported:\n"+
					"  terraform import <address> '"+e.node+"/"+name+"'\n"+
					"If the resource is replaced, remove create_before_destroy from it and from the resources that depend on it. Otherwise choose another name.")
			continue
		}
		actual := e.actual(name, current)
		var other []string
		for _, attribute := range differences(entry, actual) {
			if settings.IsFullyKnown(entry.Values[attribute]) {
				other = append(other, fmt.Sprintf("  %s = %s", attribute, actual.Values[attribute]))
			}
		}
		if len(other) > 0 {
			e.diags.AddAttributeError(e.pathOf(name), "Cannot adopt network interface "+e.node+"/"+name+": it has other settings",
				"The plan could not show what changes. Adopt the interface with its current settings, and change it in the next apply. It has:\n"+strings.Join(other, "\n"))
		}
	}
}
