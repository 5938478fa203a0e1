package vmplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

func (v *vmFacts) checkDisk(c *guestplan.Change, f *guestplan.Findings, at path.Path, slot string, disk map[string]attr.Value) {
	if c.Creates() || settings.IsNull(c.State.Values["devices"]) {
		return // The guest has not been read yet.
	}
	actual, exists := diskInState(c, slot)
	switch {
	case exists && actual.IsCDROM():
		f.AddAttributeError(at, "Cannot use "+slot+" for a disk: it is a CD-ROM drive", "The VM has "+slot+"="+actual.Text()+". A disk needs another slot.")
		return
	case isLUN(disk), c.Decided.TakenBack[slot] != "":
	case c.ReplacesDisk(slot):
		if isNew := !v.reinstalls.ReplacesDisks(c.Plan); isNew && exists && actual.Size != nil { // An earlier run has swapped it in.
			checkGrowth(c, f, at, slot, disk["size_gib"], *actual.Size, "is")
		}
	case !exists:
		checkNewDisk(c, f, at, slot, disk)
		return
	case !settings.IsNull(disk["host_device"]) || vmsettings.IsHostDevice(actual.Volume):
		checkHostDevice(f, at, slot, actual, disk)
	case !attached(c, slot, actual, disk):
		f.AddAttributeError(at.AtName("attach"), "Cannot attach a volume: "+slot+" already has a volume", "The slot contains "+actual.Volume+". Choose a free slot.")
	case settings.IsKnown(disk["import_from"]) && c.State.Disks()[slot] == nil && !c.Imported:
		f.AddAttributeWarning(at.AtName("import_from"), "Cannot import an image: the disk already exists",
			"Cannot import an image: "+slot+" already exists. The slot already contains "+actual.Volume+", and import_from only creates new disks. "+
				"The disk keeps its data. If that is the disk you want, as after an interrupted apply, no action is needed. "+
				"To get a new copy of the image, choose a free slot.")
	case actual.Size != nil:
		checkGrowth(c, f, at, slot, disk["size_gib"], *actual.Size, "is")
	}
}

// diskInState returns the drive that the guest has in a slot or takes back into it, whether or not it is configured.
func diskInState(c *guestplan.Change, slot string) (codec.Disk, bool) {
	device := c.DeviceOrTakenBack(slot)
	if device == "" {
		return codec.Disk{}, false
	}
	disk, err := codec.ParseDisk(device)
	return disk, err == nil
}

// checkGrowth rejects shrinking a disk.
func checkGrowth(c *guestplan.Change, f *guestplan.Findings, at path.Path, slot string, want attr.Value, actual codec.Size, verb string) {
	if !settings.IsKnown(want) || settings.BytesOf(want) >= actual || actual.Satisfies(settings.BytesOf(want)) {
		return
	}
	guestcheck.RejectShrinking(c, f, at.AtName("size_gib"), slot, slot+" is larger than configured",
		fmt.Sprintf("The disk %s %s, but %s is configured. PVE cannot shrink a disk: configure at least size_gib = %v, its current size.",
			verb, actual, settings.BytesOf(want), settings.InGiB(actual)))
}

func checkNewDisk(c *guestplan.Change, f *guestplan.Findings, at path.Path, slot string, disk map[string]attr.Value) {
	switch {
	case vmmodel.IsHeld(disk), isLUN(disk):
	case !settings.IsNull(disk["host_device"]):
		checkHostDevice(f, at, slot, codec.Disk{}, disk)
	case !settings.IsNull(disk["attach"]) && !settings.IsNull(disk["import_from"]):
		f.AddAttributeError(at.AtName("import_from"), "attach and import_from are mutually exclusive", "Set only one of them.")
	case !settings.IsNull(disk["attach"]):
		checkAttach(c, f, at, slot, disk)
	case settings.IsNull(disk["size_gib"]) && settings.IsNull(disk["import_from"]):
		f.AddAttributeError(at.AtName("size_gib"), "Cannot create the disk "+slot+": it needs a size",
			"There is no disk at "+slot+" yet, so an empty one is created. Set size_gib.")
	}
}

// checkWait rejects wait_for if the guest agent is disabled.
func checkWait(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if guests.Waits(c.Plan) && !c.HasDefaultWait() && c.LacksAgent() {
		f.Forecast(forecast.Settings.Finds(settings.At("wait_for"), "Cannot wait for the guest agent: it is disabled", "wait_for needs the QEMU guest agent. Set agent.enabled = true, or remove wait_for."))
	}
}

// checkAddressConfigured warns if wait_for or a login needs an address that a new VM will not get: Linux sets up
// no network device if PVE's cloud-init drive configures none. Without a cloud-init drive, it
// depends on the image.
func checkAddressConfigured(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() || !settings.IsNull(c.Config.Values["seed"]) {
		return
	}
	after, interfaces := c.After(), guestconfig.Slots{vmsettings.InterfaceSlots.Key}
	mayHaveAddress := !after.Wanted.KnowsSlots(interfaces) || len(after.Wanted.Keys(interfaces)) > 0 || after.Wanted.Get("cicustom").Exists() != predict.No
	if mayHaveAddress || after.CloudInitDrive() == "" || plansWindows(c) {
		return
	}
	const dhcp = `interfaces = { net0 = { ipv4 = { method = "dhcp" } } }`
	given := settings.Fields(c.Config.Values[vmsettings.CloudInitGroup.Name])
	hasLogin := !settings.IsNull(given["user"]) || !settings.IsNull(given["ssh_keys"]) || !settings.IsNull(given["password_wo"])
	hasDevice := len(after.Wanted.Keys(guestconfig.NetworkSlots)) > 0
	switch {
	case c.Plan.WaitFor() == guestschema.WaitAddresses && c.Plan.Power() != guests.PowerStopped:
		f.AddAttributeWarning(settings.At("wait_for"), "wait_for waits for an address, but none is configured",
			"The VM's cloud-init drive configures no address, so most systems get none, and the apply would time out. Set cloud_init = { "+dhcp+` }, or wait_for = "none".`)
	case hasLogin && hasDevice && !guests.IsRestored(c.Plan):
		f.AddAttributeWarning(settings.At(vmsettings.CloudInitGroup.Name), "A new VM has a login, but no address",
			"Add "+dhcp+" to cloud_init, or a static address. The VM's cloud-init drive configures no interface, so most systems start without a network.")
	}
}

// checkDisks checks each configured disk against the one that the VM has in its slot.
func (v *vmFacts) checkDisks(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	var fresh []string
	for slot, disk := range c.Elements("disks") {
		v.checkDisk(c, f, settings.At("disks").AtMapKey(slot), slot, disk)
		if c.DeviceOrTakenBack(slot) == "" && settings.IsNull(disk["attach"]) && !isExternal(disk) && !c.ReplacesDisk(slot) {
			fresh = append(fresh, slot)
		}
	}
	guestcheck.SwappedSlots(c, f, "disks", fresh)
	rejectRenamedBootDisk(c, f, fresh)
}

// checkAddresses checks the addresses of cloud-init's interfaces.
func checkAddresses(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	interfaces := settings.At("cloud_init").AtName("interfaces")
	for slot, config := range settings.Entries(settings.Fields(c.Config.Values["cloud_init"])["interfaces"]) {
		guestcheck.Address(c, f, interfaces.AtMapKey(slot).AtName("ipv4"), settings.Fields(config)["ipv4"])
		guestcheck.Address(c, f, interfaces.AtMapKey(slot).AtName("ipv6"), settings.Fields(config)["ipv6"])
	}
}

// checkDescription rejects a description that leaves no room for the marker.
func checkDescription(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	guestcheck.Description(c, f, "")
}

// checkSource checks a new VM against its backup or template, or as one that has neither.
func (v *vmFacts) checkSource(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	switch {
	case !c.Creates():
	case guests.IsRestored(c.Plan):
		checkBackup(ctx, c, f)
	case vmmodel.IsClone(c.Plan):
		v.checkTemplate(ctx, c, f)
	default:
		v.checkNew(ctx, c, f)
	}
}
