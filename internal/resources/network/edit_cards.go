package network

import (
	"cmp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// A network card is never created or deleted. An edit only writes its settings, or removes them.

const (
	cardType = "ethernet"
	// ovsCardType is PVE's type of a card while an Open vSwitch bridge has it.
	ovsCardType = "OVSPort"
)

func isCard(entry settings.Document) bool {
	return !settings.IsNull(entry.Values[cardType]) && !settings.IsUnknown(entry.Values[cardType])
}

// ownSettings returns the lines of a card that a destroy removes.
func ownSettings(card proxmox.Object) []string {
	own := proxmox.Object{}
	for key := range strings.FieldsSeq("mtu comments cidr cidr6 gateway gateway6") {
		own[key] = card[key]
	}
	return linesOf(own)
}

func isBlankCard(each proxmox.Object) bool {
	isManual := cmp.Or(each["method"], "manual") == "manual" && cmp.Or(each["method6"], "manual") == "manual"
	return each["type"] == cardType && isManual && len(ownSettings(each)) == 0
}

// isVacantCard reports whether a new entry may manage a card without an import.
func isVacantCard(entry settings.Document, found proxmox.Object) bool {
	return !settings.IsNull(entry.Values[cardType]) && isBlankCard(found)
}

// isWorthImporting reports whether an interface has one of the provider's types, and is more than a card without settings.
func isWorthImporting(each proxmox.Object) bool {
	return interfaceTypes[pveTypeName(each["type"])] != "" && !isBlankCard(each)
}

// hasOnlyStagedSettings reports whether a card has no settings without its pending changes.
func hasOnlyStagedSettings(pending []pendingChange, card proxmox.Object) bool {
	var added, removed []string
	for _, change := range pending {
		if slices.Contains(change.owners, card["iface"]) {
			added, removed = append(added, change.added...), append(removed, change.removed...)
		}
	}
	return len(linesBeyond(ownSettings(card), added))+len(linesBeyond(removed, []string{"iface " + card["iface"] + " inet manual"})) == 0
}

// clearRemovedCards plans the cards that the edit no longer lists as cards without settings. They keep autostart, without
// which a reload would leave their address in place.
func (e *networkEdit) clearRemovedCards() {
	for _, name := range e.deleted() {
		if !isCard(e.prior[name]) {
			continue
		}
		blank := e.prior[name].Clone()
		for _, attribute := range []string{"mtu", "comment", "ipv4", "ipv6"} {
			blank.SetNullAt(attribute)
		}
		e.planned[name] = blank
		e.cleared = append(e.cleared, name)
	}
}

// isRemoved reports whether the edit deletes an interface, or removes the settings of a card.
func (e *networkEdit) isRemoved(name string) bool {
	return !e.planned[name].Exists() || slices.Contains(e.cleared, name)
}

// checkCards rejects an entry for a card that the node does not list, and a setting that PVE would override.
func (e *networkEdit) checkCards(current layout) {
	final := current.with(e.changesOf(current))
	for _, name := range e.edited() {
		switch entry := e.planned[name]; {
		case e.isRemoved(name) || !isCard(entry):
		case current[name] == nil:
			cards := slices.DeleteFunc(current.names(), func(other string) bool {
				return current[other]["type"] != cardType || current.model().IsAbsentCard(other)
			})
			e.diags.AddAttributeError(e.pathOf(name), "Node "+e.node+" has no network card "+name,
				"The provider cannot create a card. Choose one of the node's: "+objects.JoinNames(cards)+".")
		case settings.IsFalse(entry.Values["autostart"]) && slices.Contains(final.startedByOwners(), name):
			e.diags.AddAttributeError(e.pathOf(name), "Invalid autostart: "+name+" starts with its bond or bridge",
				"Proxmox VE sets autostart for the cards of a bond or an Open vSwitch bridge. Remove the autostart attribute.")
		}
	}
}

// keepSwitchPort adds what an Open vSwitch bridge has stored in the stanza of its card to a write of that card.
func keepSwitchPort(to, was proxmox.Object) {
	if was["ovs_type"] != ovsCardType {
		return
	}
	to["type"] = ovsCardType
	for key := range strings.FieldsSeq("ovs_bridge ovs_options ovs_tag") {
		to[key] = was[key]
	}
}
