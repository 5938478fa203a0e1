package vm

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// Windows needs its cloud-init password as it is. PVE stores a hash unless the OS type that is in
// effect before the request is Windows.

const (
	osTypeKey   = "ostype"
	passwordKey = "cipassword"
)

var errPasswordHashed = errors.New("the VM is running with an os_type that is not Windows, so Proxmox VE would store a hash of the password, " +
	`which Windows cannot use. Set power = "stopped" for this apply, or restart the VM with the new os_type first`)

// plansWindows reports whether the VM's configured or inherited OS type is known to be Windows.
func (d *vmDraft) plansWindows() bool {
	planned := d.Plan.Values
	if d.Actual != nil {
		planned = d.PlannedSettings()
	}
	return startcheck.IsWindows(settings.TextOf(planned["os_type"]))
}

// checkWindowsPassword reports a password that Windows would get as a hash.
func (d *vmDraft) checkWindowsPassword(ctx context.Context, c *guestplan.Checker) {
	buildsSeed := settings.IsUnknown(d.Plan.Seed()["volume_id"])
	if buildsSeed && !settings.IsNull(d.Config.Seed()["password_wo"]) && d.plansWindows() {
		d.Diags.AddAttributeWarning(settings.At("seed").AtName("password_wo"), "Windows cannot use the password of a seed",
			"The seed has it as a hash, in vendor data for cloud-init on Linux. Use cloud_init.password_wo in place of the seed, or set the password in seed.user_data_wo.")
	}

	name := vmsettings.CloudInitGroup.Name
	hasPassword := !settings.IsNull(settings.Fields(d.Config.Values[name])["password_wo"])
	if d.Creates() || len(d.Replaces) > 0 || !hasPassword || !d.plansWindows() {
		return
	}
	config, err := c.Client.View.GuestConfig(ctx, kind.Kind, d.State.Node(), d.State.VMID())
	if err != nil || startcheck.IsWindows(config.Get(osTypeKey)) {
		return // The apply checks again.
	}
	switch at := settings.At(name).AtName("password_wo"); {
	case d.changesPassword() && d.changesRunning():
		d.Diags.AddAttributeError(at, "Cannot set the password until the VM is restarted as Windows", "As it is, "+errPasswordHashed.Error()+".")
	case !d.changesPassword() && !d.Unfinished() && d.Differs("os_type"):
		d.Diags.AddAttributeWarning(at, "Windows cannot use the stored cloud-init password",
			"Proxmox VE has stored it as a hash. Change password_wo_version while the VM is stopped, or once it runs with the new os_type.")
	}
}

// postponePassword takes the password out of an update if the OS type that decides about its hash is
// not yet in effect.
func (a *vmApply) postponePassword(config *guestconfig.Config, osType string, update proxmox.ConfigUpdate) {
	_, writes := update.Set[passwordKey]
	a.postponesPassword = writes && startcheck.IsWindows(osType) != startcheck.IsWindows(config.Get(osTypeKey))
	if a.postponesPassword {
		delete(update.Set, passwordKey)
	}
}

// writePostponedPassword writes the password after the OS type.
func (a *vmApply) writePostponedPassword(ctx context.Context) error {
	if !a.postponesPassword {
		return nil
	}
	return a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		if startcheck.IsWindows(config.Wanted(osTypeKey)) && !startcheck.IsWindows(config.Get(osTypeKey)) {
			return update, errPasswordHashed
		}
		a.writePassword(&update)
		return update, nil
	})
}
