// Package firewall implements proxmox_firewall: the options, ordered rules, IP sets and aliases of
// a guest, a node, the cluster or a security group.
package firewall

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var (
	_ tfbase.Importable                   = (*Resource)(nil)
	_ resource.ResourceWithValidateConfig = (*Resource)(nil)
)

// Resource implements proxmox_firewall.
type Resource struct{ tfbase.ResourceBase }

// New returns the resource.
func New() *Resource {
	// The guest's uid may not be known until it is read.
	return &Resource{tfbase.ResourceBase{Name: "firewall", MutableIdentity: true}}
}

// Keys of private state.
const (
	// privateGuest contains the guest that the firewall belongs to, with the node on which the gate looks first.
	// Like the next two keys, it is loaded when a step starts, and saved with the state.
	privateGuest tfbase.PrivateKey[proxmox.Guest] = "guest"
	// privateCreatedGroup marks a security group that this resource created.
	privateCreatedGroup tfbase.PrivateKey[bool] = "made"
	// privateKept stores the names that could not be removed.
	privateKept tfbase.PrivateKey[[]proxmox.FirewallName] = "kept"
	// privateImported marks a resource that was imported and not read since.
	privateImported tfbase.PrivateKey[bool] = "imported"
	// privateInherited contains, for the plan, the names of imported values that have not been configured
	// since. It is saved with the state. A killed update loses it, and the next plan then shows those values
	// being removed.
	privateInherited tfbase.PrivateKey[[]string] = "inherited"
)

// Create applies the planned firewall.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	planned := modelOf(ctx, req.Plan, &resp.Diagnostics)
	j := r.job(ctx, planned, &resp.Diagnostics)
	if j == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, r.Data.Timeouts.Create)
	defer cancel()

	j.want, j.takeover = planned.ruleset(), &takeover{client: j.client, planned: planned}
	j.isExclusive = planned.Ownership.ValueString() == ownsAll
	j.followPredecessor(r.IsReplaced(j.scope.VMID))
	if !j.checkLockout(ctx, planned, model{}) {
		return
	}
	planned.ID = types.StringValue(planned.identifier(j.scope))
	err := j.identify(ctx)
	if proxmox.HasOwnership(err, proxmox.Unmanaged) {
		err = cmp.Or(otherKind(ctx, j.client, j.scope), err)
	}
	if err == nil && !resp.Diagnostics.HasError() {
		err = j.run(ctx)
	}
	if err != nil {
		if !errors.Is(err, errReported) {
			explain.AddError(&resp.Diagnostics, "create the firewall of "+j.scope.String(), err)
		}
		j.rollBack(ctx)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	j.joinGroup()
	j.recordShared(planned)
	planned.save(ctx, &resp.State, &resp.Diagnostics)
	j.save(ctx, resp.Private)
	j.setIdentity(ctx, planned.ID.ValueString(), resp.Identity)
}

// Update changes the firewall from the state to the plan.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	planned := modelOf(ctx, req.Plan, &resp.Diagnostics)
	state := modelOf(ctx, req.State, &resp.Diagnostics)
	decided := tfbase.DecisionOf[decision](ctx, &resp.Diagnostics)
	j := r.job(ctx, planned, &resp.Diagnostics)
	if j == nil {
		return
	}
	ctx, cancel := context.WithTimeout(j.client.View.ForDeletion(ctx), r.Data.Timeouts.Update)
	defer cancel()

	j.load(ctx, req.Private, req.State)
	j.inherited, j.isExclusive = decided.Inherited, decided.IsExclusive
	j.update = &update{planned: planned.without(j.inherited), state: j.managedPart(state)}
	j.want, j.was = j.update.planned.ruleset(), j.update.state.ruleset()
	j.isAround = j.update.state.hasUntaggedRules() && !j.isExclusive
	if j.isAround {
		j.predecessor = j.shared.placesOf(j.want.rules)
	}
	j.takeover = &takeover{client: j.client, planned: j.update.planned, state: j.update.state}
	if resp.Diagnostics.HasError() || !j.checkLockout(ctx, j.update.planned, j.update.state) {
		return
	}
	findGuest := j.locate
	if r.IsReplaced(j.scope.VMID) {
		findGuest = func(ctx context.Context) error { return j.followGuest(ctx, planned) }
	}
	if err := sequence(ctx, findGuest, j.run); err != nil {
		if !errors.Is(err, errReported) {
			explain.AddError(&resp.Diagnostics, "update the firewall of "+j.scope.String(), err)
		}
		j.rollBack(ctx)
		return
	}
	planned.ID, planned.Reapply = types.StringValue(planned.identifier(j.scope)), types.BoolNull()
	j.recordShared(planned)
	planned.save(ctx, &resp.State, &resp.Diagnostics)
	j.save(ctx, resp.Private)
	j.setIdentity(ctx, planned.ID.ValueString(), resp.Identity)
}

// Delete removes what the resource has applied, and resets its options to PVE's defaults. If the guest
// is gone, its firewall was deleted with it.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state := modelOf(ctx, req.State, &resp.Diagnostics)
	j := r.job(ctx, state, &resp.Diagnostics)
	if j == nil {
		return
	}
	ctx, cancel := context.WithTimeout(j.client.View.ForDeletion(ctx), r.Data.Timeouts.Delete)
	defer cancel()

	j.load(ctx, req.Private, req.State)
	j.giveUpImported()
	state = j.managedPart(state)
	j.was, j.isAround = state.ruleset(), state.hasUntaggedRules() && !j.isExclusive
	j.want, j.destroying = ruleset{managed: j.was.managed}, true
	spared := j.spareUnproven()
	err := sequence(ctx, j.locate, j.clear)
	if err == nil {
		j.warnOfSpared(spared)
		j.warnOfImported()
	}
	if gone, unmanaged := classifyGone(err); gone || j.isGoneWithNode(ctx, err) {
		if unmanaged {
			resp.Diagnostics.AddWarning("A firewall was not reset: another guest has its VMID", "The firewall of "+j.scope.String()+" was not reset: "+err.Error())
		}
		return
	}
	j.recordKept()
	if errors.Is(err, proxmox.ErrVNetMayBeHidden) {
		resp.Diagnostics.AddWarning("A firewall was not reset: its VNet was not found", "The firewall of "+j.scope.String()+" was not reset: "+err.Error()+".")
		return
	}
	explain.AddError(&resp.Diagnostics, "reset the firewall of "+j.scope.String(), err)
}

// job returns a job for the model's firewall, or nil with the reason in diags.
func (r *Resource) job(ctx context.Context, m model, diags *diag.Diagnostics) *job {
	client := r.Client(diags)
	if client == nil || diags.HasError() {
		return nil
	}
	scope, ok := m.scope(ctx, diags)
	if !ok {
		return nil
	}
	return &job{
		client: client, scope: scope, foreign: m.Foreign.ValueBool(), own: m.marker(), diags: diags,
		guest: proxmox.Guest{Kind: scope.GuestKind(), VMID: scope.VMID}, groupNote: r.groupNote(scope),
	}
}

// identify finds the guest by its marker, or the VNet.
func (j *job) identify(ctx context.Context) (err error) {
	if !j.scope.IsGuest() {
		return j.findVNet(ctx)
	}
	_, _ = j.client.View.Locate(ctx, j.scope.VMID) // Without a node, the gate would read a list of its own.
	j.guest, err = j.client.Gate.Marked(ctx, j.scope.GuestKind(), j.scope.VMID)
	j.scope.Node = j.guest.Node
	return err
}

// verifyGuest verifies the recorded guest and finds its node, or identifies it if none is recorded.
func (j *job) verifyGuest(ctx context.Context) error {
	if j.guest.UID == "" {
		return j.identify(ctx)
	}
	return j.passGate(ctx)
}

// locate finds the firewall for a job, which then verifies the recorded guest itself.
func (j *job) locate(ctx context.Context) error {
	if j.guest.UID == "" {
		return j.identify(ctx)
	}
	j.guest.Node = cmp.Or(j.client.View.LikelyNode(j.guest.VMID), j.guest.Node)
	j.scope.Node = j.guest.Node
	return nil
}

func (j *job) load(ctx context.Context, from tfbase.PrivateReader, state tfsdk.State) {
	if guest, ok := privateGuest.Lookup(ctx, from, j.diags); ok && j.scope.IsGuest() {
		j.guest = guest
	}
	j.createdGroup = privateCreatedGroup.Get(ctx, from, j.diags)
	j.kept = privateKept.Get(ctx, from, j.diags)
	j.inherited = privateInherited.Get(ctx, from, j.diags)
	j.shared, j.isExclusive = loadShared(ctx, from, state, j.diags), privateExclusive.Get(ctx, from, j.diags)
}

func (j *job) save(ctx context.Context, to tfbase.PrivateWriter) {
	if j.scope.IsGuest() {
		privateGuest.Set(ctx, to, j.guest, j.diags)
	}
	privateCreatedGroup.Set(ctx, to, j.createdGroup, j.diags)
	privateKept.Set(ctx, to, j.kept, j.diags)
	privateInherited.Set(ctx, to, j.inherited, j.diags)
	privateShared.SetOrDrop(ctx, to, j.shared, j.diags)
	privateExclusive.SetOrDrop(ctx, to, j.isExclusive, j.diags)
	privateAdded.Drop(ctx, to, j.diags)
}

// clear removes everything that the resource manages. It also deletes the security group if the
// resource created it and it contains no other rules.
func (j *job) clear(ctx context.Context) error {
	if j.scope.Kind != proxmox.FirewallGroup {
		return j.run(ctx)
	}
	exists, err := j.client.FindToDelete(ctx, func(ctx context.Context) (bool, error) {
		groups, err := j.client.Firewall.Groups(ctx)
		_, exists := groups[j.scope.Group]
		return exists, err
	})
	if err != nil || !exists {
		return err
	}
	if j.destroying {
		// Without its rules, the group would allow or block the wrong traffic for its users.
		name := proxmox.GroupName(j.scope.Group)
		users, err := j.client.Firewall.ReferencedBy(ctx, j.scope, []proxmox.FirewallName{name})
		if err != nil {
			return err
		}
		if who := users[name]; len(who) > 0 {
			j.keep(name, who)
			j.cur.rules.Rules = j.shared.seen()
			return j.recordPredecessor(ctx)
		}
	}
	if err := j.run(ctx); err != nil || !j.createdGroup || joinedGroups.Has(j.client.Facts, j.scope.Group) {
		return err
	}
	left := j.cur.rules // The job has read these after its last change, unless it manages no rules.
	if !j.want.managed {
		if left, err = j.client.Firewall.Rules(ctx, j.scope); err != nil {
			return err
		}
	}
	if len(left.Rules) > 0 {
		j.diags.AddWarning("A security group was not deleted: it is not empty",
			fmt.Sprintf("The security group %s was not deleted, because it contains rules that this resource does not manage.", j.scope.Group))
		return nil
	}
	j.client.Notes().Take(notes.Group, j.groupNote) // A later group of this name is another one.
	err = j.change(ctx, func(p proxmox.FirewallPermission) error { return j.client.Firewall.DeleteGroup(ctx, p, j.scope) })
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
