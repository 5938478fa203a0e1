package settings

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// KeptRemoval is a setting with the policy [Keep] that was removed from the configuration. The removal changes
// nothing in PVE, so the plan warns about it. The plan also shows an update, because the CLI saves nothing from an
// empty plan, and every later plan would warn again.
type KeptRemoval struct {
	At      path.Path
	setting *Setting
	value   attr.Value
}

// KeptRemovals returns the applied settings that were removed from the configuration, but keep a value other than
// their default.
func (g *Group) KeptRemovals(applied Applied, config, plan, state Document) (removals []KeptRemoval) {
	g.eachKept(state, func(s *Setting, at path.Path) {
		prior := state.At(at)
		isRemoved := IsNull(config.At(at)) && applied.Has(at)
		isDefault := s.Initial == nil && s.IsAbsent(prior) // A new device gets the initial value instead.
		if isRemoved && values.Equal(prior, plan.At(at)) && !isDefault {
			removals = append(removals, KeptRemoval{at, s, prior})
		}
	})
	return removals
}

// KeptPaths returns the paths of the configured settings whose policy may [Keep] their value after a removal.
func (g *Group) KeptPaths(config Document) Applied {
	paths := Applied{}
	g.eachKept(config, func(_ *Setting, at path.Path) { paths[at.String()] = true })
	return paths
}

// RepeatedKept returns the paths of the settings that may only seem configured, because ignore_changes lists them. The
// CLI then passes the state's value as if it were in the Terraform configuration. These are values that PVE has
// generated or kept, such as a MAC address, that equal the state and were never applied. For an imported guest, only
// values that PVE assigns itself are returned, because its really configured values equal the state too.
func (g *Group) RepeatedKept(applied Applied, config, state Document, isImported bool) (paths path.Paths) {
	g.eachKept(config, func(s *Setting, at path.Path) {
		mayBeIgnored := s.Filled || (!isImported && s.Policy != KeepAttached)
		if mayBeIgnored && !applied.Has(at) && IsSame(config.At(at), state.At(at)) {
			paths = append(paths, at)
		}
	})
	return paths
}

// RestoreKept undoes [KeptRemoval.PlanUnknown] during the apply: it replaces those unknown values in the plan with the
// state's values. It reports whether the plan had any such value.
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

// PlanUnknown marks the removed setting unknown, so that the plan shows an update even if no other attribute changes.
func (r KeptRemoval) PlanUnknown(plan Document) {
	put(plan.Values, r.At.Steps(), r.setting.Form.Unknown())
}

// PlanDeleted plans the deletion of the value instead, if the cluster can do that: see [ForObject.RemovableSince].
func (r KeptRemoval) PlanDeleted(plan Document, version func() proxmox.Version) {
	if since := r.setting.RemovableSince; since != "" && isAtLeast(version(), since) {
		put(plan.Values, r.At.Steps(), r.setting.Form.Null())
	}
}

// Warn adds a warning that the removed setting keeps its value in PVE. owner names the guest or object.
func (r KeptRemoval) Warn(diags *diag.Diagnostics, owner string) {
	detail := fmt.Sprintf("%s of %s stays %s. The apply records that the attribute is no longer configured, and does not reset it.", r.At, owner, r.value)
	if since := r.setting.RemovableSince; since != "" {
		detail += " Deleting the value needs Proxmox VE " + since + ", or a replacement."
	}
	diags.AddAttributeWarning(r.At, "A removed attribute keeps its value in Proxmox VE", detail)
}

// HasRevertIfKnown reports whether a configuration sets any setting with the policy [RevertIfKnown].
func (g *Group) HasRevertIfKnown(config Document) (found bool) {
	g.eachKept(config, func(s *Setting, _ path.Path) { found = found || s.Policy == RevertIfKnown })
	return found
}
