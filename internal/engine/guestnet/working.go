package guestnet

import (
	"terraform-provider-proxmox/internal/runfacts"
)

// Need is what a network device needs of its bridge or VNet.
type Need int

// The values of [Need] are in ascending order: a network device needs a bridge that exists, a bridge that can also
// carry a VLAN tag, or a bridge that can also carry trunks.
const (
	NeedsBridge Need = iota
	NeedsVLAN
	NeedsTrunks
)

// Need returns the most demanding requirement that the port has of its bridge. A bridge that meets it also meets all
// lesser requirements.
func (p Port) Need() Need {
	switch {
	case p.Trunks != "":
		return NeedsTrunks
	case p.VLAN != "":
		return NeedsVLAN
	}
	return NeedsBridge
}

type provided struct {
	node, bridge string
	need         Need
}

// worked records which VLAN features each bridge is proven to support, because a running guest used them until this
// apply destroyed that guest.
var worked runfacts.Set[provided]

// RecordWorked records that a port has worked, because a guest was running with it until the apply destroyed the guest.
func RecordWorked(facts *runfacts.Store, node string, p Port) {
	for need := range p.Need() + 1 {
		worked.Add(facts, provided{node, p.Bridge, need})
	}
}

// HasWorked reports whether a bridge is proven to support the VLAN features in need, because a running guest used them
// until this apply destroyed that guest.
func HasWorked(facts *runfacts.Store, node, bridge string, need Need) bool {
	return worked.Has(facts, provided{node, bridge, need})
}
