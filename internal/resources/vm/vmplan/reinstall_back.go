package vmplan

import (
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// warnBlindRollback warns that nothing tells a broken system from a working one.
func (d *vmDraft) warnBlindRollback() {
	if vmmodel.RollsBack(d.Plan) && !guestplan.ChecksReadiness(d.Plan) {
		d.Diags.AddAttributeWarning(settings.At(vmsettings.ReinstallGroup.Name).AtName("rollback"), "rollback cannot tell whether the new system works",
			fmt.Sprintf("%s is rolled back only if it fails to start. Set wait_for, or a ready check in rolling_update.", vmmodel.Kind.Describe(d.State)))
	}
}

// wayBack tells what happens to a VM that does not become ready with its new disks.
func (d *vmDraft) wayBack() string {
	switch {
	case d.Decided.RestoresOldDisks:
		return "They are the disks that it had before its last reinstall."
	case !d.WillRun(false) || !guestplan.ChecksReadiness(d.Plan):
		return "Nothing checks that the new system works, so there is no way back."
	case vmmodel.RollsBack(d.Plan):
		return "If it does not become ready, it is rolled back to its old disks (reinstall.rollback). Once it is ready, there is no way back."
	}
	return "If it does not become ready, its old disks are kept; reinstall.rollback would also start it with them. Once it is ready, there is no way back."
}
