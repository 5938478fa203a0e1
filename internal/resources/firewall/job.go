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

// job brings one firewall to its desired state. After a concurrent change or a lost response it
// starts over from the current state. No attempt ever allows extra traffic in between.
type job struct {
	client  *proxmox.Client
	scope   proxmox.FirewallScope
	foreign bool
	// guest is the owner of a guest firewall.
	guest proxmox.Guest
	own   marker
	// want is the desired state and was the previous one. Anything that is only in was is removed.
	want, was ruleset
	diags     *diag.Diagnostics

	cur current
	// unwritten are the comments that this attempt has yet to write.
	unwritten map[subject]string
	// made is set if this resource created the security group.
	made bool
	// warned is set once the network devices have been checked.
	warned bool
	// leaving is set if the resource is being destroyed.
	leaving bool
	// kept are names that were not removed because others still use them.
	kept []proxmox.FirewallName
	// inherited names the imported values that have not been configured since. Unlike a guest's
	// inherited settings, they appear in plan and state.
	inherited []string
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
	// group reports whether the security group exists.
	group   bool
	comment string
}

// tries limits the attempts of a job, to about half a minute in total.
const tries = 13

// errMoved means that the rules differ from what the job expected.
var errMoved = errors.New("the rules are being changed concurrently, or Proxmox VE stored a rule in a different form than it was sent")

// run applies the changes, starting over after errors that allow it.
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

// again reports whether the job should reread the firewall and continue after an error.
func again(err error) bool {
	return errors.Is(err, errMoved) || apierrors.IsDigestMismatch(err) || apierrors.IsLostAnswer(err) ||
		apierrors.CanResendChange(err) || apierrors.IsLockTimeout(err) || apierrors.IsExists(err)
}

// change makes one mutating call, with a fresh permission.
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

// lookAt warns once about network devices that the firewall does not filter.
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
		// Disable the firewall first.
		return sequence(ctx, j.setOptions(always...), j.idle)
	default:
		// Enable the firewall last.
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

// idle updates an inactive firewall. Order does not matter, as long as names exist while rules use
// them.
func (j *job) idle(ctx context.Context) error {
	return sequence(ctx, j.makeNames, j.changeNames(always...),
		j.order(j.want.rules, plan.Options{}), j.dropNames)
}

// live updates an active firewall.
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

// paused returns the rules with the ACCEPT rules that use any of the names disabled. It is used
// while a name changes that both allows and blocks traffic.
func paused(rules []proxmox.FirewallRule, names map[string]bool) []proxmox.FirewallRule {
	out := slices.Clone(rules)
	for i, rule := range out {
		if rule.Action == accepts && (names[referenceOf(rule.Source)] || names[referenceOf(rule.Destination)]) {
			out[i].Enabled = false
		}
	}
	return out
}

// owned returns the rules in the list that belong to the resource.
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

// order returns the work that turns the current rules into the wanted list. turn runs at the plan's
// Turn step.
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
