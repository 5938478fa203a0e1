package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/seedconfig"
)

// seedNeedsDrive reports whether the planned seed may go into a drive that the VM does not have yet.
func (d *vmDraft) seedNeedsDrive() bool {
	slot := d.Plan.Seed()["slot"]
	switch {
	case !vmmodel.HasSeedImage(d.Plan):
		return false
	case settings.IsKnown(slot):
		return d.Device(settings.TextOf(slot)) == ""
	case !settings.IsNull(d.Config.Seed()["slot"]) || d.Plan.Values["seed"].IsUnknown():
		return true
	}
	free := func(slot string) bool {
		_, configured := d.Config.CDROMs()[slot]
		return !configured && vmmodel.HasNoMedium(d.Device(slot))
	}
	if drive := guests.CloudInitDrive(d.State.Devices()); drive != "" && d.Config.CDROMs()[drive] == nil {
		return false
	}
	i := slices.IndexFunc(vmmodel.CloudInitSlots, free)
	return i >= 0 && d.Device(vmmodel.CloudInitSlots[i]) == ""
}

// planSeed plans the guest's seed.
func (d *vmDraft) planSeed(ctx context.Context) {
	d.planSeedReplacement(ctx)
	config := d.Config.Values["seed"]
	if settings.IsNull(config) || config.IsUnknown() {
		d.Plan.Values["seed"] = config
	} else {
		d.planGivenSeed(ctx)
	}
	if guestplan.SwapsSharedSeed(d.Config, d.State) {
		d.Plan.SetUnknown("reboot_required")
	}
	if d.Creates() || !d.Differs("seed") {
		return
	}
	d.Plan.SetUnknown("reboot_required")
	d.planSeedDevices()
	if d.seedNeedsDrive() {
		d.AddsDrive = "a drive for the seed"
	}
}

// planSeedDevices marks the devices that a changed seed affects as unknown: if its drive is known, only
// the drives that may contain a seed.
func (d *vmDraft) planSeedDevices() {
	switch slot := d.predictSeedSlot(); {
	case slot != "":
		d.SetDevicesUnknown(slot)
	case vmmodel.HasSeedImage(d.State) || vmmodel.HasSeedImage(d.Plan):
		d.SetSlotsUncertain()
		return
	}
	for other := range d.State.Devices() {
		device := d.Device(other)
		hasImage := guestconfig.DiskSlots.Has(other) && vmsettings.IsDrive(device) && !vmmodel.HasNoMedium(device)
		if hasImage && d.Config.CDROMs()[other] == nil {
			d.SetDevicesUnknown(other)
		}
	}
}

// predictSeedSlot returns the drive that a seed keeps, or that a first seed gets, and "" if that is not known.
func (d *vmDraft) predictSeedSlot() string {
	planned, drive := d.Plan.Seed()["slot"], vmmodel.DriveInState(d.State).Slot
	slot := settings.TextOf(planned)
	switch {
	case vmmodel.HasSeedImage(d.State):
		if drive != "" || d.Device(slot) == "" || slot != settings.TextOf(d.State.Seed()["slot"]) {
			return ""
		}
	case settings.IsUnknown(planned) && settings.IsNull(d.Config.Seed()["slot"]) && d.Config.CDROMs()[drive] == nil:
		return drive // As in [vm.vmApply.seedSlot].
	}
	return slot
}

func (d *vmDraft) planGivenSeed(ctx context.Context) {
	given, _ := vmmodel.SeedOf(ctx, d.Config.Values["seed"], d.Diags)
	prior, _ := vmmodel.SeedOf(ctx, d.State.Values["seed"], d.Diags)
	if d.keepsOwnDrive(d.withPriorData(ctx), prior) {
		d.Plan.Values["seed"] = vmmodel.SeedValue(ctx, d.Plan, given.Recorded(), d.Diags)
		return
	}
	c := d.seedContext(given)
	// ignore_changes sends the prior seed, without its write-only values. It is recognized by a
	// computed value: the volume or, with ignore_changes = all, the instance ID.
	ignored, pinned := settings.IsKnown(given.VolumeID), !given.InstanceID.IsNull()
	if ignored && !d.seed.Given {
		given.InstanceID = types.StringNull()
		d.Config.Values["seed"] = vmmodel.SeedValue(ctx, d.Config, given, d.Diags)
	}
	isSecretOrPinned := given.UsesSecrets() || pinned
	keepsContext := c != nil && isSecretOrPinned && !d.Differs("name")
	d.seedDraft = &seedconfig.Draft{
		Config: given.Model, State: prior.Model, Exists: prior.VolumeID.ValueString() != "", Moved: d.leavesSeed || !given.Storage.Equal(prior.Storage),
		HadInstanceID: d.seed.Given, Context: c, SameContext: ignored || keepsContext,
	}
	planned, err := d.seedDraft.Plan(ctx)
	if err != nil {
		d.Diags.AddAttributeError(settings.At("seed"), "Cannot build the seed", err.Error())
		return
	}
	slot := given.Slot
	_, taken := d.Config.CDROMs()[prior.Slot.ValueString()]
	switch {
	case !slot.IsNull():
	case prior.Slot.ValueString() != "" && !taken:
		slot = prior.Slot
	default:
		slot = types.StringUnknown()
	}
	d.Plan.Values["seed"] = vmmodel.SeedValue(ctx, d.Plan, vmmodel.SeedModel{Model: planned, Slot: slot, ReplaceOnChange: given.ReplaceOnChange}, d.Diags)
}

// seedContext returns what the seed depends on besides its own attributes, or nil while that is
// unknown.
func (d *vmDraft) seedContext(given vmmodel.SeedModel) *seedconfig.Context {
	name := d.Plan.Values["name"]
	if d.Creates() || !settings.IsKnown(name) || d.mayKeepOwnDrive(given) {
		return nil
	}
	knowsMACs := !d.changesSeededDevices(given) && !settings.IsNull(d.State.Values["addresses"])
	if !given.Interfaces.IsNull() && !knowsMACs {
		return nil
	}
	uid := d.Plan.UID() // The state has none until an adopted VM is marked.
	return &seedconfig.Context{Owner: uid, Scope: uid, HostName: settings.TextOf(name), MACs: guestnet.MACs(d.State)}
}

// changesSeededDevices reports whether a network device in the seed's interfaces may be added or removed,
// or get another MAC address.
func (d *vmDraft) changesSeededDevices(given vmmodel.SeedModel) bool {
	if !d.MACsChange() {
		return false
	}
	slots, removed := maps.Keys(given.Interfaces.Elements()), guestplan.Removed("network", d.Applied, d.Config)
	return d.HasUnknown("network") || d.changesMAC(slots) || slices.ContainsFunc(slices.Collect(slots), func(slot string) bool {
		return guestnet.MACs(d.State)[slot] == "" || slices.Contains(removed, slot) || settings.IsUnknown(d.Plan.Network()[slot])
	})
}

// checkSeed checks the storage for the seed's image, and the interfaces that the seed configures.
func (d *vmDraft) checkSeed(ctx context.Context, c *guestplan.Checker) {
	given, ok := vmmodel.SeedOf(ctx, d.Config.Values["seed"], d.Diags)
	planned := d.Plan.Seed()
	if !ok || planned["volume_id"] == nil || !planned["volume_id"].IsUnknown() {
		return
	}
	given.WarnIneffective(settings.At("seed"), d.plansWindows(), d.Diags)
	given.CheckResolver(ctx, c.Client, c.Node, settings.At("seed"), d.Diags)
	if storage := given.Storage; !storage.IsUnknown() {
		seedconfig.CheckStorage(ctx, c.Client, c.Node, storage.ValueString(), settings.At("seed").AtName("storage"), d.Diags)
	}
	if d.Creates() || !settings.IsKnown(d.Plan.Values["network"]) {
		return
	}
	devices, macs := d.Plan.Network(), guestnet.MACs(d.State)
	for slot := range given.Interfaces.Elements() {
		if _, configured := devices[slot]; !configured && macs[slot] == "" {
			d.Diags.AddAttributeError(settings.At("seed").AtName("interfaces").AtMapKey(slot), "The VM has no network device "+slot,
				fmt.Sprintf("Configure network.%s, or remove %[1]s from seed.interfaces.", slot))
		}
	}
}

// touchSeedDrive records the slots that a change of the seed touches. If a new seed takes the cloud-init
// drive of a running VM, PVE leaves that drive's volume, which is then deleted as an unused disk.
func (d *vmDraft) touchSeedDrive() {
	drive, slot := vmmodel.DriveInState(d.State).Slot, settings.TextOf(d.Plan.Seed()["slot"])
	addsSeed := !vmmodel.HasSeedImage(d.State) && settings.IsKnown(d.Plan.Values["seed"]) && vmmodel.HasSeedImage(d.Plan)
	mayTakeDrive := slot == "" || slot == drive
	if addsSeed && drive != "" && mayTakeDrive && d.keepsRunning() {
		d.Decided.NeedsUnprotected = append(d.Decided.NeedsUnprotected, drive)
	}
	for _, document := range []settings.Document{d.State, d.Plan} {
		if slot := settings.TextOf(document.Seed()["slot"]); slot != "" && d.Differs("seed") {
			d.Decided.Touches = append(d.Decided.Touches, slot)
		}
	}
}
