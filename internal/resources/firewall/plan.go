package firewall

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// ModifyPlan plans the configured values and runs the checks that are possible before apply. An
// empty plan only finds out whether the firewall filters.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		r.MayChange(ctx, req, resp)
		r.recordDestroyed(ctx, req, &resp.Diagnostics)
		return
	}
	r.recordOwner(ctx, req.State, req.Private, &resp.Diagnostics)
	d := draft{plan: fields(req.Config.Raw), state: fields(req.State.Raw), diags: &resp.Diagnostics}
	d.plan["id"] = d.state["id"]
	if d.state != nil {
		r.AddDeferredWarnings(ctx, d.diags)
	}
	r.warnWithoutEffect(ctx, req.Config, d.diags)
	guestReplaced := r.IsReplaced(d.guestID(ctx))
	shared := loadShared(ctx, req.Private, req.State, d.diags)
	if !d.changes() && !guestReplaced && shared == nil {
		resp.Plan.Raw = req.State.Raw
		d.warnOfOpenRules(d.plan["rules"])
		return
	}
	d.wanted = modelOf(ctx, req.Config, d.diags)
	if d.state != nil {
		d.before = modelOf(ctx, req.State, d.diags)
	}
	if guestReplaced || !d.wanted.Scope.Equal(d.before.Scope) { // The second plan of a replacement has no state either.
		shared = nil
	}
	reapplies := guestReplaced
	if d.state != nil {
		d.wasExclusive = privateExclusive.Get(ctx, req.Private, d.diags)
		decided := decision{Inherited: d.wanted.unconfigured(privateInherited.Get(ctx, req.Private, d.diags)), IsExclusive: d.wanted.Ownership.ValueString() == ownsAll}
		if shared != nil && !decided.IsExclusive {
			d.leaveOutOthers(ctx, shared)
			reapplies = d.wanted.hasUntaggedRules() && !slices.Equal(d.wanted.ruleset().rules, d.before.ruleset().rules)
		}
		d.keepInherited(decided.Inherited)
		tfbase.RecordDecision(ctx, resp.Private, decided, d.diags)
	}
	want := d.finalize(ctx)
	if isInDestroy := r.Ready() && r.Data.Command.Destroys; d.mayShareRules() && !isInDestroy {
		d.rejectDoubt(shared.attribution())
	}
	if d.diags.HasError() {
		return
	}
	d.warnOfOpenRules(fields(req.Config.Raw)["rules"])
	d.warnOfKeptRules()
	if reapplies {
		d.planReapply(req.Config.Raw, req.State.Raw)
	}
	if !d.changes() {
		resp.Plan.Raw = req.State.Raw
		return
	}
	resp.Plan.Raw = tftypes.NewValue(req.Config.Raw.Type(), d.plan)
	resp.RequiresReplace.Append(d.replacingPaths()...)
	if d.state != nil && len(resp.RequiresReplace) == 0 {
		handover.PlanOf(ctx).AllowPrior(&resp.Plan.Raw, req.State.Raw, d.mayKeep(ctx, req))
	}
	if d.isReplacedIfUnknown() {
		tfbase.WarnOfUnknownReplacement(req, resp)
	} else if d.state != nil && tfbase.PlanUndecided(ctx, r, req, resp, tfbase.Stake{GoesAnyway: guestReplaced}) {
		return
	}
	if !r.Ready() || !r.Data.RequireQuorum(ctx, d.diags) {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	c := check{client: r.Data.Client, planned: d.wanted, state: d.before, want: want, diags: d.diags}
	if c.hasOthers = shared != nil; d.mayShareRules() {
		c.sharedRules = shared.seen()
		if former := shared.placesOf(want.rules); former != nil {
			c.sharedRules = former.list
		}
	}
	c.run(ctx, r.Data, d.state == nil)
	if d.state == nil {
		r.planNextOwner(ctx, &c, req.Private)
	}
}

// replacingPaths returns the changed attributes that force replacement.
func (d *draft) replacingPaths() (paths path.Paths) {
	for _, name := range []string{"scope", "tag"} {
		if d.state != nil && !d.plan[name].Equal(d.state[name]) {
			paths.Append(path.Root(name))
		}
	}
	return paths
}

// decision is what the plan of an update passes to the apply.
type decision struct {
	// Inherited names the imported values that are still not configured.
	Inherited []string `json:"inherited,omitempty"`
	// IsExclusive is set if the configuration has ownership = "exclusive", and not only the state.
	IsExclusive bool `json:"exclusive,omitempty"`
}

// draft is a plan under construction. It starts as a copy of the configuration.
type draft struct {
	// plan and state are keyed by attribute name. A new resource has no state.
	plan, state map[string]tftypes.Value
	// wanted is the configuration; before is the part of the state that the resource manages.
	wanted, before model
	// wasExclusive is [privateExclusive].
	wasExclusive bool
	diags        *diag.Diagnostics
}

// fields returns the attributes of an object, or nil if it is null or unknown.
func fields(object tftypes.Value) map[string]tftypes.Value {
	var all map[string]tftypes.Value
	if object.IsNull() || object.As(&all) != nil {
		return nil
	}
	return maps.Clone(all)
}

// changes reports whether the plan differs from the state.
func (d *draft) changes() bool {
	return d.state == nil || !maps.EqualFunc(d.plan, d.state, values.EqualRaw)
}

// isReplacedIfUnknown reports whether the firewall may leave a security group or a VNet. That needs a replacement which the
// CLI sees: a group cannot be deleted until its users have left it, and a VNet's rules have to go before the VNet.
func (d *draft) isReplacedIfUnknown() bool {
	scope := fields(d.state["scope"])
	isOfDefinition := !scope["security_group"].IsNull() || !scope["vnet"].IsNull()
	return isOfDefinition && !d.plan["scope"].Equal(d.state["scope"])
}

// leaveOutOthers makes the draft compare the configuration with the resource's own rules, if the state has the whole list.
func (d *draft) leaveOutOthers(ctx context.Context, shared *sharedList) {
	d.before = shared.ownPart(d.before)
	rules, err := d.before.Rules.ToTerraformValue(ctx)
	explain.AddError(d.diags, "plan the firewall of "+d.before.ID.ValueString(), err)
	d.state["rules"] = rules
}

// mayShareRules reports whether the plan is known to manage rules, without a consent to the deletion of others.
func (d *draft) mayShareRules() bool {
	ownership := d.wanted.Ownership
	return !d.wanted.Rules.IsNull() && !ownership.IsUnknown() && ownership.ValueString() != ownsAll
}

// keepInherited keeps the imported values that have never been configured.
func (d *draft) keepInherited(names []string) {
	d.before = d.before.without(names)
	for _, name := range names {
		if value, exists := d.plan[name]; exists && value.IsNull() {
			d.plan[name] = d.state[name]
		}
	}
	configured, kept := fields(d.plan["options"]), false
	options := map[string]tftypes.Value{}
	for name, prior := range fields(d.state["options"]) {
		options[name] = tftypes.NewValue(prior.Type(), nil)
		if value := configured[name]; !value.IsNull() {
			options[name] = value
		} else if slices.Contains(names, name) {
			options[name], kept = prior, true
		}
	}
	if kept {
		d.plan["options"] = tftypes.NewValue(d.plan["options"].Type(), options)
	}
}

// finalize completes the plan and returns the desired ruleset. Values that are equivalent to those in
// the state keep the state's spelling.
func (d *draft) finalize(ctx context.Context) ruleset {
	want, was := d.wanted.ruleset(), d.before.ruleset()
	d.plan["id"] = tftypes.NewValue(tftypes.String, tftypes.UnknownValue)
	scope, known := d.wanted.scope(ctx, d.diags)
	if known && d.plan["ownership"].IsKnown() && d.plan["tag"].IsKnown() {
		d.plan["id"] = tftypes.NewValue(tftypes.String, d.wanted.identifier(scope))
	}
	if d.state == nil {
		return want
	}
	mayKeep := func(name string) bool { return d.plan[name].IsFullyKnown() && d.isRespelled(name, d.plan[name]) }
	same := want.sameAs(was)
	same["scope"] = d.plan["id"].Equal(d.state["id"])
	for name, isSame := range same {
		if isSame && mayKeep(name) {
			d.plan[name] = d.state[name]
		}
	}
	// Earlier releases stored defaults for unconfigured attributes.
	if d.plan["ownership"].IsNull() && d.before.Ownership.ValueString() == ownsAll && !d.wasExclusive {
		d.plan["ownership"] = d.state["ownership"]
	}
	if rules := d.plan["rules"]; !rules.IsNull() && rules.IsKnown() && d.isRespelled("rules", rules) {
		d.keepEnabled(want.rules, was.rules)
	}
	return want
}

// sameAs reports for each attribute that has several spellings whether two rulesets agree in it.
func (r ruleset) sameAs(other ruleset) map[string]bool {
	sets, filters := r.byKind(r.ofCluster)
	otherSets, otherFilters := other.byKind(r.ofCluster)
	return map[string]bool{
		"options":          maps.Equal(r.options, other.options),
		"rules":            r.managed == other.managed && slices.Equal(r.rules, other.rules),
		"aliases":          maps.Equal(r.aliases, other.aliases),
		"comments":         maps.Equal(r.comments, other.comments),
		"ip_sets":          maps.EqualFunc(sets, otherSets, maps.Equal[members, members]),
		"spoof_protection": maps.EqualFunc(filters, otherFilters, maps.Equal[members, members]),
	}
}

// isRespelled reports whether the state has another value for an attribute, which the plan can keep
// if the two are equivalent.
func (d *draft) isRespelled(name string, planned tftypes.Value) bool {
	return !d.state[name].IsNull() && !values.EqualRaw(planned, d.state[name]) && !hasNullEntry(planned)
}

// hasNullEntry reports whether a value is a map with a null entry. The entry may have been unknown
// in the plan that the apply repeats, and the CLI does not let it vanish.
func hasNullEntry(value tftypes.Value) bool {
	return value.Type().Is(tftypes.Map{}) && slices.ContainsFunc(slices.Collect(maps.Values(fields(value))), tftypes.Value.IsNull)
}

// warnOfKeptRules warns that rules which the plan shows as removed stay in effect.
func (d *draft) warnOfKeptRules() {
	if d.plan["rules"].IsNull() && len(d.before.Rules.Elements()) > 0 {
		d.diags.AddAttributeWarning(path.Root("rules"), "The plan shows firewall rules as removed that stay as they are",
			"Without the attribute rules, the existing rules are no longer managed, and stay in effect. To delete them, set rules = [].")
	}
}

// keepEnabled keeps the enabled = true that an earlier release stored for unchanged rules.
func (d *draft) keepEnabled(want, was []proxmox.FirewallRule) {
	var rules, before []tftypes.Value
	if d.plan["rules"].As(&rules) != nil || d.state["rules"].As(&before) != nil || len(rules) != len(want) {
		return
	}
	rules = slices.Clone(rules)
	had := positions(was)
	for i, rule := range want {
		at, stays := had[rule]
		attributes := fields(rules[i])
		switch {
		case attributes == nil, !attributes["enabled"].IsNull():
			continue
		case !rules[i].IsFullyKnown() && slices.ContainsFunc(before, storesEnabled):
			attributes["enabled"] = tftypes.NewValue(tftypes.Bool, tftypes.UnknownValue)
		case stays && rules[i].IsFullyKnown():
			attributes["enabled"] = fields(before[at])["enabled"]
		}
		rules[i] = tftypes.NewValue(rules[i].Type(), attributes)
	}
	d.plan["rules"] = tftypes.NewValue(d.plan["rules"].Type(), rules)
}

func storesEnabled(rule tftypes.Value) bool {
	return fields(rule)["enabled"].Equal(isTrue)
}
