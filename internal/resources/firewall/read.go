package firewall

import (
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Read refreshes the state with one call for the rules, one for the options, one for each set, and
// one for the aliases if there are any. It checks whether the guest is gone only if the firewall
// has drifted.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state := modelOf(ctx, req.State, &resp.Diagnostics)
	j := r.job(ctx, state, &resp.Diagnostics)
	if j == nil {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()

	j.load(ctx, req.Private, req.State)
	// Set the identity even if the resource turns out to be gone: a CLI without identity support
	// sent none.
	j.setIdentity(ctx, state.identifier(j.scope), resp.Identity)
	imported := privateImported.Get(ctx, req.Private, &resp.Diagnostics)
	if imported {
		state.manageAll()
	}
	before := state
	state.addKept(ctx, j.kept)
	had := state.ruleset()
	j.want, j.refreshing = had, true
	has, err := j.readActual(ctx, imported)
	gone, unmanaged := classifyGone(err)
	switch {
	case (gone || apierrors.IsNoQuorum(err)) && r.Data.KeepsState(ctx, &resp.Diagnostics):
		return
	case (errors.Is(err, proxmox.ErrNodesDisagree) || errors.Is(err, proxmox.ErrVNetMayBeHidden)) && !imported:
		explain.AddWarningAs(&resp.Diagnostics, "Cannot refresh a resource; its last known state is kept", "read the firewall of "+j.scope.String(), err)
		return
	case explain.IsDueToBalancer(err) && !imported:
		r.Data.WarnNotRefreshed(&resp.Diagnostics, "the firewall of "+j.scope.String(), err)
		return
	case gone && unmanaged:
		resp.Diagnostics.AddWarning("A firewall is gone: another guest has its VMID",
			"The firewall of "+j.scope.String()+" is gone: another guest has its VMID.\n\n"+err.Error())
		fallthrough
	case gone, j.isGoneWithNode(ctx, err):
		resp.State.RemoveResource(ctx)
		return
	case err == nil && j.isBlank(has) && r.Data.DropIfRebuilt(ctx, resp, tfbase.ChangesCluster):
		return
	case err != nil:
		explain.AddError(&resp.Diagnostics, "read the firewall of "+j.scope.String(), err)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	if state.hasUntaggedRules() && !imported {
		has.rules = j.observe(state, had.rules, has.rules)
	}
	if imported || len(j.kept) > 0 || !has.equal(had) {
		state.refresh(had, has)
		if imported {
			state.trim()
			j.inherited = state.filled()
		}
		state.restoreNulls(before)
		state.ID = types.StringValue(state.identifier(j.scope))
		state.save(ctx, &resp.State, &resp.Diagnostics)
	}
	r.recordOwner(ctx, req.State, req.Private, &resp.Diagnostics)
	j.save(ctx, resp.Private)
	if imported { // The CLI counts any change of private state as drift in a refresh-only plan.
		privateImported.Drop(ctx, resp.Private, &resp.Diagnostics)
	}
}

// errNoGroup means that a security group was deleted.
var errNoGroup = errors.New("the security group no longer exists")

// classifyGone reports whether an error means that the firewall's guest, group or VNet is gone, and whether an
// unmanaged guest now has the VMID.
func classifyGone(err error) (gone, unmanaged bool) {
	refusal, isRefusal := errors.AsType[*proxmox.OwnershipError](err)
	switch {
	case err == nil:
		return false, false
	case errors.Is(err, errNoGroup), errors.As(err, new(noVNetError)):
		return true, false
	case isRefusal:
		return refusal.Ownership.Lost(), refusal.Ownership == proxmox.Unmanaged
	}
	return false, false
}

// isGoneWithNode reports whether a node's firewall could not be reached because the node is removed.
func (j *job) isGoneWithNode(ctx context.Context, err error) bool {
	return err != nil && !j.scope.IsGuest() && j.client.View.IsRemoved(ctx, j.scope.Node)
}

// isBlank reports whether the firewall is that of the cluster or a node, which always exists, and has no entries.
func (j *job) isBlank(has ruleset) bool {
	return (j.scope.Kind == proxmox.FirewallCluster || j.scope.Kind == proxmox.FirewallNode) && len(has.rules)+len(has.sets)+len(has.aliases) == 0
}

func isGone(err error) bool {
	gone, _ := classifyGone(err)
	return gone
}

// readActual returns the actual content of the parts of the firewall that the state covers or, for an
// import, of all parts.
func (j *job) readActual(ctx context.Context, all bool) (ruleset, error) {
	if err := j.pickNode(ctx); err != nil {
		return ruleset{}, err
	}
	var setComments map[string]string
	var err error
	if all {
		if setComments, err = j.wantAll(ctx); err != nil {
			return ruleset{}, err
		}
	}
	_, err = j.client.FindWithQuorum(ctx, func(ctx context.Context) (there bool, err error) {
		err = j.read(ctx)
		return j.cur.groupExists && !j.lacksRule(), err
	})
	if apierrors.IsVNetNotApplied(err) {
		err = sequence(ctx, j.findVNet, j.read)
	}
	if apierrors.IsUnavailable(err) && j.scope.IsGuest() {
		// The node is down, but the firewall file is cluster-wide.
		err = sequence(ctx, j.pickOtherNode, j.read)
	}
	if err != nil {
		return ruleset{}, err
	}
	if !j.cur.groupExists {
		return ruleset{}, errNoGroup
	}
	has := j.found()
	if all {
		has.comments = j.cur.allComments(setComments)
	}
	expected := j.want
	if j.shared != nil {
		expected.rules = j.shared.seen()
	}
	if j.scope.IsGuest() && !all && !has.equal(expected) {
		// The firewall may belong to another guest now. If that cannot be determined here, the gate
		// checks it later.
		if err := j.verifyGuest(ctx); isGone(err) {
			return has, err
		}
	}
	return has, nil
}

// lacksRule reports whether the list that was read lacks one of the resource's rules. That needs proof, because a node outside
// the cluster serves outdated rules, and a rule that returns counts as somebody else's.
func (j *job) lacksRule() bool {
	isListed := map[proxmox.FirewallRule]bool{}
	for _, rule := range j.cur.rules.Rules {
		isListed[rule] = true
	}
	return slices.ContainsFunc(j.want.rules, func(rule proxmox.FirewallRule) bool { return !isListed[rule] })
}

// pickNode picks the node from which to read a guest's firewall.
func (j *job) pickNode(ctx context.Context) error {
	if !j.scope.IsGuest() {
		return nil
	}
	guest, listed, err := j.client.View.Guest(ctx, j.scope.VMID)
	if err != nil {
		return err
	}
	if listed {
		j.scope.Node, j.guest.Node = guest.Node, guest.Node
		return nil
	}
	return j.verifyGuest(ctx)
}

// pickOtherNode switches to another online node. Any node can serve a guest's firewall.
func (j *job) pickOtherNode(ctx context.Context) error {
	nodes, err := j.client.View.Nodes(ctx)
	if err != nil {
		return err
	}
	for _, node := range nodes {
		if node.Online() && node.Node != j.scope.Node {
			j.scope.Node = node.Node
			return nil
		}
	}
	return errors.New("no other node is online")
}

// wantAll extends the job to everything in the firewall. It returns the comments of the sets.
func (j *job) wantAll(ctx context.Context) (sets map[string]string, err error) {
	j.want = ruleset{managed: true, sets: map[string]members{}, aliases: map[string]string{}}
	if !j.scope.IsGuest() && j.scope.Kind != proxmox.FirewallCluster {
		return sets, nil
	}
	if sets, _, err = j.client.Firewall.Sets(ctx, j.scope); err != nil {
		return nil, err
	}
	for name := range sets {
		j.want.sets[name] = members{}
	}
	if _, err := j.aliasDigest(ctx); err != nil {
		return nil, err
	}
	for name := range j.cur.aliases {
		j.want.aliases[name] = ""
	}
	return sets, nil
}

// found returns the parts that the job manages, as they were read.
func (j *job) found() ruleset {
	has := ruleset{
		managed: j.want.managed, rules: j.owned(j.cur.rules.Rules), options: map[string]string{},
		sets: map[string]members{}, aliases: map[string]string{}, comment: j.cur.comment, comments: map[string]string{},
	}
	for name, set := range j.cur.sets {
		has.sets[name] = members{}
		for cidr, member := range set {
			has.sets[name][cidr] = bool(member.NoMatch)
		}
	}
	for name, alias := range j.cur.aliases {
		if _, ours := j.want.aliases[name]; ours {
			has.aliases[name] = alias.CIDR
		}
	}
	for key := range j.want.comments {
		has.comments[key] = j.cur.commentOn(subjectOf(key))
	}
	has.options = j.cur.options.Values
	return has
}
