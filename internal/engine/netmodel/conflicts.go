package netmodel

import (
	"fmt"
	"slices"
)

// Conflict is a device that the SDN creates, and that has the name or a port of another interface, or takes the VLAN of an
// address. Nobody can mean such a network.
type Conflict struct {
	Text string
	// With is the node's own interface whose deletion would end the conflict, or "".
	With string
}

// ConflictsSince returns the conflicts that an earlier network does not have.
func (n Network) ConflictsSince(earlier Network) []Conflict {
	known := earlier.conflicts()
	return slices.DeleteFunc(n.conflicts(), func(each Conflict) bool { return slices.Contains(known, each) })
}

func (n Network) conflicts() (found []Conflict) {
	masters, own := map[string]string{}, Network{}
	ownOf := func(names ...string) string {
		if i := slices.IndexFunc(names, func(name string) bool { return n[name][roleKey] == "" }); i >= 0 {
			return names[i]
		}
		return ""
	}
	for _, name := range n.names() {
		if n[name][namesakeKey] != "" {
			found = append(found, Conflict{name + " is the name of both a VNet and an interface of the node. Give one of them another name.", name})
		}
		if n[name][roleKey] == "" {
			own[name] = n[name]
		}
		for _, port := range n.Ports(name) {
			if first := masters[port]; first != "" && n[first][roleKey]+n[name][roleKey] != "" {
				found = append(found, Conflict{fmt.Sprintf("%s and %s both need %s, and one of them would lose its network. Give the VNet or its zone another tag or bridge.",
					n.nameInSentence(first), n.nameInSentence(name), port), ownOf(first, name)})
			}
			masters[port] = name
		}
	}
	for _, blocked := range n.BlockedSince(own) {
		found = append(found, Conflict{fmt.Sprintf("The address on %s would not work, because %s. If the node needs that address, it is cut off. "+
			"Give the VNet or its zone another tag or bridge, or put the address into another VLAN. "+
			"For a guest in that VLAN, use a VLAN-aware bridge and the vlan of its network device.", blocked.Name, blocked.Obstacle), blocked.Name})
	}
	return found
}

// ConflictSummary returns the summary of the error for a conflict.
func ConflictSummary(node string) string { return "The SDN would have a conflict on node " + node }
