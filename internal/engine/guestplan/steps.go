package guestplan

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// applySteps derives the steps that the apply will perform on one guest, and predicts their result.
type applySteps struct {
	*Change
	// start is the guest before the first step.
	start predict.Guest
}

// steps returns what the apply does to the guest.
func (c applySteps) steps() predict.Steps {
	steps := predict.Steps{
		Node: c.Plan.Node(), Migrates: predict.Known(c.Moves()).Unless(c.Moves() && c.Plan.Node() == "" && c.Targets == nil),
		StorageMap: c.Decided.StorageMap, Swap: c.Swap, Volumes: c.volumeSteps(), MayAttachDetached: c.attachesUnknownVolume() || c.mayTakeBack(),
		Write: func(values *predict.Values) { c.WriteSettings(values, c.start.Running()) },
		Stale: c.PendingCloudInit.Stale, StandardBridges: c.Decided.StandardBridges, WritesNotes: c.finishes || len(c.Decided.SlotMoves) > 0,
	}
	if c.Creates() {
		steps.Copy = c.predictor.Copy(c.Change)
	} else {
		steps.Leftovers = guests.DeletableLeftovers(c.Known)
	}
	if c.IsAsCopied() {
		steps.Drops = c.Kind.Dropped(c.Config, c.start.Current.Texts())
	}
	for _, r := range c.Removals() {
		if r.Destroys && !c.IsVolumeInOtherSlot(r.Slot) {
			steps.Destroys = append(steps.Destroys, r.Slot)
		}
	}
	c.addPowerSteps(&steps)
	c.predictor.AddSteps(c.Change, c.start, &steps)
	return steps
}

// WriteSettings writes the configured settings into predicted values, in the same way as the apply writes them to PVE.
// The argument running has the values that are in effect for the keys with a pending change.
func (c *Change) WriteSettings(values *predict.Values, running map[string]string) {
	w := &settings.Writer{Applied: c.written, Unchanged: c.unchanged, Baseline: c.Decided.Baseline, Running: running, IsNew: c.IsAsCopied()}
	w.Storages, w.IsOnARMNode = c.Decided.DiskStorages, c.IsOnARMNode()
	for slot := range c.Decided.TakenBack {
		values.Set(slot, predict.Value{}) // The slot may have a pending request for a new volume.
	}
	w.Predict(c.Kind.Table, values, c.Config.Object(), c.Plan.Object(), c.newDevice)
	if !c.Unfinished() {
		return
	}
	// The holder container of an unfinished reinstall may have the volumes that the guest lacks.
	for _, slot := range c.Known.Slots {
		isRemoved := slices.ContainsFunc(c.Kind.Table.Groups, func(g *settings.Group) bool { return g.Has(slot) && c.Applied.Has(g.PathOf(slot)) })
		if !isRemoved && values.Get(slot).Exists() == predict.No {
			values.Set(slot, predict.NewVolume(""))
		}
	}
	if c.IsAsCopied() && !settings.IsFullyKnown(c.Config.Values[guestschema.DropName]) {
		values.Open(guestconfig.UnusedSlots) // drop_inherited is unknown, so any device may still be dropped.
	}
}

// volumeSteps returns the storage, format and size that each configured volume is to have, by slot.
func (c applySteps) volumeSteps() map[string]predict.Volume {
	volumes := map[string]predict.Volume{}
	for _, g := range c.Kind.Table.Groups {
		if g.Volume == nil && g.Device != guests.RootSlot {
			continue
		}
		configured := c.Config.Values[g.Name]
		devices := g.Devices(configured)
		if settings.IsUnknown(configured) && g.Slots != nil {
			devices = map[string]attr.Value{}
			for _, slot := range g.Slots.Found(guests.DevicesIn(c.State)) {
				devices[slot] = configured
			}
		}
		for slot, device := range devices {
			asked := func(name string) attr.Value {
				if device.IsUnknown() {
					return device
				}
				if !c.Decided.Rebuild.Runs() && c.unchanged.Has(g.PathOf(slot).AtName(name)) {
					return nil
				}
				return settings.Field(device, name)
			}
			storage, format, size := asked("storage"), asked("format"), asked("size_gib")
			volumes[slot] = predict.Volume{
				Storage: settings.TextOf(storage), Format: settings.TextOf(format), Size: settings.BytesOf(size), IsUnlimited: settings.IsKnown(size) && settings.BytesOf(size) == 0,
				HasUnknownStorage: settings.IsUnknown(storage), HasUnknownFormat: settings.IsUnknown(format), HasUnknownSize: settings.IsUnknown(size),
			}
		}
	}
	if c.becomesTemplate() {
		for slot := range c.start.Wanted.All() { // PVE renames the volumes of a guest that becomes a template.
			if volume := volumes[slot]; guestconfig.IsDrive(slot) {
				volume.Renamed = true
				volumes[slot] = volume
			}
		}
	}
	return volumes
}

// becomesTemplate reports whether the update converts an existing guest to a template.
func (c *Change) becomesTemplate() bool {
	if !c.Kind.IsTemplate(c.Plan) {
		return false
	}
	return c.Unfinished() || (c.State.Exists() && !c.Kind.IsTemplate(c.State))
}

// attachesUnknownVolume reports whether a slot gets an existing volume whose ID is unknown. That may be one of the
// guest's own volumes.
func (c applySteps) attachesUnknownVolume() bool {
	for slot, disk := range c.Elements("disks") {
		if settings.IsUnknown(disk["attach"]) && c.Device(slot) == "" {
			return true
		}
	}
	for _, mount := range c.Elements("mount_points") {
		if settings.IsUnknown(mount["volume"]) {
			return true
		}
	}
	return false
}

// addPowerSteps adds the steps that stop, start and reboot the guest.
func (c applySteps) addPowerSteps(steps *predict.Steps) {
	plan, state := c.Plan, c.State
	if c.Kind.IsTemplate(plan) {
		return
	}
	ha := plan.Values[guestschema.HA.Name]
	hasUnknownHA := settings.IsUnknown(ha) || settings.IsUnknown(settings.Field(ha, "state"))
	mayEnforcePower := c.HasUnknown("enforce_power") && plan.Power() != ""
	hasUnknownPower := c.HasUnknown("power") || mayEnforcePower
	stops, haPower := guests.Stops(plan, state), guests.HAPower(plan)
	mayStop := hasUnknownPower && plan.Power() != guests.PowerRunning && plan.Power() != guests.PowerPaused
	stopsToMove := predict.Known(c.Decided.StopsToMove).Unless(c.MayStopToMove)

	steps.Stops = max(predict.Known(stops).Unless(mayStop && !stops), stopsToMove)
	steps.StopsLast = predict.Known(c.HAChangesPower() && haPower == guests.PowerStopped).Unless(hasUnknownHA)
	isToRun := plan.Power() != guests.PowerStopped && haPower != guests.PowerStopped
	switch {
	case !isToRun:
	case c.Creates(), guests.ChangesPower(plan, state), c.HAChangesPower():
		steps.Starts = predict.Yes.Unless(c.HasUnknown("power"))
	case hasUnknownPower, hasUnknownHA, c.Unfinished(), c.Decided.Rebuild.Runs() && state.Status() == guests.PowerStopped:
		steps.Starts = predict.Maybe // An earlier run may have stopped the guest for a change.
	default:
		steps.Starts = predict.Known(stopsToMove != predict.No)
	}

	if !c.mayReboot() {
		return
	}
	steps.MayReboot = predict.Yes.Unless(c.HasUnknown("reboot"))
	if guests.RebootsForCloudInit(plan) && c.Kind.Kind == guestconfig.KindVM {
		hasDrive := guests.CloudInitDrive(state.Devices()) != ""
		steps.RebootsFor = func(key string) bool { return hasDrive && c.Kind.IsCloudInitKey(key) }
		isInKeys := func(name string) bool {
			return name == "cloud_init" && hasDrive && settings.IsFullyKnown(c.Config.Values[name])
		}
		others := slices.DeleteFunc(c.CloudInitInputs(), isInKeys)
		steps.AwaitsBoot = max(predict.No.Unless(len(others) > 0), predict.Known(slices.ContainsFunc(state.RebootRequired(), c.Kind.IsCloudInitKey)))
	}
}

// mayReboot reports whether the reboot attribute and the guest's current condition in PVE let the update reboot the
// guest.
func (c *Change) mayReboot() bool {
	_, isDeferred := c.deferredReboot()
	return !isDeferred && c.allowsReboot()
}

func (c *Change) allowsReboot() bool {
	isAllowed := c.Plan.Reboot() == guestschema.RebootAuto || guests.RebootsForCloudInit(c.Plan)
	resumes := c.State.Status() == guests.PowerPaused && c.Plan.Power() == guests.PowerRunning
	runs := c.State.Status() == guests.PowerRunning || resumes
	return isAllowed && runs && !guests.Stops(c.Plan, c.State)
}

// CloudInitInputs returns the changed attributes that cloud-init reads.
func (c *Change) CloudInitInputs() []string {
	if c.Kind.Kind != guestconfig.KindVM {
		return nil
	}
	return slices.DeleteFunc([]string{"cdrom", "cloud_init", "name", "seed"}, func(name string) bool {
		isUnreadName := name == "name" && guests.CloudInitDrive(c.State.Devices()) == ""
		isUnreadCDROM := name == "cdrom" && !SwapsSharedSeed(c.Plan, c.State)
		return isUnreadName || isUnreadCDROM || !c.Differs(name)
	})
}
