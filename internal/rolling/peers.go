package rolling

import (
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Peer is a member of a group, as the destroy of another guest sees it.
type Peer struct {
	Guest proxmox.Guest
	// Name is "" if the cluster's list lacks it. Description names the guest in messages.
	Name, Description string
	Tags              records.GroupTags
	// IsLeaving is set if this run has begun to destroy it, or to stop it for good.
	IsLeaving bool
}

// Depose registers a guest that create_before_destroy has replaced, so that it counts as leaving. Its group may be "".
func (r *Run) Depose(group string, vmid int) {
	g := r.groupNamed(group)
	g.update(func() { g.departing[vmid] = true })
}

// Removes reports whether a member with the name leaves the group without being deposed.
func (r *Run) Removes(group, name string) bool {
	g := r.groupNamed(group)
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.dropped[name]
}

// AwaitPeers calls judge with a group's members, sorted by VMID, until it finds no obstacle. It gives up, and returns the
// obstacles, once this run is no longer expected to update or destroy them.
func (r *Run) AwaitPeers(ctx context.Context, client *proxmox.Client, group string, judge func([]Peer) []Obstacle) (obstacles []Obstacle, _ error) {
	g, clock := r.groupNamed(group), client.Clock
	for end := clock.Now().Add(grace); ; {
		wasUpdating := g.isUpdating()
		err := g.decide(ctx, func() error {
			listed, err := listTagged(ctx, client, group)
			obstacles = judge(g.peers(listed))
			return errors.Join(err, ctx.Err())
		})
		if wasUpdating {
			end = clock.Now().Add(grace)
		}
		if err != nil || len(obstacles) == 0 || !clock.Now().Before(end) {
			return obstacles, err
		}
		if err := clock.Sleep(ctx, startInterval); err != nil {
			return nil, err
		}
	}
}

func (g *group) peers(listed map[int]listing) (peers []Peer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, vmid := range slices.Sorted(maps.Keys(listed)) {
		member := listed[vmid]
		reported, _ := member.resource.Reported()
		peers = append(peers, Peer{Guest: member.guest, Name: reported.Name, Description: member.name, Tags: member.tags, IsLeaving: g.departing[vmid]})
	}
	return peers
}

// CheckPeer runs a member's checks, if own or an update of this run has the same. Otherwise it only checks that the member
// runs, and isComplete is false. A member that has passed its checks in this run, or is unmanaged, passes at once.
func (r *Run) CheckPeer(ctx context.Context, client *proxmox.Client, own Checks, p Peer) (isComplete bool, _ error) {
	g := r.groupNamed(p.Tags.Group)
	own.transport = r.Transport
	g.mu.Lock()
	isReady, known := g.ready[p.Guest.VMID], append(slices.Collect(maps.Values(g.joined)), own)
	g.mu.Unlock()
	if isReady {
		return true, nil
	}
	checks, isComplete := Checks{}, p.Tags.Checks == ""
	if i := slices.IndexFunc(known, func(c Checks) bool { return c.areThoseOf(p.Guest, p.Tags) }); i >= 0 {
		checks, isComplete = known[i], true
	}
	err := checks.run(ctx, client, p.Guest)
	if errors.Is(err, errUnmanaged) {
		return true, nil
	}
	if err == nil && isComplete {
		g.update(func() { g.ready[p.Guest.VMID] = true })
	}
	return isComplete, err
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
