package vmplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func (d *vmDraft) storageRule() vmmodel.StorageRule {
	return vmmodel.StorageRule{Plan: d.Plan, Config: d.Config, Defaults: d.Defaults}
}

// storage returns the storage that a new VM is cloned to or created on. It returns "" if that is the
// template's storage or is not known.
func (d *vmDraft) storage() string {
	switch {
	case vmmodel.IsUnknown(d.Plan.Values["storage"]):
		return ""
	case inherits(d.Plan):
		return d.storageRule().OfClone()
	}
	return d.storageRule().OfNew(&guestconfig.Config{Kind: guestconfig.KindVM}, "")
}

// storageOfNew returns the storage of the volume that the plan creates in a slot if the volume names
// none, or "" if it is not known.
func (d *vmDraft) storageOfNew(slot string) string {
	rule, vm, copiedTo := d.storageRule(), d.template, d.storage()
	switch {
	case vmmodel.IsUnknown(d.Plan.Values["storage"]):
		return ""
	case !d.Creates():
		vm, copiedTo = d.devicesAsConfig(), ""
	case vm == nil:
		return copiedTo
	case vm.Volumes()[slot] != "":
		return cmp.Or(copiedTo, codec.Disk{Volume: vm.Volumes()[slot]}.Storage())
	}
	if vmmodel.IsUnknown(rule.OfBootDisk(vm)) {
		return d.Config.Text("storage")
	}
	return rule.OfNew(vm, copiedTo)
}

// volumesElsewhere describes the volumes among a VM's actual settings that are not on its planned
// storage, although they configure no storage of their own.
func (d *vmDraft) volumesElsewhere(actual attr.Value) []string {
	var found []string
	for _, g := range d.Kind.Table.Groups {
		if g.Volume == nil {
			continue
		}
		for slot, volume := range elementsOf(g, settings.Fields(actual)[g.Name]) {
			storage, given := settings.TextOf(settings.Fields(volume)["storage"]), settings.Fields(elementsOf(g, d.Config.Values[g.Name])[slot])
			isOwn := storage != "" && (d.Kind.OnlyTemplates || codec.MayBelongTo(codec.VolumeIn(d.Device(slot)), d.State.VMID())) // A template's state has no devices.
			if isOwn && storage != d.Plan.Text("storage") && settings.IsNull(given["storage"]) {
				found = append(found, slot+" on "+storage)
			}
		}
	}
	slices.Sort(found)
	return found
}

func (d *vmDraft) warnOfVolumesElsewhere(volumes []string, remedy string) {
	if len(volumes) > 0 {
		d.Diags.AddAttributeWarning(settings.At("storage"), "Changing storage does not move existing disks",
			fmt.Sprintf("storage becomes %q, but %s keeps %s. %s", d.Plan.Text("storage"), d.Kind.Describe(d.State), strings.Join(volumes, ", "), remedy))
	}
}
