package vmplan

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// usesOf returns the capabilities that the plan needs beyond the table's settings: for the seed's
// drive, the cloud-init drive, and new disks.
func (v *vmFacts) usesOf(ctx context.Context, c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	drive, seen := cloudInitDrive(c)
	addsDrive := seen && drive == "" && !settings.IsNull(c.Config.Values[vmsettings.CloudInitGroup.Name])
	if addsDrive || recreatesCloudInitDrive(c) {
		uses = append(uses, tfbase.Use{Capability: "vm.cloud-init", Action: "add a cloud-init drive"})
	}
	if image := c.Plan.Seed()["volume_id"]; image != nil && image.IsUnknown() {
		uses = append(uses, tfbase.Use{Capability: "vm.seed", Action: "put the seed into the VM's drive", Skip: func(need privileges.Need) bool { return spareSeed(c, need) }})
	}
	if c.Creates() && !settings.IsNull(c.Plan.Values[vmmodel.CustomizeName]) {
		uses = append(uses, tfbase.Use{Capability: "vm.seed", Action: "put the seed of customize into a drive", Skip: func(need privileges.Need) bool { return need.Object() == "iso" }})
	}
	return slices.Concat(uses, usesOfNew(c), usesOfInherited(c), usesOfAddedVolumes(c), usesOfCloudInit(ctx, c), v.usesOfCopy(ctx, c), v.usesOfRestore(c))
}

// usesOfAddedVolumes returns the capability to add volumes without a storage attribute to an existing
// VM. They go to the VM's storage, or else next to its boot disk.
func usesOfAddedVolumes(c *guestplan.Change) []tfbase.Use {
	if !c.State.Provisioned() {
		return nil
	}
	storage := ""
	eachVolume(c, func(slot string, _ path.Path, volume map[string]attr.Value) {
		isAdded := c.DeviceOrTakenBack(slot) == "" && volume != nil && settings.IsNull(volume["attach"])
		if isAdded && settings.IsNull(volume["storage"]) {
			storage = storageOfNew(c, slot)
		}
	})
	if storage == "" {
		return nil
	}
	return []tfbase.Use{{
		Capability: "vm.create", Action: "add a volume to the VM", Scope: privileges.Scope{vmmodel.Kind.Content: {storage}},
		Skip: func(need privileges.Need) bool { return need.Object() != vmmodel.Kind.Content },
	}}
}

// usesOfInherited returns the capabilities for the resource mappings of a template's devices, which
// Proxmox VE checks when it clones them.
func usesOfInherited(c *guestplan.Change) []tfbase.Use {
	if c.Inherited == nil {
		return nil
	}
	uses, cloned := usesOfDropped(c), c.Actual
	if c.Source != c.Inherited {
		cloned = vmmodel.Kind.AllSettings(c.Source.Current)
	}
	for _, g := range []*settings.Group{vmsettings.USBGroup, vmsettings.PCIGroup, vmsettings.VirtiofsGroup} {
		use := g.Uses[len(g.Uses)-1]
		for _, device := range settings.Entries(settings.Fields(cloned)[g.Name]) {
			if name := use.Name(settings.Fields(device)); name != "" {
				uses = append(uses, tfbase.Use{
					Capability: use.Capability, Action: "clone a device of the resource mapping " + name, Scope: privileges.Scope{use.Object: {name}},
					Skip: func(need privileges.Need) bool { return need.Object() != use.Object },
				})
			}
		}
	}
	return uses
}

// usesOfDropped returns the capabilities to remove inherited devices, beyond those of any clone.
func usesOfDropped(c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	for _, key := range slices.Sorted(maps.Keys(c.Source.Current)) {
		drive, isDrive := c.Source.CDROMs()[key]
		switch action := "remove the inherited " + key; {
		case c.Inherited.Get(key) != "" || c.Source.Get(key) == "":
		case isDrive && drive.IsCloudInit():
			uses = append(uses, tfbase.Use{Capability: "vm.cloud-init", Action: action})
		case isDrive:
			uses = append(uses, tfbase.Use{Capability: "vm.cdrom", Action: action, Skip: func(need privileges.Need) bool { return need.Object() == "iso" }})
		case vmsettings.SerialGroup.Has(key), vmsettings.USBGroup.Has(key), vmsettings.PCIGroup.Has(key):
			uses = append(uses, tfbase.Use{Capability: "vm.hardware", Action: action})
		}
	}
	return uses
}

// spareSeed exempts the privileges on the seed's storage, which are checked with the storage, and
// the privilege for a cloud-init drive in another slot, which a token without it keeps.
func spareSeed(c *guestplan.Change, need privileges.Need) bool {
	drive, _ := cloudInitDrive(c)
	slot := c.Config.Seed()["slot"]
	inOtherSlot := settings.IsKnown(slot) && settings.TextOf(slot) != drive
	keepsDrive := drive == "" || inOtherSlot
	isForKeptDrive := need.Privilege == "VM.Config.Cloudinit" && keepsDrive
	return need.Object() == "iso" || isForKeptDrive
}

// cloudInitDrive returns the slot of the cloud-init drive in the guest, or in a new guest's
// template, or "" if there is none. seen is false if that configuration has not been read.
func cloudInitDrive(c *guestplan.Change) (slot string, seen bool) {
	if c.Creates() {
		if c.Inherited == nil {
			return "", !inherits(c.Plan)
		}
		for slot, drive := range c.Inherited.CDROMs() {
			if drive.IsCloudInit() {
				return slot, true
			}
		}
		return "", true
	}
	devices := c.State.Devices()
	return guests.CloudInitDrive(devices), devices != nil
}
