package vmplan

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// warnBlindRollback warns that nothing tells a broken system from a working one.
func warnBlindRollback(c *guestplan.Change, f *guestplan.Findings) {
	if guests.RollsBack(c.Plan) && !guestplan.ChecksReadiness(c.Plan) {
		f.AddAttributeWarning(settings.At(vmsettings.ReinstallGroup.Name).AtName("rollback"), "rollback cannot tell whether the new system works",
			fmt.Sprintf("%s is rolled back only if it fails to start. Set wait_for, or a ready check in rolling_update.", vmmodel.Kind.Describe(c.State)))
	}
}

// checkRevertedSizes rejects a size that is too small for the old disk that a slot gets back. Only its storage
// has the size of an unused disk.
func checkRevertedSizes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Decided.Rebuild.Returns() {
		return
	}
	for slot, disk := range c.Elements("disks") {
		old := c.NewDisks[slot]
		if old == "" || !settings.IsKnown(disk["size_gib"]) {
			continue
		}
		if size := c.ListedSize(ctx, f, old); size != nil {
			checkGrowth(c, f, settings.At("disks").AtMapKey(slot), slot, disk["size_gib"], *size, old+", which the slot gets back, is")
		}
	}
}

// awaitsReadiness reports whether a reinstall may wait for the VM to become ready. resumes is as in
// [guestplan.Change.WillRun]. A VM that was started outside Terraform runs again, although power is "stopped".
func awaitsReadiness(c *guestplan.Change, resumes bool) bool {
	wasStartedOutside := c.Plan.Power() == guests.PowerStopped && c.State.Status() == guests.PowerRunning
	runsAgain := wasStartedOutside && !guests.Stops(c.Plan, c.State) && guests.HAPower(c.Plan) != guests.PowerStopped
	return (c.WillRun(resumes) || runsAgain) && guestplan.ChecksReadiness(c.Plan)
}

// describeSwap tells how the VM gets its other disks.
func (v *vmFacts) describeSwap(c *guestplan.Change) string {
	if c.Decided.Rebuild.Returns() && v.reinstalls.HasUnfinishedRestore() {
		return "The VM gets back the disks and settings that it had before its unfinished restore. A running VM is shut down, and started with them."
	}
	if c.Decided.Rebuild.Returns() {
		return "The VM gets back the disks that it had before its last reinstall. A running VM is shut down, and started with them."
	}
	return "The new disks are created first; a running VM is then shut down, and started with them. " + v.wayBack(c)
}

// wayBack tells what happens to a VM that does not become ready with its new disks.
func (v *vmFacts) wayBack(c *guestplan.Change) string {
	resumes := v.reinstalls.StartsAgain()
	switch {
	case c.Decided.OldDisks == guests.KeepOldDisks:
		return "Nothing checks that the new system works, so its old disks are kept."
	case !awaitsReadiness(c, resumes):
		return "Nothing checks that the new system works, so there is no way back."
	case c.State.Status() == guests.PowerStopped && !resumes:
		return "If it does not become ready, its old disks are kept. A VM that was stopped is not rolled back. Once it is ready, there is no way back."
	case guests.RollsBack(c.Plan):
		return "If it does not become ready, it is rolled back to its old disks (reinstall.rollback). Once it is ready, there is no way back."
	}
	return "If it does not become ready, its old disks are kept; reinstall.rollback would also start it with them. Once it is ready, there is no way back."
}
