package vmplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// systemDisk returns the disk with the VM's operating system. That is its boot disk, unless a VM
// without a template has its image on another one.
func (v *vmFacts) systemDisk(c *guestplan.Change) string {
	boot, images := vmmodel.BootDisk(v.reinstalled, c.Plan), vmmodel.ConfiguredImages(c.Plan)
	maps.DeleteFunc(images, func(slot, _ string) bool { return v.reinstalled.Get(slot) == "" })
	_, imported := images[boot]
	hasImageElsewhere := !imported && len(images) > 0
	if !hasImageElsewhere || vmmodel.IsClone(c.Plan) || !settings.IsNull(c.Config.Values["boot_order"]) {
		return boot
	}
	return vmmodel.FirstToBoot(images)
}

// warnBootDisk warns if a reinstalled VM does not boot from its system disk.
func (v *vmFacts) warnBootDisk(c *guestplan.Change, f *guestplan.Findings) {
	if system, boot := v.systemDisk(c), vmmodel.BootDisk(v.reinstalled, c.Plan); boot != "" && boot != system {
		f.AddAttributeWarning(settings.At("boot_order"), "The VM does not boot from its imported disk",
			fmt.Sprintf("VM %d boots from %s, but its image is on %s. To boot the image, set boot_order = [%[3]q].", v.reinstalled.VMID, boot, system))
	}
}

// warnOfNewBootDisk warns if an update deletes a disk's entry and makes the VM boot from a new disk, as renaming the boot
// disk's slot does. fresh lists the slots that get a new volume.
func warnOfNewBootDisk(c *guestplan.Change, f *guestplan.Findings, fresh []string) {
	deleted := slices.DeleteFunc(c.Applied.Slots(settings.At("disks")), func(slot string) bool {
		return c.Device(slot) == "" || c.Config.Disks()[slot] != nil
	})
	exchangesDisks := len(fresh) > 0 && len(deleted) > 0
	if !c.UpdatesInPlace() || c.Decided.Rebuild.Runs() || !exchangesDisks {
		return
	}
	disks, order := disksAfter(c, nil), settings.ItemsOf(c.Predicted("boot_order"))
	first := slices.IndexFunc(order, func(slot string) bool { return slices.Contains(disks, slot) })
	if first < 0 || !slices.Contains(fresh, order[first]) {
		return
	}
	boot, summary := order[first], "A VM will boot from a new, empty disk"
	if !settings.IsNull(vmmodel.ImageOf(c.Config, boot)) {
		summary = "A VM will boot from a new copy of its image"
	}
	f.AddAttributeWarning(settings.At("disks").AtMapKey(boot), summary,
		fmt.Sprintf("%s will boot from %s, which has none of the data of %s. To move a disk with its data, undo this edit and follow %s. Changing the slot does not move a volume.",
			c.Kind.Describe(c.State), boot, strings.Join(deleted, " and "), guestcheck.SlotRecipe))
}
