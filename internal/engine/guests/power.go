package guests

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
)

// HAPower returns the power state that ha.state enforces, or "".
func HAPower(d settings.Document) string {
	switch settings.TextOf(settings.Fields(d.Values[guestschema.HA.Name])["state"]) {
	case proxmox.HAStarted:
		return PowerRunning
	case proxmox.HAStopped, proxmox.HADisabled:
		return PowerStopped
	}
	return ""
}

// WasSeenUp reports whether a state shows its guest as running or paused. It returns false for a guest that was never
// read, and so has no status.
func WasSeenUp(state settings.Document) bool {
	return !slices.Contains([]string{"", PowerStopped, StatusGone}, state.Status())
}

// ChangesPower reports whether the update changes the guest's power state: when the configured value
// changes or, with enforce_power, when the actual state differs from it.
func ChangesPower(plan, state settings.Document) bool {
	power := plan.Values["power"]
	enforced := settings.IsTrue(plan.Values["enforce_power"]) && !power.Equal(state.Values["status"])
	return settings.IsKnown(power) && (!power.Equal(state.Values["power"]) || enforced)
}

// Stops reports whether the update stops the guest, which it does before any other change.
func Stops(plan, state settings.Document) bool {
	return plan.Power() == PowerStopped && (ChangesPower(plan, state) || !state.Provisioned())
}

// RebootsForCloudInit reports whether the plan may allow a reboot for changes of cloud-init.
func RebootsForCloudInit(plan settings.Document) bool {
	return plan.Reboot() == guestschema.RebootCloudInit || plan.Values["reboot"].IsUnknown()
}

// RebootsFor returns those of the pending keys for which the plan's reboot setting may cause a reboot. Keys of
// cloud-init count only with "auto-cloud-init".
func (k *Kind) RebootsFor(plan settings.Document, pending []string) []string {
	if RebootsForCloudInit(plan) {
		return pending
	}
	return slices.DeleteFunc(slices.Clone(pending), k.IsCloudInitKey)
}

// BootKey is the key of a VM's boot order, which Proxmox VE adapts to the devices by itself.
const BootKey = "boot"

// PendingChanges returns the warning about changes that are pending until the guest's next start. The argument power is
// the guest's power state after the apply. The argument waiting names the changes, by attribute or by PVE's key.
func (k *Kind) PendingChanges(state settings.Document, power string, waiting []string) consequences.Statement {
	// A configured change of the boot order is listed as boot_order. PVE's key boot stands for a change that PVE has
	// made by itself, which needs no reboot.
	waiting = slices.DeleteFunc(slices.Clone(waiting), func(name string) bool { return name == BootKey })
	mode := guestschema.RebootAuto
	if slices.Contains(waiting, "cloud_init") || slices.ContainsFunc(waiting, k.IsCloudInitKey) {
		mode = guestschema.RebootCloudInit
	}
	if i := slices.Index(waiting, "name"); i >= 0 { // Proxmox VE renames a VM at once.
		waiting[i] = "the host name that cloud-init takes from name"
	}
	remedy := fmt.Sprintf("Reboot it from Proxmox VE, or set reboot = %q to let the apply do that.", mode)
	if power == PowerPaused {
		remedy = fmt.Sprintf(`A paused VM cannot be rebooted. To let the apply reboot it, set power = "running" and reboot = %q.`, mode)
	}
	return consequences.Statement{
		Of: consequences.Pending, Holds: predict.Known(len(waiting) > 0), At: settings.At("reboot"),
		Detail: fmt.Sprintf("%s applies these at its next start: %s. %s", consequences.Capitalized(k.Describe(state)), strings.Join(waiting, ", "), remedy),
	}
}

// These are the power states of a guest.
const (
	PowerRunning = string(lifecycle.PowerRunning)
	PowerStopped = string(lifecycle.PowerStopped)
	PowerPaused  = string(lifecycle.PowerPaused)
)

// StatusGone is the status of a guest that no longer exists but left something behind that
// its resource must clean up.
const StatusGone = "gone"

// Waits reports whether a plan or state sets wait_for. Without a wait, a guest that was just started has no addresses
// yet.
func Waits(d settings.Document) bool {
	what := d.WaitFor()
	return what != "" && what != guestschema.WaitNone
}
