package guestnet

import (
	"context"
	"maps"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/runfacts"
)

// NodeBridge is a bridge of a node. Node is "" for a guest whose node the apply chooses.
type NodeBridge struct{ Node, Name string }

func (b NodeBridge) mayBe(other NodeBridge) bool {
	return b.Name == other.Name && (b.Node == "" || b.Node == other.Node)
}

// connections orders an apply's guests with a VLAN, and the reloads that end the VLAN filtering of their bridges. A
// guest that is connected before such a reload stays in the untagged network. The CLI plans a guest again right
// before it applies it, so one that is planned by then does not wait for the bridge.
type connections struct {
	mu sync.Mutex
	// guests has the bridges of the guests that are planned so far, by the guests' labels.
	guests map[string][]NodeBridge
	// reloads has a channel for each reload, which is closed at its end.
	reloads map[NodeBridge]chan struct{}
}

// Connect records that a guest runs with a VLAN on the bridge after its apply. It waits for a reload that has begun.
func (b NodeBridge) Connect(ctx context.Context, facts *runfacts.Store, guest string) error {
	all := runfacts.Of[connections](facts)
	all.mu.Lock()
	reloads := maps.Clone(all.reloads)
	if all.guests == nil {
		all.guests = map[string][]NodeBridge{}
	}
	all.guests[guest] = append(all.guests[guest], b)
	all.mu.Unlock()
	for bridge, ended := range reloads {
		if !b.mayBe(bridge) {
			continue
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// BeginEndOfFiltering makes later guests of the bridge wait until end is called. It returns the labels of those that
// the apply has begun to connect.
func (b NodeBridge) BeginEndOfFiltering(facts *runfacts.Store) (earlier []string, end func()) {
	all, ended := runfacts.Of[connections](facts), make(chan struct{})
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.reloads == nil {
		all.reloads = map[NodeBridge]chan struct{}{}
	}
	all.reloads[b] = ended
	for guest, bridges := range all.guests {
		if slices.ContainsFunc(bridges, func(each NodeBridge) bool { return each.mayBe(b) }) {
			earlier = append(earlier, guest)
		}
	}
	slices.Sort(earlier)
	return earlier, func() { close(ended) }
}
