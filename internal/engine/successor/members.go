package successor

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
)

// memberLimit is the number of group members whose readiness is checked at the same time.
const memberLimit = 16

// unreadyMembers returns the members of rolling update groups that may have replaced a deposed guest in an earlier run,
// and are not ready. The argument ready has the possible replacement guests from this run. If they are in the deposed
// guest's group, each counts as the replacement of one deposed member. A deposed member with such a replacement waits
// only for members that are tagged as not ready, because the other members may be broken guests that this run has yet
// to replace.
func (o *oldGuest) unreadyMembers(ctx context.Context, ready []*Candidate, hasClaimed bool) ([]rolling.Obstacle, error) {
	if len(ready) > 0 && ready[0].Group == o.policy.Group {
		if hasFailed := !o.state.Provisioned() || settings.IsFalse(guests.RollingFields(o.state)["ready"]); hasFailed {
			return nil, nil // The old guest is unfinished or not ready, so the group loses nothing if it is destroyed.
		}
		hasClaimed = claimOne(ready)
	}
	searches, err := o.otherGroups(ctx)
	if o.policy.Group != "" {
		searches = append(searches, search{group: o.policy.Group})
	}
	var unready []rolling.Obstacle
	for _, s := range searches {
		isGuess := s.group != o.policy.Group && len(s.namesakes) == 0
		isNeedlessGuess := hasClaimed && isGuess
		if err != nil || len(unready) > 0 || isNeedlessGuess {
			continue
		}
		unready, err = o.groups.AwaitPeers(ctx, o.client, s.group, func(peers []rolling.Peer) []rolling.Obstacle {
			members := slices.DeleteFunc(o.successorsAmong(peers, s), func(c *Candidate) bool { return (hasClaimed || isGuess) && !c.member.Tags.NotReady })
			obstacles, _ := o.unready(ctx, members, memberLimit)
			return obstacles
		})
	}
	return unready, err
}

// search names a rolling update group in which to look for the replacement guest. If the group was found by the old
// guest's name, namesakes has the VMIDs of the members that have that name, or may have it.
type search struct {
	group     string
	namesakes []int
}

// successorsAmong returns the members of a rolling update group that count as the old guest's replacement. It considers
// only members of the same kind that this run is not destroying or stopping. A member must also have the old guest's
// name if the group was found by that name, or if the run removes the member with that name.
func (o *oldGuest) successorsAmong(peers []rolling.Peer, s search) []*Candidate {
	if s.group == o.policy.Group && !slices.ContainsFunc(peers, func(p rolling.Peer) bool { return p.Guest.VMID == o.state.VMID() }) {
		return nil // The old guest is gone.
	}
	var candidates []*Candidate
	for _, p := range peers {
		if !p.IsLeaving && p.Guest.GuestKind() == o.kind.Kind {
			hasSameName := p.Name != "" && p.Name == o.policy.Name
			isNamesake := hasSameName || slices.Contains(s.namesakes, p.Guest.VMID)
			candidates = append(candidates, &Candidate{Group: s.group, member: &p, isNamesake: isNamesake})
		}
	}
	if len(s.namesakes) > 0 || o.groups.Removes(s.group, o.policy.Name) {
		s.group = ""
	}
	successors, _ := o.pair(candidates, s.group)
	return successors
}

// otherGroups returns the rolling update groups of the guests that have the old guest's name. If there is no such
// guest, it returns the groups with a member that is tagged as not ready, or whose name is unknown. It returns none if
// the old guest is gone, or if a guest in its own group has its name. It uses cached lists.
func (o *oldGuest) otherGroups(ctx context.Context) ([]search, error) {
	alike, err := o.guestsOfSameKind(ctx)
	if err != nil || !slices.ContainsFunc(alike, o.isInOtherGroup) {
		return nil, err
	}
	namesakes, unknown, halted := map[string][]int{}, map[string][]int{}, map[string][]int{}
	for _, other := range alike {
		_, tags := records.SplitTags(other.Tags)
		known, unread := o.client.View.Known(ctx, other)
		if unread == nil && known.IsKnownAs(o.policy.Name) {
			namesakes[tags.Group] = append(namesakes[tags.Group], other.VMID)
		}
		if unread != nil && o.isInOtherGroup(other) {
			unknown[tags.Group] = append(unknown[tags.Group], other.VMID)
		}
		if tags.NotReady && o.isInOtherGroup(other) {
			halted[tags.Group] = nil
		}
	}
	switch {
	case len(namesakes[o.policy.Group]) > 0:
		return nil, nil
	case len(namesakes) > 0:
		return sortedByGroup(namesakes), nil
	}
	return append(sortedByGroup(unknown), sortedByGroup(halted)...), nil
}

func sortedByGroup(namesakes map[string][]int) (searches []search) {
	for _, group := range slices.Sorted(maps.Keys(namesakes)) {
		searches = append(searches, search{group, namesakes[group]})
	}
	return searches
}

// guestsOfSameKind returns the other guests of the old guest's kind in the provider's VMID range, or none if the old
// guest is gone. A guest whose details are unknown counts as no template: it matters only as a member of a group, and a
// template is never a member.
func (o *oldGuest) guestsOfSameKind(ctx context.Context) ([]proxmox.Resource, error) {
	inventory, err := o.client.View.Inventory(ctx)
	self, isListed := inventory.Guest(o.state.VMID())
	if err != nil || !isListed {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(inventory.Guests), func(other proxmox.Resource) bool {
		isAlike := other.Type == self.Type && other.IsKnownTemplate() == self.IsKnownTemplate()
		return other.VMID == self.VMID || !isAlike || !o.client.VMIDRange().Contains(other.VMID)
	}), nil
}

func (o *oldGuest) isInOtherGroup(other proxmox.Resource) bool {
	_, tags := records.SplitTags(other.Tags)
	return tags.Group != "" && tags.Group != o.policy.Group
}
