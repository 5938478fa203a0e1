package guestplan

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
)

// EachChange visits the configured settings that are known and differ from the guest's current
// values or, for a new guest, its inherited ones.
func (c *Change) EachChange(visit settings.Visitor) {
	if isFilled := c.changes != nil; !isFilled || c.changed == nil {
		c.changed = []changedSetting{}
		c.Kind.Table.EachIn(path.Empty(), c.Config.Object(), c.Plan.Object(), c.Current(), func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
			if IsChanged(s, planned, prior) {
				c.changed = append(c.changed, changedSetting{s, at, planned, prior})
			}
		})
	}
	for _, each := range c.changed {
		visit(each.setting, each.at, each.planned, each.prior)
	}
}

// changedSetting has the arguments that [Change.EachChange] passes to its visitor for one setting.
type changedSetting struct {
	setting        *settings.Setting
	at             path.Path
	planned, prior attr.Value
}

// IsChanged reports whether a setting is known to change.
func IsChanged(s *settings.Setting, planned, prior attr.Value) bool {
	if !settings.IsKnown(planned) {
		return false
	}
	return !settings.IsKnown(prior) || !settings.Satisfies(s.Form, prior, planned)
}

// Current returns the guest's current settings, as far as they are known.
func (c *Change) Current() attr.Value {
	if c.Actual != nil {
		return c.Actual
	}
	return c.State.Object()
}

// EachWritten visits the changed settings that the apply writes to PVE. Unlike [Change.EachChange], it skips a setting
// that was not set before, and is now configured with its default value.
func (c *Change) EachWritten(visit settings.Visitor) {
	c.EachChange(func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
		if !settings.IsNull(prior) || !s.IsAbsent(planned) {
			visit(s, at, planned, prior)
		}
	})
}

// EachRemoval visits the settings in the state that the update removes, because the setting or its slot was applied and
// is no longer configured. It skips the settings that return to an inherited value, which are in [Change.Reverts].
func (c *Change) EachRemoval(visit settings.Visitor) {
	configured := settings.Applied{}
	c.Kind.Table.Walk(path.Empty(), c.Config.Object(), func(at path.Path) { configured[at.String()] = true })
	removed := func(at path.Path) bool {
		whole, _ := at.Steps()[0].(path.PathStepAttributeName)
		return c.Applied.Has(at) && !configured.Has(at) && !settings.IsUnknown(c.Config.Values[string(whole)])
	}
	c.Kind.Table.EachIn(path.Empty(), c.State.Object(), c.Plan.Object(), c.State.Object(), func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
		parent := at.ParentPath()
		step, _ := parent.Steps().LastStep()
		_, inSlot := step.(path.PathStepElementKeyString)
		slotIsRemoved := inSlot && removed(parent)
		isReverted := slices.ContainsFunc(c.reverts.Settings, func(r Revert) bool { return r.At.Equal(at) })
		if isReverted || (inSlot && c.Stays(c.Kind.SlotAt(at))) {
			return
		}
		if removed(at) || slotIsRemoved {
			visit(s, at, planned, prior)
		}
	})
}

// KeptRemovals returns the settings that were just removed from the Terraform configuration, but keep their values in
// PVE.
func (c *Change) KeptRemovals() []settings.KeptRemoval {
	removals := c.Kind.Table.KeptRemovals(c.Applied, c.Config, c.Plan, c.State)
	if !settings.IsNull(c.State.Values[guestschema.HA.Name]) && !c.MayChangePower() { // ha.state changes with power.
		removals = append(removals, guestschema.Services.KeptRemovals(c.Applied, c.Config, c.Plan, c.State)...)
	}
	return removals
}

// KeepsFormerPool reports whether pool was just removed from the Terraform configuration, and the guest stays in a pool
// other than the provider's default pool.
func (c *Change) KeepsFormerPool() bool {
	isDeleted := c.Applied.Has(settings.At(guests.PoolName)) && settings.IsNull(c.Config.Values[guests.PoolName])
	return isDeleted && c.Client != nil && c.State.Pool() != c.Defaults.Pool
}
