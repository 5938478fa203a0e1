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
	for _, slot := range plannedDrives(c) {
		if change, isPlanned := sharedSeedPlan(c, slot); isPlanned && c.Differs(cdrom) && !insertsOtherSeed(c) {
			change.Windows = plansWindows(c)
			guestcheck.RejectKeyRemoval(c, f, settings.At(cdrom).AtMapKey(slot), change.StayingKeys(ctx), file)
		}
	}
	hasDrive := vmmodel.DriveInState(c.State).Slot != ""
	boot := seedconfig.NextBoot{At: settings.At("seed")}
	switch {
	case !c.Differs(drive, "seed"), settings.IsUnknown(c.Plan.Values["seed"]):
	case staysOnOwnSeed(c):
		guestcheck.RejectKeyRemoval(c, f, boot.At, v.seedChange(ctx, c, f).StayingKeys(ctx), file)
	case hasDrive && settings.IsNull(settings.Field(c.State.Values[drive], "ssh_keys")):
		// The keys are inherited, so the edit only adds keys to the Terraform configuration.
	case vmmodel.HasSeedImage(c.Plan):
		describeFirstSeed(ctx, c, f, &boot)
	case hasDrive || !settings.IsNull(c.Config.Values[drive]):
		v.describeOwnDrive(ctx, c, &boot)
	}
	guestcheck.RejectKeyRemoval(c, f, boot.At, boot.StayingKeys(), file)
}
