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
	// onlyNamesakes is set if that group was found by a guest with its name.
	onlyNamesakes bool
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
	groups, byName, err := d.otherGroups(ctx)
	if err != nil {
		return nil, err
	}
	if isPaired && !byName {
		groups = nil
	}
	for _, name := range groups {
		outsider := *d
		outsider.policy.Group, outsider.group, outsider.isOutsider, outsider.onlyNamesakes = name, d.run.groupNamed(name), true, byName
		if unready, err := outsider.unreadyInGroup(ctx, isPaired || !byName); err != nil || len(unready) > 0 {
			return unready, err
		}
	}
	if d.policy.Group == "" {
		return nil, nil
	}
	return d.unreadyInGroup(ctx, isPaired)
}

// otherGroups returns the other groups that the successor may have joined: those of the guests with the same
// name, or else those with a member that is tagged as not ready. There are none if the guest is gone, or has a
// namesake in its own group. It uses the cached list.
func (d *Deposed) otherGroups(ctx context.Context) (groups []string, byName bool, _ error) {
	inventory, err := d.client.View.Inventory(ctx)
	self, isListed := inventory.Guest(d.guest.VMID)
	if err != nil || !isListed {
		return nil, false, err
	}
	ofNamesakes, halted := map[string]bool{}, map[string]bool{}
	for _, other := range inventory.Guests {
		isAlike := other.Type == self.Type && other.Template == self.Template
		switch _, tags := records.SplitTags(other.Tags); {
		case other.VMID == self.VMID || !isAlike || !d.client.VMIDRange().Contains(other.VMID):
		case other.Name == d.policy.Name:
			ofNamesakes[tags.Group] = true
		case tags.NotReady && tags.Group != d.policy.Group:
			halted[tags.Group] = true
		}
	}
	switch {
	case ofNamesakes[d.policy.Group]:
		return nil, true, nil
	case len(ofNamesakes) > 0:
		return slices.Sorted(maps.Keys(ofNamesakes)), true, nil
	}
	return slices.Sorted(maps.Keys(halted)), false, nil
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
		case other.bareName == d.policy.Name:
			namesakes = append(namesakes, other)
		default:
			others = append(others, other)
		}
	}
	if len(namesakes) > 0 || d.onlyNamesakes || d.group.dropped[d.policy.Name] {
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
	case other.bareName != d.policy.Name || d.isOutsider: // A successor of the same name and group is checked when it is created.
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
