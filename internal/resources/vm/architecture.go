package vm

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// isARM reports whether a VM is an ARM VM once the apply has written its settings.
func (a *vmApply) isARM(config *guestconfig.Config) bool {
	own, at := config.Wanted(vmsettings.ArchitectureKey), settings.At("architecture")
	switch configured := a.Managed.Text("architecture"); {
	case configured != "":
		own = configured
	case a.Decided.Removed.Has(at):
		own = a.Decided.Baseline.Values[at.String()].Text
	}
	return vmsettings.IsARM(own, a.Decided.IsARMNode(config.Node))
}
