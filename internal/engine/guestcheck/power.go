package guestcheck

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
)

// PowerDrift warns if somebody has started or stopped a guest against its power attribute, because the plan shows no
// diff for that. Setting enforce_power to either value turns the warning off.
func PowerDrift(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if wasConverted(c) {
		warnOfConversion(c, f)
		return
	}
	power := c.Config.Power()
	isPlainUpdate := c.UpdatesInPlace() && c.State.Provisioned() && !c.Decided.Rebuild.Runs()
	keepsPower := isPlainUpdate && !c.MayChangePower()
	if power == "" || !keepsPower || !settings.IsNull(c.Config.Values["enforce_power"]) {
		return
	}
	isAsConfigured := guests.WasSeenUp(c.State) == (power != guests.PowerStopped)
	if isAsConfigured {
		return
	}
	summary, verb := "A guest stays stopped, although its power attribute says otherwise", "start"
	if power == guests.PowerStopped {
		summary, verb = "A guest keeps running, although its power attribute says otherwise", "stop"
	}
	f.AddAttributeWarning(settings.At("power"), summary,
		fmt.Sprintf("%s is %s. Set enforce_power = true to let the apply %s it, or enforce_power = false to leave it without this warning. "+
			"power = %q acts only when its value changes.", consequences.Capitalized(c.Kind.Describe(c.State)), c.State.Status(), verb, power))
}

// wasConverted reports whether the refresh has found that somebody has converted the guest to a template.
func wasConverted(c *guestplan.Change) bool {
	isManagedAsTemplate := c.Kind.IsTemplate(c.State) || c.Kind.IsTemplate(c.Plan)
	if c.Client == nil || !c.UpdatesInPlace() || isManagedAsTemplate {
		return false
	}
	config, wasRead := c.Client.View.CachedConfig(c.Kind.Kind, c.State.Node(), c.State.VMID())
	return wasRead && config.Template()
}

// warnOfConversion warns of a guest that was converted to a template. An error would also stop the plan of -replace,
// which is the remedy.
func warnOfConversion(c *guestplan.Change, f *guestplan.Findings) {
	f.AddWarning("A guest cannot run, because it was converted to a template",
		fmt.Sprintf("%s is a template now, which Proxmox VE can neither start nor convert back. To get a new %s, which destroys the template, apply with -replace. "+
			"To keep the template, replace the resource with a removed block that has destroy = false.", consequences.Capitalized(c.Kind.Describe(c.State)), c.Kind))
}
