package vm

import (
	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// isARM reports whether a VM is an ARM VM once the apply has written its settings.
func isARM(job *guestapply.Job, config *guestconfig.Config) bool {
	own, at := config.Wanted(vmsettings.ArchitectureKey), settings.At("architecture")
	switch configured := job.Managed.Text("architecture"); {
	case configured != "":
		own = configured
	case job.Decided.Removed.Has(at):
		own = job.Decided.Baseline.Values[at.String()].Text
	}
	return vmsettings.IsARM(own, job.Decided.IsARMNode(config.Node))
}
