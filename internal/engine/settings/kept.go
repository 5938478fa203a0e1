package settings

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// KeptRemoval is a [Keep] setting that is removed from the configuration. That changes nothing in
// PVE, so the plan warns. It also plans an update, because the CLI saves nothing of an empty plan, and
// every later plan would warn again.
type KeptRemoval struct {
	At      path.Path
	setting *Setting
	value   attr.Value
}

// KeptRemovals returns the applied settings that are no longer configured, and keep a value other than
// their default.
func (g *Group) KeptRemovals(applied Applied, config, plan, state Document) (removals []KeptRemoval) {
	g.eachKept(state, func(s *Setting, at path.Path) {
		prior := state.At(at)
		isRemoved := IsNull(config.At(at)) && applied.Has(at)
		if isRemoved && prior.Equal(plan.At(at)) && !s.IsAbsent(prior) {
			removals = append(removals, KeptRemoval{at, s, prior})
		}
	})
	return removals
}

// KeptPaths returns the paths of the [Keep] settings in a configuration.
func (g *Group) KeptPaths(config Document) Applied {
	paths := Applied{}
	g.eachKept(config, func(_ *Setting, at path.Path) { paths[at.String()] = true })
	return paths
}

// RepeatedKept returns the paths at which a configuration only repeats a value that PVE has generated or kept,
// such as a MAC address. The CLI passes that as configured if ignore_changes lists it. The state of an imported
// guest also has the values that are really configured.
func (g *Group) RepeatedKept(applied Applied, config, state Document, isImported bool) (paths path.Paths) {
	g.eachKept(config, func(s *Setting, at path.Path) {
		mayBeIgnored := s.Filled || (!isImported && s.Policy != KeepAttached)
		if mayBeIgnored && !applied.Has(at) && IsSame(config.At(at), state.At(at)) {
			paths = append(paths, at)
		}
	})
	return paths
}

// RestoreKept undoes [KeptRemoval.PlanUnknown] for the apply, and reports whether the plan had such a value.
func (g *Group) RestoreKept(plan, state Document) (restored bool) {
	g.eachKept(state, func(_ *Setting, at path.Path) {
		if planned := plan.At(at); planned != nil && planned.IsUnknown() {
			plan.KeepPrior(at, state)
			restored = true
		}
	})
	return restored
}

func (g *Group) eachKept(d Document, visit func(*Setting, path.Path)) {
	if !d.Exists() {
		return
	}
	g.EachIn(path.Empty(), d.Object(), nil, nil, func(s *Setting, at path.Path, _, _ attr.Value) {
		if s.Policy.MayKeep() && s.isStored() {
			visit(s, at)
		}
	})
}

// PlanUnknown makes an update of a plan that has no other attribute to show the removal.
func (r KeptRemoval) PlanUnknown(plan Document) {
	put(plan.Values, r.At.Steps(), r.setting.Form.Unknown())
}

// Warn says that the setting stays as it is. owner names the guest or object.
func (r KeptRemoval) Warn(diags *diag.Diagnostics, owner string) {
	detail := fmt.Sprintf("%s of %s stays %s. The apply records that the attribute is no longer configured, and does not reset it.", r.At, owner, r.value)
	diags.AddAttributeWarning(r.At, "A removed attribute keeps its value in Proxmox VE", detail)
}

// HasReturning reports whether a configuration has a [RevertIfKnown] setting.
func (g *Group) HasReturning(config Document) (found bool) {
	g.eachKept(config, func(s *Setting, _ path.Path) { found = found || s.Policy == RevertIfKnown })
	return found
}
