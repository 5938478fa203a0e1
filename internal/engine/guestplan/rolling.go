package guestplan

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// planGroups plans rolling_update and anti_affinity, except for what [Draft.planReadiness] adds.
func (d *Draft) planGroups() {
	d.Plan.Values[guestschema.RollingName], d.Plan.Values[guestschema.AntiAffinityName] = d.Config.Values[guestschema.RollingName], d.Config.Values[guestschema.AntiAffinityName]
	guests.SetRolling(d.Plan, guestschema.ClientKeyName, types.StringNull())
	// If an earlier update has left the member not ready, this update waits until it is ready, unless the member is
	// stopped.
	prior := guests.RollingFields(d.State)["ready"]
	guests.SetRolling(d.Plan, "ready", types.BoolValue(!settings.IsFalse(prior) || d.State.Status() != guests.PowerStopped || !guests.ShouldRun(d.Plan)))
	if d.Creates() { // A new member may replace another member, and may then fail its readiness checks.
		guests.SetRolling(d.Plan, "ready", types.BoolUnknown())
	}
}

// ChecksReadiness reports whether a plan or a state has a check that the guest works, such as wait_for or ready_url,
// and not only that it runs.
func ChecksReadiness(d settings.Document) bool {
	checks := []attr.Value{d.Values["wait_for"], d.Values[guestschema.RollingName], guests.RollingFields(d)["ready_command"], guests.RollingFields(d)["ready_url"]}
	undecided := slices.ContainsFunc(checks, func(check attr.Value) bool { return check != nil && check.IsUnknown() })
	return guests.Waits(d) || undecided || guests.PolicyOf(d).Checks.Digest(guestconfig.KindVM) != ""
}

// WillRun reports whether the guest may run after the update. resumes is set if the update starts a guest that an
// earlier update has stopped.
func (c *Change) WillRun(resumes bool) bool {
	isOrComesUp := resumes || c.State.Status() == guests.PowerRunning || c.MayChangePower()
	return guests.ShouldRun(c.Plan) && isOrComesUp
}
