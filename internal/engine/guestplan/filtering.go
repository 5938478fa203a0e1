package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// recordFiltering tells the guest's firewall, which is planned later, which network devices it will miss.
func (d *Draft) recordFiltering() {
	if d.Client == nil || d.Diags.HasError() || d.isReplaced() || d.Plan.VMID() == 0 {
		return
	}
	filtering := run.Filtering{Exempt: guests.ExemptFromFirewall(d.Config), IsPredicted: d.Changes()}
	if filtering.IsPredicted {
		devices := d.After().Wanted
		for _, slot := range devices.Keys(guestconfig.NetworkSlots) {
			flag, isKnown := devices.Get(slot).Property("firewall")
			if isOn, _ := codec.ParseBool(flag); isKnown && !isOn {
				filtering.Unfiltered = append(filtering.Unfiltered, slot)
			}
		}
	}
	d.Data.Run().RecordFiltering(d.Plan.VMID(), filtering)
}
