package guests

import (
	"cmp"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// UnlistedChanges names the attributes in which two values of a VM's device differ, and that take effect only at the next
// start although PVE does not list them as pending.
func (k *Kind) UnlistedChanges(slot, before, after string) []string {
	if k.Kind != guestconfig.KindVM || before == "" || after == "" {
		return nil
	}
	return k.Table.ChangedAttributes(predict.ValuesOf(map[string]string{slot: before}), predict.ValuesOf(map[string]string{slot: after}), settings.AtRestartUnlisted)
}

// AddUnlisted records such changes, by slot. A device that has the options again that the VM booted with is forgotten.
func (p *PendingCloudInit) AddUnlisted(k *Kind, before, after map[string]string) {
	if p.Unlisted == nil {
		p.Unlisted = map[string]string{}
	}
	for slot, device := range before {
		p.Unlisted[slot] = cmp.Or(p.Unlisted[slot], device)
		if len(k.UnlistedChanges(slot, p.Unlisted[slot], after[slot])) == 0 {
			delete(p.Unlisted, slot)
		}
	}
}
