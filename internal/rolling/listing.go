package rolling

import (
	"cmp"
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// listing is a member as PVE lists it.
type listing struct {
	guest proxmox.Guest
	// name describes the guest in messages.
	name     string
	resource proxmox.Resource
	tags     records.GroupTags
	// stopped is set if it is known not to run, and unreadable if its node does not tell.
	stopped, unreadable bool
}

// GuestOf returns the guest that the cluster lists.
func GuestOf(resource proxmox.Resource) proxmox.Guest {
	return proxmox.Guest{Kind: guestconfig.Kind(resource.Type), VMID: resource.VMID, Node: resource.Node}
}

func listingOf(resource proxmox.Resource, tags records.GroupTags) listing {
	return listing{guest: GuestOf(resource), name: resource.Describe(), resource: resource, tags: tags}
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
			found[self.VMID] = listingOf(resource, records.GroupTags{})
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
			status, err := client.LiveStatus(ctx, member.guest.GuestKind(), member.guest.Node, vmid)
			isOtherMember := vmid != self.VMID && member.tags.StandsFor == 0
			if isOtherMember && client.HasVanished(ctx, vmid, err) {
				return list(ctx, client, self, groups...) // A holder may stand for it now.
			}
			isGone := apierrors.IsNotFound(err) || apierrors.IsPermission(err) // A destroyed guest has left the token's pool.
			member.unreadable = err != nil && (!isGone || member.tags.StandsFor == 0)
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

// HasNamesake reports whether the group had a member of the same name before this run. It uses the cached list.
// The caller has read a namesake on its node, so that is no member on a silent node.
func (m *Member) HasNamesake(ctx context.Context) (bool, error) {
	resources, err := m.client.View.Guests(ctx)
	return slices.ContainsFunc(resources, func(resource proxmox.Resource) bool {
		_, tags := records.SplitTags(resource.Tags)
		isMember := tags.Group == m.Group && m.client.VMIDRange().Contains(resource.VMID)
		return isMember && resource.IsKnownAs(m.Name) && !m.group.recordOf(resource.VMID).hasJoined
	}), err
}

// Roster is what a plan can tell of a group's members from cached lists, without running a check.
type Roster struct {
	// Running is the set of members that run and are not tagged as not ready.
	Running map[int]bool
	// Unavailable are the others, sorted by VMID.
	Unavailable []Obstacle
	// checked has those of Running that have checks.
	checked []listing
}

// RosterOf reads a group for a plan.
func RosterOf(ctx context.Context, client *proxmox.Client, group string) (Roster, error) {
	resources, err := client.View.Guests(ctx)
	roster := Roster{Running: map[int]bool{}}
	for _, resource := range resources {
		_, tags := records.SplitTags(resource.Tags)
		if tags.Group != group || tags.StandsFor != 0 || !client.VMIDRange().Contains(resource.VMID) {
			continue
		}
		member := listingOf(resource, tags)
		status, unread := client.LiveStatus(ctx, member.guest.Kind, resource.Node, resource.VMID)
		if client.HasVanished(ctx, resource.VMID, unread) {
			continue
		}
		obstacle := Obstacle{VMID: resource.VMID, Name: member.name, Failed: tags.NotReady}
		switch {
		case unread != nil && !apierrors.IsNotFound(unread):
			obstacle.Reason, obstacle.unreadable = reasonUnreadable, true
		case tags.NotReady:
			obstacle.Reason = "an apply has not seen it ready again"
		case !status.Running():
			obstacle.Reason = "it is stopped"
		default:
			roster.Running[resource.VMID] = true
			if tags.Checks != "" {
				roster.checked = append(roster.checked, member)
			}
			continue
		}
		if !IsCopy(ctx, client, member.guest) {
			roster.Unavailable = append(roster.Unavailable, obstacle)
		}
	}
	slices.SortFunc(roster.Unavailable, byVMID)
	return roster, err
}

// Members returns the set of a group's members that serve, and the names of the others. See [RosterOf].
func Members(ctx context.Context, client *proxmox.Client, group string) (running map[int]bool, unavailable []string, _ error) {
	roster, err := RosterOf(ctx, client, group)
	for _, member := range roster.Unavailable {
		unavailable = append(unavailable, member.Name)
	}
	return roster.Running, unavailable, err
}

// Blockers returns the members that would keep a running one from going down now, or nil.
func (r Roster) Blockers(vmid, maxUnavailable int) []Obstacle {
	others := slices.DeleteFunc(slices.Clone(r.Unavailable), func(o Obstacle) bool { return o.VMID == vmid })
	if !r.Running[vmid] || leavesRoom(others, 0, maxUnavailable) {
		return nil
	}
	return others
}

// Uncheckable names up to limit running members whose checks a guest can run with none of its own.
// own are its checks before and after an update, since the others may get the same change.
func (r Roster) Uncheckable(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, limit int, own ...Checks) (names []string) {
	canRun := map[string]bool{} // By digest.
	for _, other := range r.checked {
		can, isKnown := canRun[other.tags.Checks]
		if !isKnown {
			can = slices.ContainsFunc(own, func(c Checks) bool {
				runs, _ := c.forMember(guest.GuestKind(), other)
				return runs.Digest(other.guest.Kind) != ""
			})
			canRun[other.tags.Checks] = can
		}
		if can || other.guest.VMID == guest.VMID {
			continue
		}
		if len(names) < limit && !IsCopy(ctx, client, other.guest) {
			names = append(names, other.name)
		}
	}
	return names
}

// IsCopy reports whether a guest is known to have a group's tag without being managed.
func IsCopy(ctx context.Context, client *proxmox.Client, guest proxmox.Guest) bool {
	config, err := client.View.GuestConfig(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil {
		return false
	}
	_, marked := config.Marker()
	return !marked
}
