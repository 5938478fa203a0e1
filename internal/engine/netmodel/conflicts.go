package netmodel

import (
	"fmt"
	"slices"
)

// ConflictsSince returns a sentence for each new conflict of a device that the SDN creates: it has the name or a port of
// another interface, or takes the VLAN of an address. Nobody can mean such a network.
func (n Network) ConflictsSince(earlier Network) []string {
	known := earlier.conflicts()
	return slices.DeleteFunc(n.conflicts(), func(each string) bool { return slices.Contains(known, each) })
}

func (n Network) conflicts() (found []string) {
	masters, own := map[string]string{}, Network{}
	for _, name := range n.names() {
		if n[name][namesakeKey] != "" {
			found = append(found, name+" is the name of both a VNet and an interface of the node. Give one of them another name.")
		}
		if n[name][roleKey] == "" {
			own[name] = n[name]
		}
		for _, port := range n.Ports(name) {
			if first := masters[port]; first != "" && n[first][roleKey]+n[name][roleKey] != "" {
				found = append(found, fmt.Sprintf("%s and %s both need %s, and one of them would lose its network. Give the VNet or its zone another tag or bridge.",
					n.nameInSentence(first), n.nameInSentence(name), port))
			}
			masters[port] = name
		}
	}
	for _, blocked := range n.BlockedSince(own) {
		found = append(found, fmt.Sprintf("The address on %s would not work, because %s. If the node needs that address, it is cut off. "+
			"Give the VNet or its zone another tag or bridge, or put the address into another VLAN. "+
			"For a guest in that VLAN, use a VLAN-aware bridge and the vlan of its network device.", blocked.Name, blocked.Obstacle))
	}
	return found
}

// ConflictSummary returns the summary of the error for a conflict.
func ConflictSummary(node string) string { return "The SDN would have a conflict on node " + node }
