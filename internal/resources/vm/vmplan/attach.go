package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// isExternal reports whether a disk is configured with something that exists without the VM.
func isExternal(disk map[string]attr.Value) bool {
	return !settings.IsNull(disk["host_device"]) || vmmodel.IsHeld(disk) || isLUN(disk)
}

// checkAttach requires the volume for a new slot to be an unused volume of this VM. It rejects a
// size, storage or format, because the volume's own are known only once it is attached.
func checkAttach(c *guestplan.Change, f *guestplan.Findings, at path.Path, slot string, disk map[string]attr.Value) {
	for _, name := range []string{"size_gib", "storage", "format"} {
		if !settings.IsNull(disk[name]) {
			f.AddAttributeError(at.AtName(name), fmt.Sprintf("Cannot change %s of %s while attaching its volume", name, slot), "Remove the "+name+" attribute and apply to attach the volume. Then set "+name+" and apply again.")
		}
	}
	volume := settings.TextOf(disk["attach"])
	if volume == "" {
		return // Not known yet.
	}
	var unused []string
	for slot, device := range c.State.Devices() {
		if prior, err := codec.ParseDisk(settings.TextOf(device)); err == nil && guestconfig.UnusedSlots.Has(slot) {
			unused = append(unused, prior.Volume)
		}
	}
	if slices.Contains(unused, volume) {
		return
	}
	slices.Sort(unused)
	detail := "It has no unused volumes."
	if len(unused) > 0 {
		detail = "Its unused volumes are: " + strings.Join(unused, ", ") + "."
	}
	remedy := "Set attach to an unused volume, or remove the disk from the configuration."
	vm := &guestconfig.Config{Current: guests.DevicesIn(c.State)}
	switch present := vm.SlotOf(volume); {
	case c.Creates():
		remedy = "A new VM cannot attach a volume, also if it replaces another. Replace attach with size_gib or import_from, or remove the disk from the configuration."
	case present != "":
		remedy = fmt.Sprintf("The volume is in %s. To move it, replace attach with moved_from = %[1]q.", present)
	case codec.IsForeign(volume, c.State.VMID()):
		remedy = reassignRemedy(c, codec.VolumeOwner(volume))
	}
	f.AddAttributeError(at.AtName("attach"), "Cannot attach "+volume+": it is not an unused volume of the VM", detail+" "+remedy)
}

// reassignRemedy is the way to give the VM a volume that the VM with the VMID owner has.
func reassignRemedy(c *guestplan.Change, owner int) string {
	if owner == c.State.VMID() {
		return "It belongs to this VM, so use attach instead of volume."
	}
	return fmt.Sprintf("To take a disk from VM %d, detach it there, and give it to this VM in Proxmox VE with Disk Action > Reassign Owner, once this VM exists. "+
		"Then set attach to the volume's new id.", owner)
}

// attached reports whether a disk already has the volume named in attach. The volume may have been
// moved since it was attached.
func attached(c *guestplan.Change, slot string, actual codec.Disk, disk map[string]attr.Value) bool {
	prior := settings.Fields(c.State.Disks()[slot])
	return !settings.IsKnown(disk["attach"]) || settings.TextOf(disk["attach"]) == actual.Volume || disk["attach"].Equal(prior["attach"])
}

// checkHostDevice rejects volume-only attributes on a host device, and a host device in a slot that
// contains another disk. actual is empty for a new slot.
func checkHostDevice(f *guestplan.Findings, at path.Path, slot string, actual codec.Disk, disk map[string]attr.Value) {
	if device := settings.TextOf(disk["host_device"]); device != "" && actual.Volume != "" && device != actual.Volume {
		f.AddAttributeError(at.AtName("host_device"), "Cannot set host_device: "+slot+" already has another disk",
			"The slot contains "+actual.Volume+". Choose a free slot, or remove this disk in a separate apply first.")
		return
	}
	for _, name := range []string{"size_gib", "storage", "format", "import_from", "attach"} {
		if !settings.IsNull(disk[name]) {
			f.AddAttributeError(at.AtName(name), fmt.Sprintf("%s is a host device, which does not support %s", slot, name), "Remove the "+name+" attribute from this disk.")
		}
	}
}

// checkHostDeviceOptions rejects a change to a host device's options by anyone but root@pam,
// because the device's path is sent with them.
func checkHostDeviceOptions(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client.IsRoot() {
		return
	}
	c.EachChange(func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		steps := at.Steps()
		if s.Source != settings.Configured || !steps[0].Equal(path.PathStepAttributeName(vmsettings.DisksGroup.Name)) {
			return
		}
		if slot := string(steps[1].(path.PathStepElementKeyString)); vmsettings.IsHostDevice(c.Device(slot)) {
			f.AddAttributeError(at, fmt.Sprintf("Only root@pam can set %s", at),
				slot+" is a host device. Log in as root@pam with its password, or change this setting on the node, outside Terraform.")
		}
	})
}
