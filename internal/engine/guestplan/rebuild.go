package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
)

// PlanOwedStart decides that the apply clears HA's error, which the failed starts of an unfinished rebuild have caused.
// Call it before [Draft.PlanPlace].
func (d *Draft) PlanOwedStart() {
	d.Decided.ClearsHAError = d.states.HA == proxmox.HAError && guests.ShouldRun(d.Config)
}
