package network

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// pendingChange is a change of /etc/network/interfaces that is written but not applied.
//
// PVE reports these as a unified diff with three lines of context, so a hunk may not name the
// interface that it changes.
type pendingChange struct {
	// owners is the changed interface, or all candidates if the diff is ambiguous.
	owners []string
	// added and removed are the changed lines, without indentation.
	added, removed []string
}

func (c pendingChange) lines() []string { return slices.Concat(c.added, c.removed) }

// pendingChanges returns the pending changes without what any write of PVE does to a file: it moves stanzas, and adds
// one for each network card.
func pendingChanges(network proxmox.NetworkConfig) []pendingChange {
	var merged []pendingChange
	for _, change := range changesByHunk(network) {
		at := slices.IndexFunc(merged, func(other pendingChange) bool {
			return len(other.owners) == 1 && slices.Equal(other.owners, change.owners)
		})
		if at < 0 {
			merged = append(merged, change)
			continue
		}
		added, removed := slices.Concat(merged[at].added, change.added), slices.Concat(merged[at].removed, change.removed)
		merged[at].added, merged[at].removed = linesBeyond(added, removed), linesBeyond(removed, added)
	}
	return slices.DeleteFunc(merged, func(change pendingChange) bool {
		if len(change.lines()) == 0 {
			return true
		}
		isCard := len(change.owners) == 1 && network.Interface(change.owners[0])["exists"] == "1"
		return isCard && len(change.removed) == 0 && slices.Equal(change.added, []string{"iface " + change.owners[0] + " inet manual"})
	})
}

func linesBeyond(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

// changesByHunk attributes the changes of each hunk to the interfaces.
func changesByHunk(network proxmox.NetworkConfig) []pendingChange {
	var changes []pendingChange
	for _, text := range strings.Split(network.PendingDiff, "\n@@ ")[1:] {
		position, body, _ := strings.Cut(text, "\n")
		hunk := slices.DeleteFunc(strings.Split(body, "\n"), func(line string) bool { return line == "" || line[0] == '\\' })
		edits := editsByInterface(hunk)
		for _, name := range slices.Sorted(maps.Keys(edits)) {
			change := edits[name]
			change.owners = []string{name}
			if name == "" && strings.HasPrefix(position, "-1,") && !slices.ContainsFunc(change.lines(), isNotComment) {
				continue // PVE's header, which its first write adds to the installer's file.
			}
			if name == "" {
				change.owners = ownersOfUnnamed(network, hunk)
			}
			changes = append(changes, change)
		}
	}
	return changes
}

// isPending reports whether an interface has, or may have, a pending change.
func isPending(changes []pendingChange, name string) bool {
	return slices.ContainsFunc(changes, func(change pendingChange) bool { return slices.Contains(change.owners, name) })
}

func isNotComment(line string) bool { return !strings.HasPrefix(line, "#") }

// stanzaName returns the interface whose stanza starts at a line of a hunk, or "" for other lines.
func stanzaName(line string) string {
	words := strings.Fields(line[1:])
	if len(words) > 1 && (words[0] == "iface" || words[0] == "auto") {
		return words[1]
	}
	return ""
}

// editsByInterface groups the changed lines of a hunk by interface, with "" for those before the
// first stanza. Changes of indentation or order are ignored.
func editsByInterface(hunk []string) map[string]pendingChange {
	type edit struct{ name, line string }
	balance := map[edit]int{}
	var inOld, inNew string
	for _, line := range hunk {
		if name := stanzaName(line); name != "" && line[0] != '+' {
			inOld = name
		}
		if name := stanzaName(line); name != "" && line[0] != '-' {
			inNew = name
		}
		switch text := strings.Join(strings.Fields(line[1:]), " "); {
		case text == "":
		case line[0] == '+':
			balance[edit{inNew, text}]++
		case line[0] == '-':
			balance[edit{inOld, text}]--
		}
	}
	edits := map[string]pendingChange{}
	for each, count := range balance {
		change := edits[each.name]
		switch {
		case count == 0:
			continue
		case count > 0:
			change.added = append(change.added, each.line)
		default:
			change.removed = append(change.removed, each.line)
		}
		edits[each.name] = change
	}
	return edits
}

// diffContext is the number of unchanged lines that end a hunk, except at the end of the file.
const diffContext = 3

// ownersOfUnnamed finds the interface in whose stanza a hunk starts. That interface has the options
// that the hunk shows, and precedes the next one that the hunk names or is the last in the file.
func ownersOfUnnamed(network proxmox.NetworkConfig, hunk []string) []string {
	after := slices.DeleteFunc(slices.Clone(hunk), func(line string) bool { return line[0] == '-' })
	var before []proxmox.Object
	if at := slices.IndexFunc(after, func(line string) bool { return stanzaName(line) != "" }); at >= 0 {
		next := network.Interface(stanzaName(after[at]))
		if strings.HasPrefix(after[at][1:], "iface "+next["iface"]+" inet6") && strings.Contains(next["families"], "\n") {
			return []string{next["iface"]} // Its second stanza follows.
		}
		after = after[:at]
		before = slices.DeleteFunc(slices.Clone(network.Interfaces), func(each proxmox.Object) bool { return priority(each) >= priority(next) })
	} else if slices.ContainsFunc(hunk[max(len(hunk)-diffContext, 0):], func(line string) bool { return line[0] != ' ' }) {
		before = network.Interfaces
	}
	var all, matching []string
	for _, each := range network.Interfaces {
		all = append(all, each["iface"])
		if !slices.ContainsFunc(after, func(line string) bool { return contradicts(each, line[1:]) }) {
			matching = append(matching, each["iface"])
		}
	}
	if len(before) > 0 {
		last := slices.MaxFunc(before, func(a, b proxmox.Object) int { return priority(a) - priority(b) })
		if slices.Contains(matching, last["iface"]) {
			return []string{last["iface"]}
		}
	}
	if len(matching) == 0 {
		return all
	}
	return matching
}

// priority returns an interface's position in the file.
func priority(each proxmox.Object) int {
	place, _ := strconv.Atoi(each["priority"])
	return place
}

// optionKeys maps the file's options that distinguish interfaces to their keys in the API.
var optionKeys = map[string][]string{
	"address": {"cidr", "cidr6"}, "gateway": {"gateway", "gateway6"}, "mtu": {"mtu"}, "ovs_mtu": {"mtu"},
	"bridge-ports": {"bridge_ports"}, "bridge-stp": {"bridge_stp"}, "bridge-fd": {"bridge_fd"}, "bridge-vids": {"bridge_vids"},
	"bond-slaves": {"slaves"}, "bond-mode": {"bond_mode"}, "bond-miimon": {"bond_miimon"}, "bond-primary": {"bond-primary"},
	"vlan-id": {"vlan-id"}, "vlan-raw-device": {"vlan-raw-device"},
	"ovs_type": {"ovs_type"}, "ovs_bridge": {"ovs_bridge"}, "ovs_ports": {"ovs_ports"}, "ovs_bonds": {"ovs_bonds"},
}

// contradicts reports whether a line of the file cannot belong to an interface.
func contradicts(each proxmox.Object, line string) bool {
	if comment, is := strings.CutPrefix(line, "#"); is {
		return !slices.Contains(strings.Split(each["comments"], "\n"), strings.TrimRight(comment, " \t\r"))
	}
	words := strings.Fields(line)
	if len(words) < 2 || optionKeys[words[0]] == nil {
		return false
	}
	values := slices.DeleteFunc(words[1:], func(value string) bool { return value == "none" })
	slices.Sort(values)
	return !slices.ContainsFunc(optionKeys[words[0]], func(key string) bool {
		return slices.Equal(values, slices.Sorted(strings.FieldsSeq(each[key])))
	})
}
