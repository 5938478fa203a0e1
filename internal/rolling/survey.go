package rolling

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// listing is a member as PVE lists it.
type listing struct {
	guest proxmox.Guest
	name  string
	tags  records.FleetTags
	// stopped is set if it is known not to run, and unreadable if its node does not tell.
	stopped, unreadable bool
}

func listingOf(resource proxmox.Resource, tags records.FleetTags) listing {
	guest := proxmox.Guest{Kind: guestconfig.Kind(resource.Type), VMID: resource.VMID, Node: resource.Node}
	return listing{guest: guest, name: proxmox.NameGuest(guest.Kind, guest.VMID, resource.Name, guest.Node), tags: tags}
}

// listTagged returns the guests in the client's range that have one of the groups' tags, by VMID. The
// holder of a container that is being reinstalled stands for it while it is missing.
func listTagged(ctx context.Context, client *proxmox.Client, groups ...string) (map[int]listing, error) {
	client.View.Drop("")
	resources, err := client.View.Guests(ctx)
	found := map[int]listing{}
	for _, resource := range resources {
		_, tags := records.SplitTags(resource.Tags)
		if tags.Group == "" || !slices.Contains(groups, tags.Group) || !client.VMIDRange().Contains(resource.VMID) {
			continue
		}
		member := listingOf(resource, tags)
		if _, exists := found[tags.StandsFor]; tags.StandsFor != 0 && exists {
			continue
		}
		member.guest.VMID = cmp.Or(tags.StandsFor, resource.VMID)
		found[member.guest.VMID] = member
	}
	return found, err
}

// list is like [listTagged], and adds self and each member's current power state. It makes one
// call, and one for each node and kind of guest.
func list(ctx context.Context, client *proxmox.Client, self proxmox.Guest, groups ...string) (map[int]listing, error) {
	found, err := listTagged(ctx, client, groups...)
	if err != nil {
		return nil, err
	}
	if _, isTagged := found[self.VMID]; !isTagged {
		resource, listed, _ := client.View.Guest(ctx, self.VMID)
		found[self.VMID] = listing{guest: self}
		if listed {
			found[self.VMID] = listingOf(resource, records.FleetTags{})
		}
	}
	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, node := range nodes {
		client.View.Drop(node.Node)
	}
	for vmid, member := range found {
		member.unreadable = !slices.ContainsFunc(nodes, func(n proxmox.Node) bool { return n.Node == member.guest.Node && n.Online() })
		if !member.unreadable {
			live, err := client.View.LiveGuests(ctx, member.guest.Node, member.guest.GuestKind())
			status, isThere := live[vmid]
			member.unreadable = err != nil || !isThere && member.tags.StandsFor == 0
			member.stopped = !member.unreadable && !status.Running()
		}
		found[vmid] = member
	}
	return found, nil
}

// WasLeftNotReady reports whether an earlier run has tagged the member, or its holder, as not ready.
// It uses the cached list.
func (m *Member) WasLeftNotReady(ctx context.Context) (bool, error) {
	resources, err := m.client.View.Guests(ctx)
	return slices.ContainsFunc(resources, func(resource proxmox.Resource) bool {
		_, tags := records.SplitTags(resource.Tags)
		return tags.NotReady && cmp.Or(tags.StandsFor, resource.VMID) == m.guest.VMID
	}), err
}

// surveyLimit is the number of members that are checked at once.
const surveyLimit = 8

// survey returns the other members that are unavailable without having a turn, sorted by VMID.
func (m *Member) survey(ctx context.Context, listed map[int]listing) []Obstacle {
	var mu sync.Mutex
	found := map[int]Obstacle{}
	var all errgroup.Group
	all.SetLimit(surveyLimit)
	for vmid, other := range listed {
		if vmid == m.guest.VMID {
			continue
		}
		all.Go(func() error {
			if obstacle := m.inspect(ctx, other, listed[m.guest.VMID]); obstacle.Reason != "" {
				mu.Lock()
				defer mu.Unlock()
				found[vmid] = obstacle
			}
			return nil
		})
	}
	_ = all.Wait()
	return slices.SortedFunc(maps.Values(found), func(a, b Obstacle) int { return a.VMID - b.VMID })
}

// follows reports whether the member has to let another try its source first.
func (m *Member) follows(other, self listing) bool {
	return m.Source != "" && other.tags.RolledBack == m.Source && self.tags.RolledBack != m.Source
}

// inspect returns another member as an obstacle, which has no reason if it is available or has a
// turn. A running member is checked until it has been ready once in this run, so the calls are
// linear in the size of the group.
func (m *Member) inspect(ctx context.Context, other, self listing) Obstacle {
	g, vmid := m.group, other.guest.VMID
	g.mu.Lock()
	active, isReady, isCopy := g.active[vmid], g.ready[vmid], g.unmanaged[vmid]
	hasTurn, isUnhealthy := active != nil && active.phase == down, active != nil && active.unhealthy
	g.mu.Unlock()
	obstacle := Obstacle{VMID: vmid, Name: other.name, Failed: other.tags.NotReady && !isReady}
	isStillReady := isReady && !other.stopped && !other.unreadable
	switch {
	case other.tags.StandsFor != 0 && !hasTurn:
		obstacle.Reason, obstacle.Failed = "its reinstall is not finished", true
	case m.follows(other, self):
		obstacle.Reason, obstacle.Failed = "its reinstall from the same source was rolled back, so it has to succeed there first", true
	case hasTurn, isCopy, isStillReady:
	case other.unreadable:
		obstacle.Reason = "it cannot be read on its node"
	default:
		obstacle.Reason = m.checkOther(ctx, other, obstacle.Failed, isUnhealthy)
	}
	return obstacle
}

// checkOther runs the checks on another member, and returns why it is an obstacle, or "". failed is
// set if an earlier apply left it not ready, and isUnhealthy if its own update found it so.
func (m *Member) checkOther(ctx context.Context, other listing, failed, isUnhealthy bool) string {
	checks, sameChecks := Checks{}, other.tags.Checks == m.Checks.Digest(m.guest.GuestKind())
	if sameChecks {
		checks = m.Checks
	}
	err := checks.run(ctx, m.client, other.guest)
	if err == nil && failed && sameChecks && m.Pause > 0 {
		if err = m.client.Clock.Sleep(ctx, m.Pause); err == nil {
			err = checks.run(ctx, m.client, other.guest)
		}
	}
	g, vmid := m.group, other.guest.VMID
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case errors.Is(err, errUnmanaged):
		g.unmanaged[vmid] = true
	case m.unhealthy && !failed && !other.stopped:
		// The checks may be wrong for all, or all may be broken. Either way one has to go first.
	case err != nil:
		return err.Error()
	case isUnhealthy:
		return "it fails its ready checks"
	case failed && !sameChecks && other.tags.Checks != "":
		return "an earlier apply took it down, and only its own update can check that it is ready"
	default:
		g.ready[vmid] = true
	}
	return ""
}

// Members returns the set of a group's members that serve, and the names of the others. It is for
// plans, and uses cached lists.
func Members(ctx context.Context, client *proxmox.Client, group string) (running map[int]bool, unavailable []string, _ error) {
	resources, err := client.View.Guests(ctx)
	running = map[int]bool{}
	for _, resource := range resources {
		_, tags := records.SplitTags(resource.Tags)
		if tags.Group != group || tags.StandsFor != 0 || !client.VMIDRange().Contains(resource.VMID) {
			continue
		}
		member := listingOf(resource, tags)
		live, _ := client.View.LiveGuests(ctx, resource.Node, member.guest.Kind) // Without it, the member is unavailable.
		if live[resource.VMID].Running() && !tags.NotReady {
			running[resource.VMID] = true
		} else if config, err := client.View.GuestConfig(ctx, member.guest.Kind, resource.Node, resource.VMID); err != nil || isMarked(config) {
			unavailable = append(unavailable, member.name)
		}
	}
	return running, unavailable, err
}

func isMarked(config *guestconfig.Config) bool {
	_, marked := config.Marker()
	return marked
}
