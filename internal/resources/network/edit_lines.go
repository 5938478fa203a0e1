package network

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// PVE rewrites the whole file for one edit, from what it has understood. This file reports what else that changes.

// refuseDeletedLines rejects the loss of lines that the API cannot write, which go with an interface or with the stanza of an address.
func (e *networkEdit) refuseDeletedLines(current, changes layout) {
	for _, name := range changes.names() {
		was, to := current[name], changes[name]
		var lost []string
		hasOnlyIPv6 := to["cidr"] == "" && to["cidr6"] != ""
		if to == nil || hasOnlyIPv6 {
			lost = append(lost, was["options"])
		}
		if to["cidr6"] == "" {
			lost = append(lost, was["options6"])
		}
		if lines := strings.TrimSpace(strings.Join(lost, "\n")); lines != "" {
			e.diags.AddAttributeError(e.pathOf(name), "The apply would delete hand-written lines of /etc/network/interfaces",
				fmt.Sprintf("Proxmox VE deletes these lines with their stanza of %s on node %s, and the provider cannot write them again:\n  %s\n\n"+
					"In that file on the node, move them to another stanza, or delete them if the node no longer needs them. Then plan again.", name, e.node, strings.ReplaceAll(lines, "\n", "\n  ")))
		}
	}
}

const keepSecondAddress = "Proxmox VE keeps only the last address of each IP version when it rewrites /etc/network/interfaces. At the node, leave the main " +
	"address in the interface's first stanza, and move each other one to a stanza in a file below /etc/network/interfaces.d."

// warnOfSecondStanzas warns of the interfaces that may have an address which PVE does not list. Only the apply's diff proves that.
func (e *networkEdit) warnOfSecondStanzas(current layout) {
	for _, name := range current.names() {
		families := strings.Fields(current[name]["families"])
		for _, suffix := range []string{"", "6"} {
			first := slices.Index(families, "inet"+suffix)
			if listed := current[name]["cidr"+suffix]; listed != "" && slices.Contains(families[first+1:], "inet"+suffix) {
				e.diags.AddWarning("The apply fails if a network interface has a second address",
					fmt.Sprintf("%s of node %s has several inet%s stanzas, and any change of the node's network would delete its addresses other than %s. %s",
						name, e.node, suffix, listed, keepSecondAddress))
			}
		}
	}
}

// checkAddressesStay fails if the staged file lacks an address that neither the changes nor accepted pending ones remove.
func checkAddressesStay(before, staged proxmox.NetworkConfig, changes layout) error {
	expected := addressesIn(staged, "+")
	maps.Copy(expected, addressesIn(before, "-"))
	for name := range changes {
		for _, key := range []string{"address", "address6"} {
			address, _ := netip.ParseAddr(before.Interface(name)[key])
			expected[address] = ""
		}
	}
	var lost []string
	for address, line := range addressesIn(staged, "-") {
		if _, isExpected := expected[address]; !isExpected && layoutOf(staged).holderOf(address) == "" {
			lost = append(lost, line)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	slices.Sort(lost)
	return fmt.Errorf("the reload would remove an address that the plan does not remove:\n  %s\n\n%s Then apply again", strings.Join(lost, "\n  "), keepSecondAddress)
}

// addressesIn returns the address lines that the pending diff adds or removes, as mark selects.
func addressesIn(network proxmox.NetworkConfig, mark string) map[netip.Addr]string {
	lines := map[netip.Addr]string{}
	for line := range strings.Lines(network.PendingDiff) {
		text, isMarked := strings.CutPrefix(line, mark)
		if words := strings.Fields(text); isMarked && len(words) > 1 && words[0] == "address" {
			host, _, _ := strings.Cut(words[1], "/")
			if address, err := netip.ParseAddr(host); err == nil {
				lines[address] = strings.Join(words, " ")
			}
		}
	}
	return lines
}

// warnOfMovedLines reports the lines that a reload has given to another interface. PVE ends a stanza at an empty line, and
// writes interfaces above the lines that follow. ifupdown2 reads on until the next interface.
func (e *networkEdit) warnOfMovedLines(staged proxmox.NetworkConfig) {
	if moved := movedLines(staged.PendingDiff); len(moved) > 0 {
		e.diags.AddWarning("Hand-written lines of /etc/network/interfaces now belong to another interface",
			"On node "+e.node+", these lines, and any that directly follow them, are now run for another interface:\n  "+strings.Join(moved, "\n  ")+
				"\n\nMove them back in that file, without an empty line above them. Proxmox VE then keeps them with their interface.")
	}
}

// movedLines returns the lines after an empty line that a diff puts below another interface, each with that interface.
func movedLines(diff string) []string {
	oldOwners, newOwners := map[string]string{}, map[string]string{}
	var loose []string
	for _, hunk := range strings.Split(diff, "\n@@ ")[1:] {
		var inOld, inNew string
		var isLoose bool
		for _, line := range strings.Split(hunk, "\n")[1:] {
			if line == "" || line[0] == '\\' {
				continue
			}
			name, text := stanzaName(line), strings.Join(strings.Fields(line[1:]), " ")
			if line[0] != '+' {
				inOld = cmp.Or(name, inOld)
				oldOwners[text] = inOld
			}
			if line[0] == '-' {
				continue
			}
			inNew = cmp.Or(name, inNew)
			beginsSection := name != "" || strings.HasPrefix(text, "source")
			isLoose = text == "" || (isLoose && !beginsSection)
			if isLoose && text != "" && isNotComment(text) {
				loose = append(loose, text)
				newOwners[text] = inNew
			}
		}
	}
	var moved []string
	for _, text := range loose {
		if newOwners[text] != oldOwners[text] {
			moved = append(moved, text+" (now of "+cmp.Or(newOwners[text], "the interface above")+")")
		}
	}
	return moved
}
