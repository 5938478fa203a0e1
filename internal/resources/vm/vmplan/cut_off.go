package vmplan

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// rejectCutOff fails an update that changes a running VM's network devices at once, although cloud-init gives them
// their addresses only at the next boot.
func rejectCutOff(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !settings.IsFullyKnown(c.Config.Values[vmsettings.CloudInitGroup.Name]) { //nolint:contextcheck // It makes no call.
		return
	}
	guestcheck.RejectCutOff(c, f, guestschema.RebootCloudInit, func() (lost []string) {
		after := c.After()
		for _, slot := range slices.Sorted(maps.Keys(after.Disconnected)) {
			switch isDown, _ := after.Wanted.Get(slot).Property("link_down"); {
			case after.Disconnected[slot] == predict.No, isDown == "1":
			case slices.Contains(f.CutOff, slot):
				lost = append(lost, "an address in the new network of "+slot)
			case isUnknownToSeed(c, f, slot):
				lost = append(lost, "an address for the new MAC address of "+slot)
			}
		}
		for _, slot := range replacingDevices(c) {
			if awaitsAddress(c, slot) {
				lost = append(lost, "the address of "+slot)
			}
		}
		return lost
	})
}

// isUnknownToSeed reports whether a device gets another MAC address than the one by which the VM's seed has configured it.
func isUnknownToSeed(c *guestplan.Change, f *guestplan.Findings, slot string) bool {
	_, isListed := settings.Entries(c.Plan.Seed()["interfaces"])[slot]
	isConfigured := isListed || slot == vmmodel.FallbackDevice(c.Plan, c.State)
	return isConfigured && slices.Contains(f.CloudInitChanges, "seed") && changesMAC(c, slices.Values([]string{slot}))
}

// replacingDevices returns the new network devices of a VM that loses all of its present ones at once.
func replacingDevices(c *guestplan.Change) []string {
	present, after := c.Before().Current.Keys(guestconfig.NetworkSlots), c.After()
	stays := func(slot string) bool {
		return after.Wanted.Get(slot).Exists() != predict.No || after.Disconnected[slot] == predict.No
	}
	if len(present) == 0 || slices.ContainsFunc(present, stays) {
		return nil
	}
	return after.Wanted.Keys(guestconfig.NetworkSlots)
}
