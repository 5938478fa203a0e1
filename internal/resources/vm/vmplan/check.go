package vmplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// checkSettings runs the checks that need no API call.
func (d *vmDraft) checkSettings() {
	d.CheckTexts()
	d.CheckDropped()
	var fresh []string
	for slot, disk := range d.Elements("disks") {
		d.checkDisk(settings.At("disks").AtMapKey(slot), slot, disk)
		if d.Device(slot) == "" && settings.IsNull(disk["attach"]) && !isExternal(disk) {
			fresh = append(fresh, slot)
		}
	}
	d.CheckSwapped("disks", fresh, `attach = "…"`)
	interfaces := settings.At("cloud_init").AtName("interfaces")
	for slot, config := range settings.Entries(settings.Fields(d.Config.Values["cloud_init"])["interfaces"]) {
		d.CheckAddress(interfaces.AtMapKey(slot).AtName("ipv4"), settings.Fields(config)["ipv4"])
		d.CheckAddress(interfaces.AtMapKey(slot).AtName("ipv6"), settings.Fields(config)["ipv6"])
	}
	d.checkLUNSlots()
	d.checkHardware()
	d.checkDrives()
	d.checkCloudInitDrive()
	d.CheckDescription("")
	d.checkWait()
	d.checkRemovals()
}

func (d *vmDraft) checkDisk(at path.Path, slot string, disk map[string]attr.Value) {
	if d.Creates() || settings.IsNull(d.State.Values["devices"]) {
		return // The guest has not been read yet.
	}
	actual, exists := d.diskInState(slot)
	switch {
	case exists && actual.IsCDROM():
		d.Diags.AddAttributeError(at, "Cannot use "+slot+" for a disk: it is a CD-ROM drive", "The VM has "+slot+"="+actual.Text()+". A disk needs another slot.")
		return
	case isLUN(disk):
	case d.replacesDisk(slot):
		if isNew := !d.reinstalls.ReplacesDisks(d.Plan); isNew && exists && actual.Size != nil { // An earlier run has swapped it in.
			d.checkGrowth(at, slot, disk["size_gib"], *actual.Size, "is")
		}
	case !exists:
		d.checkNewDisk(at, slot, disk)
		return
	case !settings.IsNull(disk["host_device"]) || vmsettings.IsHostDevice(actual.Volume):
		d.checkHostDevice(at, slot, actual, disk)
	case !d.attached(slot, actual, disk):
		d.Diags.AddAttributeError(at.AtName("attach"), "Cannot attach a volume: "+slot+" already has a volume", "The slot contains "+actual.Volume+". Choose a free slot.")
	case settings.IsKnown(disk["import_from"]) && d.State.Disks()[slot] == nil && !d.Imported:
		d.Diags.AddAttributeWarning(at.AtName("import_from"), "Cannot import an image: the disk already exists",
			"Cannot import an image: "+slot+" already exists. The slot already contains "+actual.Volume+", and import_from only creates new disks. "+
				"If an interrupted apply imported this disk, no action is needed. Otherwise remove the disk in Proxmox VE, or choose another slot.")
	case actual.Size != nil:
		d.checkGrowth(at, slot, disk["size_gib"], *actual.Size, "is")
	}
}

// diskInState returns the drive that the guest has in a slot, whether or not it is configured.
func (d *vmDraft) diskInState(slot string) (codec.Disk, bool) {
	device := settings.TextOf(d.State.Devices()[slot])
	if device == "" {
		return codec.Disk{}, false
	}
	disk, err := codec.ParseDisk(device)
	return disk, err == nil
}

// checkGrowth rejects shrinking a disk.
func (d *vmDraft) checkGrowth(at path.Path, slot string, want attr.Value, actual codec.Size, verb string) {
	if !settings.IsKnown(want) || settings.BytesOf(want) >= actual || actual.Satisfies(settings.BytesOf(want)) || len(d.Replaces) > 0 {
		return
	}
	d.Diags.AddAttributeError(at.AtName("size_gib"), slot+" is larger than configured",
		fmt.Sprintf("The disk %s %s, but %s is configured. PVE cannot shrink a disk: configure at least size_gib = %v, its current size.",
			verb, actual, settings.BytesOf(want), settings.InGiB(actual)))
}

func (d *vmDraft) checkNewDisk(at path.Path, slot string, disk map[string]attr.Value) {
	switch {
	case vmmodel.IsHeld(disk), isLUN(disk):
	case !settings.IsNull(disk["host_device"]):
		d.checkHostDevice(at, slot, codec.Disk{}, disk)
	case !settings.IsNull(disk["attach"]) && !settings.IsNull(disk["import_from"]):
		d.Diags.AddAttributeError(at.AtName("import_from"), "attach and import_from are mutually exclusive", "Set only one of them.")
	case !settings.IsNull(disk["attach"]):
		d.checkAttach(at, slot, disk)
	case settings.IsNull(disk["size_gib"]) && settings.IsNull(disk["import_from"]):
		d.Diags.AddAttributeError(at.AtName("size_gib"), "Cannot create the disk "+slot+": it needs a size",
			"There is no disk at "+slot+" yet, so an empty one is created. Set size_gib.")
	}
}

// checkWait rejects wait_for if the guest agent is disabled.
func (d *vmDraft) checkWait() {
	if !guests.Waits(d.Plan) {
		return
	}
	enabled := d.PlannedGroup("agent")["enabled"]
	if settings.IsKnown(enabled) && !settings.IsTrue(enabled) {
		d.Diags.AddAttributeError(settings.At("wait_for"), "Cannot wait for the guest agent: it is disabled", "wait_for needs the QEMU guest agent. Set agent.enabled = true, or remove wait_for.")
	}
}

// checkAddressConfigured warns if wait_for waits for an address that a new VM will not get: Linux sets up
// no network device if PVE's cloud-init drive configures none. Without a cloud-init drive, it
// depends on the image.
func (d *vmDraft) checkAddressConfigured() {
	cloudInit := d.Config.Values[vmsettings.CloudInitGroup.Name]
	given := settings.Fields(cloudInit)
	if d.Plan.WaitFor() != guestschema.WaitAddresses || d.Plan.Power() == guests.PowerStopped || !settings.IsNull(d.Config.Values["seed"]) ||
		vmmodel.IsUnknown(cloudInit) || !settings.IsNull(given["interfaces"]) || !settings.IsNull(given["custom"]) {
		return
	}
	template := d.template
	if template == nil && vmmodel.IsClone(d.Plan) {
		return
	}
	if template == nil {
		template = &guestconfig.Config{}
	}
	drives := slices.Collect(maps.Values(template.CDROMs()))
	isWindows := strings.HasPrefix(cmp.Or(d.Plan.Text("os_type"), template.Get("ostype")), "w")
	hasDrive := !settings.IsNull(cloudInit) || slices.ContainsFunc(drives, codec.Disk.IsCloudInit)
	if isWindows || !hasDrive {
		return
	}
	for key := range template.Current {
		if strings.HasPrefix(key, vmsettings.InterfaceSlots.Key) || key == "cicustom" {
			return
		}
	}
	d.Diags.AddAttributeWarning(settings.At("wait_for"), "wait_for waits for an address, but none is configured",
		"The VM's cloud-init drive configures no address, so most systems get none, and the apply would time out. Set cloud_init = { "+
			"interfaces = { net0 = { ipv4 = { method = \"dhcp\" } } } }, or remove wait_for.")
}

// checkRemovals rejects removing a device that the guest needs, although PVE's web interface would
// allow it.
func (d *vmDraft) checkRemovals() {
	if d.Creates() || len(d.Replaces) > 0 {
		return
	}
	for _, slot := range guestplan.Removed("network", d.Applied, d.Config) {
		if all := guestnet.SortedSlots(d.State.Addresses()); len(all) > 0 && slot == all[0] {
			d.Diags.AddAttributeError(settings.At("network"), slot+" cannot be removed: it is the VM's first network device", "The VM's address and cloud-init data belong to this device. "+
				"Keep it unchanged with network = { "+slot+" = {} }, or set link_down to disconnect it.")
		}
	}
}
