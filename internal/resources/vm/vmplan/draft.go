package vmplan

import (
	"context"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// fill computes the planned values.
func (d *vmDraft) fill(ctx context.Context) {
	d.dropReportedVolumes()
	if d.reinstalls.OwesStart() {
		d.PlanOwedStart()
	}
	d.PlanPlace(ctx)
	d.leavesSeed = d.State.Exists() && d.Plan.Values["node"].IsUnknown() && d.Targets == nil
	d.planStorage()
	d.planSeed(ctx)
	d.PlanRestore(ctx)
	isDue := d.LacksSource()
	if vmmodel.MovesCloudInitDrive(d.Config, d.State) { // Any update would have to move it.
		isDue = !keepsRunning(d.Change) || d.Config.Reboot() == guestschema.RebootAuto || guests.RebootsForCloudInit(d.Config)
	}
	needsNoUpdate := !d.reinstalls.Unfinished && !isDue && len(d.seed.Due()) == 0
	if d.OnlyImported() && needsNoUpdate {
		d.warnOfUnmovedDrive()
		return
	}
	d.PlanSettings()
	d.planTemplate(ctx)
	d.PlanLinked(!guests.IsRestored(d.State) && !vmmodel.HasUnknownSource(d.State))
	if d.Creates() {
		d.Plan.SetNullAt(vmmodel.ReinstallationName)
		d.planNew()
		return
	}
	d.planImports(ctx)
	d.PlanReverts(ctx, d.isReinstalledFromTemplate())
	d.planReinstall(ctx)
	d.PlanReported(ctx)
	d.planDueSeeds()
	if d.Decided.Rebuild.Runs() && d.reinstalls.Unfinished {
		d.PlanUnfinished()
	}
	d.planSwap()
	d.PlanTakenBack(ctx)
	d.RejectOtherVolumes(ctx, d.ReplacesDisk)
	d.PlanMoves(ctx, movesStoppedOnly)
	d.planCloudInitDrive()
	d.warnOfKeptDriveSlot()
	d.touchSeedDrive()
	d.planBootOrder()
}

// planTemplate plans the template, which matters only at creation. Null means no template, and 0
// an unknown one, which is never a change from another.
func (d *vmDraft) planTemplate(ctx context.Context) {
	config := d.Config.Values["template"]
	switch {
	case d.Creates():
		d.Plan.Values["template"] = config
	case settings.IsNull(config), vmmodel.HasUnknownSource(d.Config) && vmmodel.IsClone(d.State):
	case vmmodel.KnowsTemplate(d.Config, d.State) && !inPlace(d.Change):
		d.PlanSource(ctx, settings.At("template"))
	default:
		d.Plan.Values["template"] = config
	}
}

// planBootOrder marks a boot order that came from an import as unknown when drives change: PVE
// appends each new CD-ROM drive to it, and drops removed devices.
func (d *vmDraft) planBootOrder() {
	imported := settings.IsNull(d.Config.Values["boot_order"]) && !settings.IsNull(d.Plan.Values["boot_order"])
	if imported && d.Differs("disks", vmsettings.CDROMGroup.Name) {
		d.Plan.SetUnknown("boot_order")
	}
}

// scopeOf returns the privilege scope, which names the template.
func scopeOf(c *guestplan.Change) privileges.Scope {
	if !settings.IsKnown(c.Plan.Values["template"]) {
		return privileges.Scope{}
	}
	return privileges.Scope{"template": {strconv.Itoa(c.Plan.Integer("template"))}}
}

// storagesOf returns the storages that the plan creates volumes on, each with the attribute that
// specifies it.
func storagesOf(c *guestplan.Change) map[string]path.Path {
	wanted := map[string]path.Path{}
	own := targetStorage(c)
	isUsed := inherits(c.Plan) || len(unconfiguredVolumes(c)) > 0
	if c.Creates() && isUsed && own != "" {
		wanted[own] = settings.At("storage")
	}
	for _, storage := range c.Decided.StorageMap {
		if storage == c.Config.Text("storage") {
			wanted[storage] = settings.At("storage")
		}
	}
	eachVolume(c, func(slot string, at path.Path, volume map[string]attr.Value) {
		storage := volume["storage"]
		disk, exists := diskInState(c, slot)
		isThere := exists && disk.Storage() == settings.TextOf(storage)
		switch {
		case settings.IsKnown(storage) && !isThere:
			wanted[settings.TextOf(storage)] = at.AtName("storage")
		case settings.IsNull(storage) && isBuilt(c) && own != "":
			wanted[own] = settings.At("storage")
		case settings.IsNull(storage) && addsVolume(c, slot, volume) && storageOfNew(c, slot) != "":
			wanted[storageOfNew(c, slot)] = at.AtName("storage")
		}
	})
	if place := vmmodel.DriveLocationIn(c.Config); place.Storage != "" && place.Storage != vmmodel.DriveInState(c.State).Storage {
		wanted[place.Storage] = settings.At(vmsettings.CloudInitGroup.Name).AtName(vmsettings.DriveStorageName)
	}
	return wanted
}

// addsVolume reports whether the plan creates a volume in a slot of an existing VM.
func addsVolume(c *guestplan.Change, slot string, volume map[string]attr.Value) bool {
	wasRead := !c.Creates() && !settings.IsNull(c.State.Values["devices"])
	return wasRead && c.DeviceOrTakenBack(slot) == "" && settings.IsNull(volume["attach"])
}

// eachVolume visits the configured volumes, with the attributes of each.
func eachVolume(c *guestplan.Change, visit func(slot string, at path.Path, volume map[string]attr.Value)) {
	for slot, disk := range c.Elements("disks") {
		if !isExternal(disk) {
			visit(slot, settings.At("disks").AtMapKey(slot), disk)
		}
	}
	for _, g := range vmmodel.VolumeGroups {
		if config := c.Config.Values[g.Name]; settings.IsKnown(config) {
			visit(g.Device, settings.At(g.Name), settings.Fields(config))
		}
	}
}
