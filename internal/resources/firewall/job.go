package firewall

import (
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
)

// job brings one firewall to its desired state. After a concurrent change or a lost response it
// starts over from the current state. No attempt ever allows extra traffic in between.
type job struct {
	client  *proxmox.Client
	scope   proxmox.FirewallScope
	foreign bool
	// guest is the owner of a guest firewall.
	guest proxmox.Guest
	// granted is the gate's latest permission for that guest. It is never older than the attempt's read of the firewall.
	granted *proxmox.Owned
	own     marker
	// isAround is set if the job has no marker, and leaves the rules alone that are in neither want nor was.
	isAround bool
	// predecessor is set for a create that replaces a resource which has shared its list, and for an update
	// that restores all rules of such a list.
	predecessor *predecessor
	// want is the desired state and was the previous one. Anything that is only in was is removed.
	want, was ruleset
	diags     *diag.Diagnostics
	// update is set if only the differences between a state and a plan are applied.
	update *update
	// takeover is set for a create or an update.
	takeover *takeover

	cur current
	// before is what the first attempt found, and changed is set once a call may have changed that.
	before  *ruleset
	changed bool
	// restoring is set while the job returns to before.
	restoring bool
	// unwritten are the comments that this attempt has yet to write.
	unwritten map[subject]string
	// pausedRules has the disabled forms of the rules that an attempt may have left disabled; see [paused].
	pausedRules map[proxmox.FirewallRule]bool
	// createdGroup is set if this resource created the security group.
	createdGroup bool
	// groupNote is the fact by which a replacement inherits createdGroup.
	groupNote string
	// refreshing is set if the job only reads, and may share the list of security groups with other refreshes.
	refreshing bool
	// destroying is set if the resource is being destroyed.
	destroying bool
	// kept are names that were not removed because others still use them.
	kept []proxmox.FirewallName
	// inherited names the imported values that have not been configured since. Unlike a guest's
	// inherited settings, they appear in plan and state.
	inherited []string
	// shared is [privateShared], and isExclusive is [privateExclusive].
	shared      *sharedList
	isExclusive bool
}

// current is the firewall as read from PVE.
type current struct {
	rules   proxmox.FirewallRules
	options proxmox.FirewallOptions
	// sets holds those of the resource's sets that exist.
	sets    map[string]map[string]proxmox.FirewallMember
	aliases map[string]proxmox.FirewallAlias
	// setComments is read only if the resource has comments.
	setComments map[string]string
	// groupExists reports whether the security group exists.
	groupExists bool
	comment     string
}

// maxAttempts limits the attempts of a job, to about half a minute in total.
const maxAttempts = 13

// errRulesChanged means that the rules differ from what the job expected.
var errRulesChanged = errors.New("the rules are being changed concurrently, or Proxmox VE stored a rule in a different form than it was sent")

// run applies the changes, starting over after errors that allow it.
func (j *job) run(ctx context.Context) error {
	release, err := j.client.Firewall.Lock(ctx, j.scope)
	if err != nil {
		return err
	}
	defer release()
	attempts := 0
	return j.client.Retry(ctx, func() (bool, error) {
		attempts++
		err := sequence(ctx, j.attempt, j.writeComments)
		return err != nil && shouldRetry(err) && attempts < maxAttempts, err
	})
}

// shouldRetry reports whether the job should reread the firewall and continue after an error.
func shouldRetry(err error) bool {
	isOutdated := errors.Is(err, errRulesChanged) || apierrors.IsDigestMismatch(err) || apierrors.IsExists(err)
	isTransient := apierrors.IsLostResponse(err) || apierrors.CanResendChange(err) || apierrors.IsLockTimeout(err)
	return isOutdated || isTransient
}

// change makes one mutating call, with a permission of its own.
func (j *job) change(ctx context.Context, call func(proxmox.FirewallPermission) error) error {
	permission, err := j.permission(ctx)
	if err != nil {
		return err
	}
	return j.changeWith(ctx, permission, call)
}

func (j *job) changeWith(ctx context.Context, permission proxmox.FirewallPermission, call func(proxmox.FirewallPermission) error) error {
	err := call(permission)
	mayHaveWorked := err == nil || apierrors.IsLostResponse(err) || ctx.Err() != nil
	j.changed = j.changed || mayHaveWorked
	return err
}

func (j *job) permission(ctx context.Context) (proxmox.FirewallPermission, error) {
	if !j.scope.IsGuest() {
		return j.client.Gate.SharedFirewall(j.scope, j.foreign)
	}
	if j.granted.IfCurrent() == nil {
		if err := j.passGate(ctx); err != nil {
			return nil, err
		}
	}
	return j.granted, nil
}

// passGate verifies the job's guest, and finds its node.
func (j *job) passGate(ctx context.Context) (err error) {
	if j.granted, err = j.client.Gate.Own(ctx, j.guest); err == nil {
		j.scope.Node, j.guest.Node = j.granted.Node(), j.granted.Node()
	}
	return err
}

// readOwned is [job.read] for a change. The gate reads the guest after its firewall, so that one read proves whose firewall
// that was, and permits the first change.
func (j *job) readOwned(ctx context.Context) error {
	node, unread := j.scope.Node, j.read(ctx)
	if !j.scope.IsGuest() {
		return unread
	}
	if err := j.passGate(ctx); err != nil {
		return err
	}
	if unread != nil && j.scope.Node != node { // The guest has left a node that no longer responds.
		return j.readOwned(ctx)
	}
	return unread
}

// attempt reads the firewall and makes all changes.
func (j *job) attempt(ctx context.Context) error {
	if err := j.readOwned(ctx); err != nil {
		return err
	}
	if j.before == nil {
		if err := j.joinList(ctx); err != nil {
			return err
		}
		j.before = j.snapshot()
	}
	if err := sequence(ctx, j.recordPredecessor, j.keepUnplanned, j.checkTakeover, j.checkLateEntries, j.checkNames, j.ensureGroup); err != nil {
		return err
	}
	j.unwritten = j.commentChanges()
	changes := j.optionChanges()
	on := isActive(j.scope.Kind, j.cur.options.Values)
	after := isActive(j.scope.Kind, changes.apply(j.cur.options.Values))
	switch {
	case on && after:
		return j.updateActive(ctx)
	case on:
		// Disable the firewall first.
		return sequence(ctx, j.setOptions(allPhases...), j.updateInactive)
	default:
		// Enable the firewall last.
		return sequence(ctx, j.updateInactive, j.setOptions(allPhases...))
	}
}

type work func(context.Context) error

func sequence(ctx context.Context, all ...work) error {
	for _, do := range all {
		if err := do(ctx); err != nil {
			return err
		}
	}
	return nil
}

// updateInactive updates an inactive firewall. Order does not matter, as long as names exist while rules use
// them.
func (j *job) updateInactive(ctx context.Context) error {
	n := nameWriter{j}
	return sequence(ctx, n.createNames, n.changeNames(allPhases...), j.syncRules(j.want.rules, plan.Options{}), n.dropNames)
}

// updateActive updates an active firewall.
func (j *job) updateActive(ctx context.Context) error {
	n := nameWriter{j}
	names := n.nameChanges()
	rulesDiffer := j.want.managed && !slices.Equal(j.owned(j.cur.rules.Rules), j.want.rules)
	if !rulesDiffer && len(names) == 0 && !n.hasNewNames() {
		return sequence(ctx, j.setOptions(allPhases...), n.dropNames)
	}
	exact := plan.Options{Live: true, Exact: !j.scope.IsGuest()}
	mixed := names.mixed()
	turn := exact
	turn.Turn = names.at(turning) || j.optionChanges().at(turning)

	all := []work{j.setOptions(early)}
	if len(mixed) > 0 {
		j.savePaused(mixed)
		all = append(all, j.syncRules(paused(j.owned(j.cur.rules.Rules), mixed), exact))
	}
	all = append(all, n.createNames, n.changeNames(early))
	all = append(all, j.syncRules(paused(j.want.rules, mixed), turn, n.changeNames(turning), j.setOptions(turning)))
	all = append(all, n.changeNames(late))
	if len(mixed) > 0 {
		all = append(all, j.syncRules(j.want.rules, exact))
	}
	return sequence(ctx, append(all, j.setOptions(late), n.dropNames)...)
}

// paused returns the rules with the ACCEPT rules that use any of the names disabled. It is used
// while a name changes that both allows and blocks traffic.
func paused(rules []proxmox.FirewallRule, names map[string]bool) []proxmox.FirewallRule {
	out := slices.Clone(rules)
	for i, rule := range out {
		if rule.Action == actionAccept && (names[referenceOf(rule.Source)] || names[referenceOf(rule.Destination)]) {
			out[i].Enabled = false
		}
	}
	return out
}

// owned returns the rules in the list that belong to the resource.
func (j *job) owned(list []proxmox.FirewallRule) []proxmox.FirewallRule {
	return selected(list, j.ownedAt(list), true)
}

// ownedAt returns [plan.Options.Owned] for a list.
func (j *job) ownedAt(list []proxmox.FirewallRule) []bool {
	if j.isAround {
		return ownedByContent(list, j.was.rules, j.want.rules)
	}
	return j.own.in(list)
}

// syncRules returns the work that turns the current rules into the wanted list. turn runs at the plan's
// Turn step.
func (j *job) syncRules(wanted []proxmox.FirewallRule, o plan.Options, turn ...work) work {
	return func(ctx context.Context) error {
		if !j.want.managed {
			return sequence(ctx, turn...)
		}
		list := j.cur.rules.Rules
		o.Owned = j.ownedAt(list)
		if whole, applies := j.predecessor.layout(wanted, selected(list, o.Owned, false)); applies {
			wanted, o.Owned = whole, nil
		}
		return ruleWriter{j, plan.NewList(list)}.execute(ctx, plan.Rules(list, wanted, o), turn)
	}
}
