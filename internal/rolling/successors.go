package rolling

import (
	"context"
	"errors"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	reasonNotSeenReady = "no apply has seen it ready. Start it if it is stopped, and apply without -refresh=false"
	reasonOwnChecks    = "only its own update can run its checks. Give it the tag tf-rolling-not-ready in Proxmox VE, and the next apply runs them"
)

// Deposed is a guest that another has replaced with create_before_destroy, in this run or an earlier one.
type Deposed struct {
	run    *Run
	policy Policy
	client *proxmox.Client
	group  *group
	guest  proxmox.Guest
	// isOutsider is set if the group is not its own, but one that its successor may have joined.
	isOutsider bool
	// namesakes are the VMIDs of the members that have or may have its name, if that group was found by them.
	namesakes []int
}

// Depose registers a guest that is to be destroyed, so that no other mistakes it for a successor. Its group
// may be "".
func (r *Run) Depose(client *proxmox.Client, policy Policy, guest proxmox.Guest) *Deposed {
	g := r.groupNamed(policy.Group)
	g.update(func() { g.departing[guest.VMID] = true })
	policy.Checks.transport = r.Transport
	return &Deposed{run: r, policy: policy, client: client, group: g, guest: guest}
}

// UnreadySuccessors returns the members that may have replaced this one and are not ready, sorted by VMID.
// isPaired is set if a ready guest of this run may be the successor: only related members that are tagged as
// not ready count then. It waits while this run may still update or destroy them.
func (d *Deposed) UnreadySuccessors(ctx context.Context, isPaired bool) ([]Obstacle, error) {
	groups, err := d.otherGroups(ctx)
	if err != nil {
		return nil, err
	}
	for _, other := range groups {
		byName := len(other.namesakes) > 0
		if isPaired && !byName {
			continue
		}
		outsider := *d
		outsider.policy.Group, outsider.group, outsider.isOutsider, outsider.namesakes = other.name, d.run.groupNamed(other.name), true, other.namesakes
		if unready, err := outsider.unreadyInGroup(ctx, isPaired || !byName); err != nil || len(unready) > 0 {
			return unready, err
		}
	}
	if d.policy.Group == "" {
		return nil, nil
	}
	return d.unreadyInGroup(ctx, isPaired)
}

// otherGroup is a group that the successor may have joined.
type otherGroup struct {
	name string
	// namesakes is as in [Deposed].
	namesakes []int
}

// otherGroups returns the groups of the guests with the same name. Without such a guest, it returns those with a
// member that is tagged as not ready, or whose name is unknown. There are none if the guest is gone, or has a
// namesake in its own group. It uses cached lists.
func (d *Deposed) otherGroups(ctx context.Context) ([]otherGroup, error) {
	alike, err := d.guestsAlike(ctx)
	if err != nil || !slices.ContainsFunc(alike, d.isInOtherGroup) {
		return nil, err
	}
	namesakes, unknown, halted := map[string][]int{}, map[string][]int{}, map[string][]int{}
	for _, other := range alike {
		_, tags := records.SplitTags(other.Tags)
		known, unread := d.client.View.Known(ctx, other)
		if unread == nil && known.IsKnownAs(d.policy.Name) {
			namesakes[tags.Group] = append(namesakes[tags.Group], other.VMID)
		}
		if unread != nil && d.isInOtherGroup(other) {
			unknown[tags.Group] = append(unknown[tags.Group], other.VMID)
		}
		if tags.NotReady && d.isInOtherGroup(other) {
			halted[tags.Group] = nil
		}
	}
	switch {
	case len(namesakes[d.policy.Group]) > 0:
		return nil, nil
	case len(namesakes) > 0:
		return sortedGroups(namesakes), nil
	}
	return append(sortedGroups(unknown), sortedGroups(halted)...), nil
}

func sortedGroups(namesakes map[string][]int) (groups []otherGroup) {
	for _, name := range slices.Sorted(maps.Keys(namesakes)) {
		groups = append(groups, otherGroup{name, namesakes[name]})
	}
	return groups
}

// guestsAlike returns the other guests of the same kind in the VMID range, or none if this one is gone. An unknown
// guest matters only as a member of a group, which a template never is.
func (d *Deposed) guestsAlike(ctx context.Context) ([]proxmox.Resource, error) {
	inventory, err := d.client.View.Inventory(ctx)
	self, isListed := inventory.Guest(d.guest.VMID)
	if err != nil || !isListed {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(inventory.Guests), func(other proxmox.Resource) bool {
		isAlike := other.Type == self.Type && other.IsKnownTemplate() == self.IsKnownTemplate()
		return other.VMID == self.VMID || !isAlike || !d.client.VMIDRange().Contains(other.VMID)
	}), nil
}

func (d *Deposed) isInOtherGroup(other proxmox.Resource) bool {
	_, tags := records.SplitTags(other.Tags)
	return tags.Group != "" && tags.Group != d.policy.Group
}

func (d *Deposed) unreadyInGroup(ctx context.Context, onlyTagged bool) (unready []Obstacle, _ error) {
	clock := d.client.Clock
	for end := clock.Now().Add(grace); ; {
		wasUpdating := d.group.isUpdating()
		err := d.group.decide(ctx, func() error {
			listed, err := listTagged(ctx, d.client, d.policy.Group)
			unready = d.survey(ctx, d.candidates(listed), onlyTagged)
			return errors.Join(err, ctx.Err())
		})
		if wasUpdating {
			end = clock.Now().Add(grace)
		}
		if err != nil || len(unready) == 0 || !clock.Now().Before(end) {
			return unready, err
		}
		if err := clock.Sleep(ctx, startInterval); err != nil {
			return nil, err
		}
	}
}

// candidates returns the members of the same kind that stay: those with the same name, or else all, unless
// the run removes the one with the same name.
func (d *Deposed) candidates(listed map[int]listing) []listing {
	if _, exists := listed[d.guest.VMID]; !exists && !d.isOutsider {
		return nil
	}
	d.group.mu.Lock()
	defer d.group.mu.Unlock()
	var namesakes, others []listing
	for _, vmid := range slices.Sorted(maps.Keys(listed)) {
		switch other := listed[vmid]; {
		case d.group.departing[vmid] || other.guest.GuestKind() != d.guest.GuestKind():
		case other.resource.IsKnownAs(d.policy.Name), slices.Contains(d.namesakes, vmid):
			namesakes = append(namesakes, other)
		default:
			others = append(others, other)
		}
	}
	if len(namesakes) > 0 || len(d.namesakes) > 0 || d.group.dropped[d.policy.Name] {
		return namesakes
	}
	return others
}

func (d *Deposed) survey(ctx context.Context, candidates []listing, onlyTagged bool) []Obstacle {
	found := make([]Obstacle, len(candidates))
	var all errgroup.Group
	all.SetLimit(surveyLimit)
	for i, other := range candidates {
		if other.tags.NotReady || !onlyTagged {
			all.Go(func() error {
				found[i] = Obstacle{VMID: other.guest.VMID, Name: other.name, Reason: d.whyNotReady(ctx, other)}
				return nil
			})
		}
	}
	_ = all.Wait()
	return slices.DeleteFunc(found, func(o Obstacle) bool { return o.Reason == "" })
}

// whyNotReady returns "" for a member that is ready or unmanaged. One that passes its checks is not
// checked again for the other deposed members.
func (d *Deposed) whyNotReady(ctx context.Context, other listing) string {
	g, vmid := d.group, other.guest.VMID
	known := g.recordOf(vmid)
	switch {
	case other.tags.NotReady && !IsCopy(ctx, d.client, other.guest):
		return reasonNotSeenReady
	case known.isReady:
		return ""
	}
	checks, complete := d.checksOf(other)
	switch err := checks.run(ctx, d.client, other.guest); {
	case errors.Is(err, errUnmanaged):
	case err != nil:
		return err.Error()
	case complete:
		g.update(func() { g.ready[vmid] = true })
	case !other.resource.IsKnownAs(d.policy.Name) || d.isOutsider: // A successor of the same name and group is checked when it is created.
		return reasonOwnChecks
	}
	return ""
}

// checksOf returns another member's checks, if the deposed one or an update of this run has the same.
func (d *Deposed) checksOf(other listing) (_ Checks, complete bool) {
	d.group.mu.Lock()
	known := append(slices.Collect(maps.Values(d.group.joined)), d.policy.Checks)
	d.group.mu.Unlock()
	for _, checks := range known {
		if checks.areThoseOf(other.guest, other.tags) {
			return checks, true
		}
	}
	return Checks{}, other.tags.Checks == ""
}

// areThoseOf reports whether a member has these checks, and they can run. A state lacks the write-only key of a client
// certificate.
func (c Checks) areThoseOf(member proxmox.Guest, tags records.GroupTags) bool {
	lacksKey := c.ClientCertificate != "" && c.ClientKey == ""
	return !lacksKey && c.Digest(member.GuestKind()) == tags.Checks
}

// CheckSuccessor runs the checks of a guest that is destroyed on the member that replaces it, once.
func (r *Run) CheckSuccessor(ctx context.Context, client *proxmox.Client, checks Checks, member proxmox.Guest, tags records.GroupTags) error {
	if !checks.areThoseOf(member, tags) {
		return errors.New("they differ from those of the old guest, whose destroy therefore cannot run them")
	}
	checks.transport = r.Transport
	return checks.run(ctx, client, member)
}

// isUpdating reports whether the create or update of a member is running.
func (g *group) isUpdating() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for vmid := range g.active {
		if !g.departing[vmid] {
			return true
		}
	}
	return false
}
