package vmplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func storageRuleOf(c *guestplan.Change) vmmodel.StorageRule {
	return vmmodel.StorageRule{Plan: c.Plan, Config: c.Config, Defaults: c.Defaults}
}

// targetStorage returns the storage that a new VM is cloned to or created on. It returns "" if that is the
// template's storage or is not known.
func targetStorage(c *guestplan.Change) string {
	switch {
	case settings.IsUnknown(c.Plan.Values["storage"]):
		return ""
	case inherits(c.Plan):
		return storageRuleOf(c).OfClone()
	}
	return storageRuleOf(c).OfNew(&guestconfig.Config{Kind: guestconfig.KindVM}, "")
}

// storageOfNew returns the storage of the volume that the plan creates in a slot if the volume names
// none, or "" if it is not known.
func storageOfNew(c *guestplan.Change, slot string) string {
	rule, vm, copiedTo := storageRuleOf(c), c.Inherited, targetStorage(c)
	switch {
	case settings.IsUnknown(c.Plan.Values["storage"]):
		return ""
	case !c.Creates():
		vm, copiedTo = devicesAsConfig(c), ""
	case vm == nil && inherits(c.Plan) && mayMoveDiskFrom(c, copiedTo): // Any disk may be the unknown source's boot disk.
		return c.Config.Text("storage")
	case vm == nil:
		return copiedTo
	case vm.Volumes()[slot] != "":
		return cmp.Or(copiedTo, codec.Disk{Volume: vm.Volumes()[slot]}.Storage())
	}
	if settings.IsUnknown(rule.OfBootDisk(vm)) {
		return c.Config.Text("storage")
	}
	return rule.OfNew(vm, copiedTo)
}

// mayMoveDiskFrom reports whether a disk may be configured with another storage than the given one.
func mayMoveDiskFrom(c *guestplan.Change, storage string) bool {
	for _, disk := range c.Config.Disks() {
		wanted := settings.Fields(disk)["storage"]
		isOther := !settings.IsNull(wanted) && settings.TextOf(wanted) != storage
		if isOther || settings.IsUnknown(disk) {
			return true
		}
	}
	return settings.IsUnknown(c.Config.Values["disks"])
}

// volumesElsewhere describes the volumes among a VM's actual settings that are not on its planned
// storage, although they configure no storage of their own.
func volumesElsewhere(c *guestplan.Change, actual attr.Value) []string {
	var found []string
	for _, g := range c.Kind.Table.Groups {
		if g.Volume == nil {
			continue
		}
		for slot, volume := range g.Devices(settings.Fields(actual)[g.Name]) {
			storage, given := settings.TextOf(settings.Fields(volume)["storage"]), settings.Fields(g.Devices(c.Config.Values[g.Name])[slot])
			isOwn := storage != "" && (c.Kind.OnlyTemplates || codec.MayBelongTo(codec.VolumeIn(c.Device(slot)), c.State.VMID())) // A template's state has no devices.
			if isOwn && c.Decided.StorageMap.Of(storage) != c.Plan.Text("storage") && settings.IsNull(given["storage"]) {
				found = append(found, slot+" on "+storage)
			}
		}
	}
	slices.Sort(found)
	return found
}

func warnOfVolumesElsewhere(c *guestplan.Change, diags *diag.Diagnostics, volumes []string, remedy string) {
	if len(volumes) > 0 {
		diags.AddAttributeWarning(settings.At("storage"), "Changing storage does not move existing disks",
			fmt.Sprintf("storage becomes %q, but %s keeps %s. %s", c.Plan.Text("storage"), c.Kind.Describe(c.State), strings.Join(volumes, ", "), remedy))
	}
}
