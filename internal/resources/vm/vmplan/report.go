package vmplan

import "terraform-provider-proxmox/internal/engine/settings"

// Report plans the VM-specific attributes that are reported even if they are not configured.
func (d *vmDraft) Report() {
	if d.changesNICs(d.Change) {
		d.Plan.SetUnknown("addresses")
	}
	if d.Creates() && d.Defaults.ReportInherited && settings.IsNull(d.Plan.Values["storage"]) {
		d.Plan.SetUnknown("storage")
	}
}
