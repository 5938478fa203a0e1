package firewall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
)

// job brings one firewall to what is wanted. It begins anew from what is there
// whenever somebody else was faster, or an answer was lost: each beginning keeps
// the promise that nothing is open in between.
type job struct {
	client  *proxmox.Client
	scope   proxmox.FirewallScope
	foreign bool
	// guest is the one that a guest's firewall belongs to.
	guest proxmox.Guest
	own   marker
	// want is to be, was is what the resource had: what it no longer wants goes.
	want, was ruleset
	diags     *diag.Diagnostics

	cur current
	// unwritten are the comments that this attempt has yet to write.
	unwritten map[subject]string
	// made is set when the security group was made here.
	made bool
	// warned is set once the network devices were looked at.
	warned bool
	// leaving is set where the resource is destroyed.
	leaving bool
	// kept are names that were to go and stay, since others use them.
	kept []proxmox.FirewallName
	// inherited is what an import found and nobody has configured since. Unlike what a
	// guest inherits, it is in plan and state.
	inherited []string
}

// current is what the firewall has.
type current struct {
	rules   proxmox.FirewallRules
	options proxmox.FirewallOptions
	// sets are those of the resource that exist.
	sets    map[string]map[string]proxmox.FirewallMember
	aliases map[string]proxmox.FirewallAlias
	// setComments are read only where the resource has comments.
	setComments map[string]string
	// group tells whether the security group exists.
	group   bool
	comment string
}

// tries bounds how often a job begins anew: for about half a minute.
const tries = 13

// errMoved says that the rules are not as they were left.
var errMoved = errors.New("somebody else is changing the rules at the same time, or Proxmox VE stored a rule in another form than it was sent")

// run does the job.
func (j *job) run(ctx context.Context) error {
	release, err := j.client.Firewall.Hold(ctx, j.scope)
	if err != nil {
		return err
	}
	defer release()
	attempts := 0
	return j.client.Retry(ctx, func() (bool, error) {
		attempts++
		err := sequence(ctx, j.once, j.writeComments)
		return err != nil && again(err) && attempts < tries, err
	})
}

// again reports whether an error means to look at the firewall and go on.
func again(err error) bool {
	return errors.Is(err, errMoved) || apierrors.IsDigestMismatch(err) || apierrors.IsLostAnswer(err) ||
		apierrors.CanResendChange(err) || apierrors.IsLockTimeout(err) || apierrors.IsExists(err)
}

// change makes one mutation, with a permission of its own.
func (j *job) change(ctx context.Context, call func(proxmox.FirewallPermission) error) error {
	if !j.scope.OfGuest() {
		shared, err := j.client.Gate.SharedFirewall(j.scope, j.foreign)
		if err != nil {
			return err
		}
		return call(shared)
	}
	own, err := j.client.Gate.Own(ctx, j.guest)
	if err != nil {
		return err
	}
	j.scope.Node, j.guest.Node = own.Node(), own.Node()
	j.lookAt(own.Config())
	return call(own)
}

// lookAt warns of network devices that the firewall does not see.
func (j *job) lookAt(config *guestconfig.Config) {
	if j.warned || config == nil || j.want.options[keyEnable] != "1" {
		return
	}
	j.warned = true
	warnOfNICs(j.scope, config, j.diags)
}

func warnOfNICs(scope proxmox.FirewallScope, config *guestconfig.Config, diags *diag.Diagnostics) {
	if slots := config.UnfilteredNICs(); len(slots) > 0 {
		diags.AddWarning(fmt.Sprintf("The firewall of %s does not filter %s", scope, strings.Join(slots, ", ")),
			"A guest's firewall applies only to network devices that have it enabled: set firewall = true in the guest's network.")
	}
}

// once reads the firewall and makes all changes.
func (j *job) once(ctx context.Context) error {
	if err := j.read(ctx); err != nil {
		return err
	}
	if err := sequence(ctx, j.checkNames, j.group); err != nil {
		return err
	}
	j.unwritten = j.commentChanges()
	changes := j.optionChanges()
	on := inForce(j.scope.Kind, j.cur.options.Values)
	after := inForce(j.scope.Kind, changes.apply(j.cur.options.Values))
	switch {
	case on && after:
		return j.live(ctx)
	case on:
		// First on the way out.
		return sequence(ctx, j.setOptions(always...), j.idle)
	default:
		// Last on the way in.
		return sequence(ctx, j.idle, j.setOptions(always...))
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

// idle changes what is not in force: in any order, as long as names exist while
// rules use them.
func (j *job) idle(ctx context.Context) error {
	return sequence(ctx, j.makeNames, j.changeNames(always...),
		j.order(j.want.rules, plan.Options{}), j.dropNames)
}

// live changes what is in force.
func (j *job) live(ctx context.Context) error {
	names := j.nameChanges()
	if !j.rulesDiffer() && len(names) == 0 && !j.newNames() {
		return sequence(ctx, j.setOptions(always...), j.dropNames)
	}
	exact := plan.Options{Live: true, Exact: !j.scope.OfGuest()}
	mixed := names.mixed()
	turn := exact
	turn.Turn = names.at(turning) || j.optionChanges().at(turning)

	all := []work{j.setOptions(early)}
	if len(mixed) > 0 {
		all = append(all, j.order(paused(j.owned(j.cur.rules.Rules), mixed), exact))
	}
	all = append(all, j.makeNames, j.changeNames(early))
	all = append(all, j.order(paused(j.want.rules, mixed), turn, j.changeNames(turning), j.setOptions(turning)))
	all = append(all, j.changeNames(late))
	if len(mixed) > 0 {
		all = append(all, j.order(j.want.rules, exact))
	}
	return sequence(ctx, append(all, j.setOptions(late), j.dropNames)...)
}

// paused turns off the rules that allow traffic by a name which others refuse by,
// while its meaning changes.
func paused(rules []proxmox.FirewallRule, names map[string]bool) []proxmox.FirewallRule {
	out := slices.Clone(rules)
	for i, rule := range out {
		if rule.Action == accepts && (names[referenceOf(rule.Source)] || names[referenceOf(rule.Destination)]) {
			out[i].Enabled = false
		}
	}
	return out
}

// owned are the rules of the resource in a list.
func (j *job) owned(list []proxmox.FirewallRule) []proxmox.FirewallRule {
	var out []proxmox.FirewallRule
	for _, rule := range list {
		if j.own.has(rule) {
			out = append(out, rule)
		}
	}
	return out
}

func (j *job) rulesDiffer() bool {
	return j.want.managed && !slices.Equal(j.owned(j.cur.rules.Rules), j.want.rules)
}

// order brings the rules to a list; turn is done when the plan turns.
func (j *job) order(wanted []proxmox.FirewallRule, o plan.Options, turn ...work) work {
	return func(ctx context.Context) error {
		if !j.want.managed {
			return sequence(ctx, turn...)
		}
		if j.own != "" {
			o.Owned = j.own.has
		}
		return j.follow(ctx, plan.Rules(j.cur.rules.Rules, wanted, o), turn)
	}
}
