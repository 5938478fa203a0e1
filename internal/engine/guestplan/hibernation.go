package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// planResume decides that the apply first resumes a hibernated VM, if the plan starts the VM. The rest of the plan then
// sees the running VM that the apply will change.
func (d *Draft) planResume() {
	isToRun := d.Config.Power() == guests.PowerRunning && guests.ChangesPower(d.Config, d.State)
	startsHibernatedVM := d.states.Lock == gueststate.Hibernated && isToRun
	if startsHibernatedVM && d.State.Provisioned() && !d.IsGone() {
		d.Decided.Resumes, d.forcesUpdate = true, true
		d.State.SetStatus(guests.PowerRunning)
	}
}
