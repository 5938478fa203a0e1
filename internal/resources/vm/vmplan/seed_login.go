package vmplan

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// warnOfLostLogin warns of a clone whose first seed sets up no login, although it inherits one from its template.
// Proxmox VE still shows that login, but passes it to the guest only through its own cloud-init drive.
func warnOfLostLogin(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	hasOnlyDrive := !vmmodel.HasSeedImage(c.State) && vmmodel.DriveInState(c.State).Slot != ""
	getsFirstSeed := vmmodel.HasSeedImage(c.Plan) && (c.Creates() || hasOnlyDrive)
	if !getsFirstSeed || settings.IsNull(c.Config.Values["template"]) || f.HasError() {
		return
	}
	if plansWindows(c) || !inheritsLogin(c) {
		return
	}
	if given, ok := vmmodel.SeedOf(ctx, c.Config.Values["seed"], &f.Diagnostics); !ok || !given.GivesNoLogin(ctx) {
		return
	}
	result := fmt.Sprintf("The new VM %q gets neither an SSH key nor a password from cloud-init.", c.Plan.Name())
	if !c.Creates() {
		result = c.Kind.Describe(c.State) + " keeps only the login that an earlier boot has set up, and a replacement gets none."
	}
	f.AddAttributeWarning(settings.At("seed"), "A VM does not get the login of its template", result+
		" Set seed.user with seed.ssh_keys or seed.password_wo, or add a login to the user data. "+
		"The template's login is only passed on by Proxmox VE's cloud-init drive, which the seed replaces.")
}

// inheritsLogin reports whether a VM is known to have SSH keys or a password that its configuration has not set.
func inheritsLogin(c *guestplan.Change) bool {
	configured, before := settings.Fields(c.State.Values[vmsettings.CloudInitGroup.Name]), c.Before().Wanted
	inheritsKeys := before.Get("sshkeys").Exists() == predict.Yes && settings.IsNull(configured["ssh_keys"])
	inheritsPassword := before.Get("cipassword").Exists() == predict.Yes && settings.IsNull(configured["password_wo_version"])
	return inheritsKeys || inheritsPassword
}
