package guestnet

import (
	"terraform-provider-proxmox/internal/runfacts"
)

// Need is what a network device needs of its bridge or VNet.
type Need int

// The needs are ordered: a device needs a bridge that exists, that can also carry a VLAN tag, or that can also carry
// trunks.
const (
	NeedsBridge Need = iota
	NeedsVLAN
	NeedsTrunks
)

// Need returns the highest need of a port. A bridge that meets this need also meets all lower needs.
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

// worked has the needs that each bridge is proven to meet, because a running guest used the bridge until this apply
// destroyed that guest.
var worked runfacts.Set[provided]

// RecordWorked records that a port has worked, because a guest was running with it until the apply destroyed the guest.
func RecordWorked(facts *runfacts.Store, node string, p Port) {
	for need := range p.Need() + 1 {
		worked.Add(facts, provided{node, p.Bridge, need})
	}
}

// HasWorked reports whether a bridge has met a need for a running guest that this apply has destroyed.
func HasWorked(facts *runfacts.Store, node, bridge string, need Need) bool {
	return worked.Has(facts, provided{node, bridge, need})
}
