package guestplan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Restarts reports whether the plan allows an update to reboot the guest.
func Restarts(k *guests.Kind, plan, state settings.Document) bool {
	isAllowed := plan.Text("reboot") == guestschema.RebootAuto || guests.RebootsForCloudInit(plan)
	if !isAllowed || state.Status() != guests.PowerRunning || guests.Stops(plan, state) {
		return false
	}
	return len(k.RebootsFor(plan, state.RebootRequired())) > 0 || len(changesToRebootFor(k, plan, state)) > 0
}

// changesToRebootFor returns the attributes whose change may stay pending, and counts for the plan's
// reboot setting.
func changesToRebootFor(k *guests.Kind, plan, state settings.Document) []string {
	names := pendingAttributes(k, plan.Values, state.Values, settings.MayWait)
	if guests.RebootsForCloudInit(plan) {
		names = append(names, slices.DeleteFunc(cloudInitInputs(k, plan, state), func(name string) bool { return slices.Contains(names, name) })...)
	}
	return names
}

// cloudInitInputs returns the changed attributes that cloud-init reads.
func cloudInitInputs(k *guests.Kind, plan, state settings.Document) []string {
	if k.Kind != guestconfig.KindVM {
		return nil
	}
	return slices.DeleteFunc([]string{"cdrom", "cloud_init", "name", "seed"}, func(name string) bool {
		isUnread := name == "name" && guests.CloudInitDrive(state.Devices()) == "" || name == "cdrom" && !SwapsSharedSeed(plan, state)
		return isUnread || plan.Values[name].Equal(state.Values[name])
	})
}

// PlanRestart warns that the update may reboot the guest, or else about changes that will stay
// pending. cloudInit lists the attributes that are known to change what cloud-init reads.
func (d *Draft) PlanRestart(cloudInit ...string) {
	if !d.Changes() && len(d.State.RebootRequired()) == 0 {
		return
	}
	state := d.listedState()
	if d.AddsDrive != "" {
		state.Values["reboot_required"] = types.SetValueMust(types.StringType, settings.Texts(append(state.RebootRequired(), d.AddsDrive)))
	}
	d.Decided.Restarts = Restarts(d.Kind, d.Plan, state)
	onlyFinishes := d.Unfinished() && !d.Decided.Restarts
	if onlyFinishes || d.RunsReinstall || len(d.Replaces) > 0 {
		return
	}
	if !d.Decided.Restarts {
		d.planPending(cloudInit)
		return
	}
	d.Plan.SetUnknown("reboot_required")
	why := "pending: " + strings.Join(state.RebootRequired(), ", ")
	if names := changesToRebootFor(d.Kind, d.Plan, d.State); len(names) > 0 {
		why = "changing: " + strings.Join(names, ", ")
	}
	detail := fmt.Sprintf("%s %d may be restarted: the reboot attribute allows that if a change cannot be applied to the running %s (%s).",
		d.Kind.Title(), d.State.VMID(), d.Kind, why)
	withoutRestart := pendingAttributes(d.Kind, d.Plan.Values, d.State.Values, settings.WaitsUnlisted)
	if !guests.RebootsForCloudInit(d.Plan) {
		withoutRestart = append(withoutRestart, cloudInit...)
	}
	if len(withoutRestart) > 0 {
		detail += " Otherwise these are pending until its next boot: " + strings.Join(withoutRestart, ", ") + "."
	}
	d.Diags.AddAttributeWarning(settings.At("reboot"), fmt.Sprintf("The %s may be restarted", d.Kind), detail)
}

// planPending warns about changes that stay pending on a running guest. The next plan will be
// empty, as if they were in effect. Changes that were pending before are only listed beside new ones.
func (d *Draft) planPending(cloudInit []string) {
	if d.State.Status() != guests.PowerRunning || !d.KeepsRunning() {
		return
	}
	planned, prior, waits := d.Plan.Values, d.State.Values, settings.AlwaysWaits
	if d.Actual != nil {
		planned, prior = d.PlannedSettings(), settings.Fields(d.Actual)
		waits = settings.WaitsWithout(settings.ItemsOf(prior["hotplug"]))
	}
	added := slices.Concat(d.withoutReverted(pendingAttributes(d.Kind, planned, prior, waits), waits), cloudInit)
	// A failed change may have left the guest without that network device, which every plan reports.
	awaitsNetwork := slices.ContainsFunc(d.State.RebootRequired(), guestconfig.NetworkSlots.Has)
	if addsPending := d.Changes() && len(added) > 0; !addsPending && !awaitsNetwork {
		return
	}
	waiting := d.State.RebootRequired()
	for _, name := range added {
		if !slices.Contains(waiting, name) {
			waiting = append(waiting, name)
		}
	}
	listed := pendingAttributes(d.Kind, planned, prior, func(l settings.Live) bool { return waits(l) && !settings.WaitsUnlisted(l) })
	if len(listed)+len(cloudInit)+len(d.State.RebootRequired()) > 0 {
		d.Kind.WarnPending(d.Diags, d.State.VMID(), waiting)
		return
	}
	d.Diags.AddAttributeWarning(settings.At("reboot"), fmt.Sprintf("Changes are pending until the %s is rebooted", d.Kind),
		fmt.Sprintf("%s %d applies these at its next start: %s. Reboot it from Proxmox VE. "+
			"Proxmox VE does not list such changes as pending, so reboot_required omits them, and the reboot attribute does not restart the guest for them.",
			d.Kind.Title(), d.State.VMID(), strings.Join(waiting, ", ")))
}

// withoutReverted drops the attributes whose change only takes a pending one back, so that the guest
// already runs with the planned value.
func (d *Draft) withoutReverted(names []string, waits func(settings.Live) bool) []string {
	if d.Actual == nil || len(d.State.RebootRequired()) == 0 {
		return names
	}
	config, seen := d.Client.View.CachedConfig(d.Kind.Kind, d.State.Node(), d.State.VMID())
	if !seen {
		return names
	}
	differing := pendingAttributes(d.Kind, d.PlannedSettings(), settings.Fields(d.Kind.AllSettings(config.Current)), waits)
	return slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(differing, name) })
}
