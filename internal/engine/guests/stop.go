package guests

import (
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// These are the defaults of stop.shutdown_timeout. A shutdown that is not forced waits twice its timeout.
const (
	forcedShutdownTimeout   = time.Minute
	unforcedShutdownTimeout = 90 * time.Second
)

// StopOptions returns how a guest is shut down whose system is to run again: its power is cut only on request. The
// argument must have only configured values, because a state, and so a plan, may have force = true from an import or an
// earlier release.
func StopOptions(configured settings.Document) lifecycle.PowerOptions {
	stop := configured.Values["stop"]
	// An unknown value may allow a forced stop, so a plan must not reject the update for the lack of one.
	return powerOptions(settings.Field(stop, "shutdown_timeout"), HasUnknownStop(configured) || settings.IsTrue(settings.Field(stop, "force")))
}

// HasUnknownStop reports whether stop, or one of its values, is unknown until apply.
func HasUnknownStop(d settings.Document) bool {
	stop := d.Values["stop"]
	return settings.IsUnknown(stop) || settings.IsUnknown(settings.Field(stop, "force")) || settings.IsUnknown(settings.Field(stop, "shutdown_timeout"))
}

// DiscardOptions returns how a guest is shut down whose system is discarded, as in a reinstall or its rollback. A hung
// system is a reason to discard it, so its power is cut unless stop.force is false.
func DiscardOptions(d settings.Document) lifecycle.PowerOptions {
	stop := d.Values["stop"]
	return powerOptions(settings.Field(stop, "shutdown_timeout"), !settings.IsFalse(settings.Field(stop, "force")))
}

// DestroyStopOptions is [DiscardOptions] for a destroy, which can have a timeout of its own.
func DestroyStopOptions(state settings.Document) lifecycle.PowerOptions {
	options := DiscardOptions(state)
	if timeout := settings.Field(state.Values["on_destroy"], "shutdown_timeout"); settings.IsKnown(timeout) {
		return powerOptions(timeout, options.ForceStop)
	}
	return options
}

func powerOptions(timeout attr.Value, force bool) lifecycle.PowerOptions {
	options := lifecycle.PowerOptions{ShutdownTimeout: unforcedShutdownTimeout, ForceStop: force, AsksTwice: !force}
	if force {
		options.ShutdownTimeout = forcedShutdownTimeout
	}
	if configured, err := time.ParseDuration(settings.TextOf(timeout)); err == nil { // A known value is already validated.
		options.ShutdownTimeout = configured
	}
	return options
}

// IsForcedByHA reports whether HA carries out the guest's shutdown, and cuts its power after the timeout whatever the
// request says. HA does that to a VM, and never to a container. A reboot does not go through HA.
func (k *Kind) IsForcedByHA(state settings.Document) bool {
	ha := state.Values[guestschema.HA.Name]
	return k.Kind == guestconfig.KindVM && !settings.IsNull(ha) && settings.TextOf(settings.Field(ha, "state")) != proxmox.HAIgnored
}
