package vmplan

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// rejectKeyRemoval rejects the removal of an SSH key that cloud-init leaves in the guest. A key that is still pending
// counts too, because nothing shows a reboot from inside the VM.
func (v *vmFacts) rejectKeyRemoval(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	const file = "the user's ~/.ssh/authorized_keys"
	drive, cdrom := vmsettings.CloudInitGroup.Name, vmsettings.CDROMGroup.Name
	hasNeverRun := c.IsAsCopied() && !guests.WasSeenUp(c.State)
	if !guestcheck.KeepsLogins(c) || hasNeverRun {
		return
	}
	unrevoked, otherWay := v.seed.UnrevokedIn(c.State, c.PendingCloudInit), ""
	if len(unrevoked) > 0 {
		otherWay = "A key that was removed from seed.ssh_keys is revoked at the next boot with that seed. So first stop and start the VM, or reboot it in Proxmox VE, and then apply this edit."
	}
	for _, slot := range plannedDrives(c) {
		if change, isPlanned := sharedSeedPlan(c, slot); isPlanned && c.Differs(cdrom) && !insertsOtherSeed(c) {
			change.Windows = plansWindows(c)
			guestcheck.RejectKeyRemoval(c, f, settings.At(cdrom).AtMapKey(slot), change.StayingKeys(ctx), file, "")
		}
	}
	hasDrive := vmmodel.DriveInState(c.State).Slot != ""
	boot := seedconfig.NextBoot{At: settings.At("seed")}
	switch {
	case !c.Differs(drive, "seed"), settings.IsUnknown(c.Plan.Values["seed"]):
	case staysOnOwnSeed(c):
		change := v.seedChange(ctx, c, f)
		guestcheck.RejectKeyRemoval(c, f, boot.At, change.StayingKeys(ctx), file, "")
		if !change.Config.FollowsKeys() {
			boot.Before, boot.After = boot.Before.With(unrevoked), change.Config.Login()
		}
	case hasDrive && settings.IsNull(settings.Field(c.State.Values[drive], "ssh_keys")):
		// The keys are inherited, so the edit only adds keys to the Terraform configuration.
	case vmmodel.HasSeedImage(c.Plan):
		describeFirstSeed(ctx, c, f, &boot)
	case hasDrive || !settings.IsNull(c.Config.Values[drive]):
		v.describeOwnDrive(ctx, c, &boot)
	}
	v.addUnrevokedKeys(c, &boot)
	guestcheck.RejectKeyRemoval(c, f, boot.At, boot.StayingKeys(), file, otherWay)
}

// addUnrevokedKeys adds the keys to a VM's former login whose revocation is dropped, because the VM loses its seed
// before it has booted with it.
func (v *vmFacts) addUnrevokedKeys(c *guestplan.Change, boot *seedconfig.NextBoot) {
	isUndecided := settings.IsUnknown(c.Plan.Values["seed"]) || c.HasUnknown(vmsettings.CloudInitGroup.Name)
	if !isUndecided && !vmmodel.HasSeedImage(c.Plan) {
		boot.Before = boot.Before.With(v.seed.UnrevokedIn(c.State, c.PendingCloudInit))
	}
}
