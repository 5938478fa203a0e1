package ctplan

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// checkSSHKeys reports the edits of ssh_keys that do not reach the container.
func (d *containerDraft) checkSSHKeys(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	const name, file = "ssh_keys", "/root/.ssh/authorized_keys"
	isFirstRecorded := settings.IsNull(c.State.Values[name]) && (c.Imported || c.Adopting != "") // Proxmox VE does not report the keys.
	if !guestcheck.KeepsLogins(c) || isFirstRecorded {
		return
	}
	before, after := seedconfig.Login{Keys: c.State.Values[name]}, seedconfig.Login{Keys: c.Plan.Values[name]}
	installed, _ := before.Split(seedconfig.Login{}.With(ctmodel.InstalledKeys(ctx, c.State, d.Private, &f.Diagnostics)))
	removed := seedconfig.Login{}.With(installed).RemovedIn(after)
	guestcheck.RejectKeyRemoval(c, f, settings.At(name), removed, file, "")
	if !f.HasError() && (len(removed) > 0 || after.GrantsOtherThan(before)) {
		f.AddAttributeWarning(settings.At(name), "Changing ssh_keys does not update the keys inside the container",
			"Edit "+file+" inside the container. Proxmox VE writes the keys only when it creates or reinstalls a container, which erases its root volume.")
	}
}
