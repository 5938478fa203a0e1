package vmplan

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// planSeed plans the guest's seed.
func (d *vmDraft) planSeed(ctx context.Context) {
	d.keepSeedCompression(ctx)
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
	if !d.Creates() && d.Differs("seed") {
		d.Plan.SetUnknown("reboot_required")
	}
	d.getsOtherSeed = !d.Creates() && d.changesSeed(ctx)
}

// keepSeedCompression treats the state's data as configured where only its compression differs.
func (d *vmDraft) keepSeedCompression(ctx context.Context) {
	if d.Creates() {
		return
	}
	given, isGiven := vmmodel.SeedOf(ctx, d.Config.Values["seed"], d.Diags)
	prior, hasPrior := vmmodel.SeedOf(ctx, d.State.Values["seed"], d.Diags)
	if isGiven && hasPrior && !given.SameInputs(prior.Model) {
		given.Model = given.WithPriorCompression(prior.Model)
		d.Config.Values["seed"] = vmmodel.SeedValue(ctx, d.Config, given, d.Diags)
	}
}

func (d *vmDraft) planGivenSeed(ctx context.Context) {
	given, _ := vmmodel.SeedOf(ctx, d.Config.Values["seed"], d.Diags)
	prior, _ := vmmodel.SeedOf(ctx, d.State.Values["seed"], d.Diags)
	if keepsOwnDrive(d.Change, withPriorData(ctx, d.Change, d.Diags), prior) {
		d.Plan.Values["seed"] = vmmodel.SeedValue(ctx, d.Plan, given.Recorded(), d.Diags)
		return
	}
	c := seedContext(d.Change, given)
	// ignore_changes sends the prior seed, without its write-only values. It is recognized by a
	// computed value: the volume or, with ignore_changes = all, the instance ID.
	ignored, pinned := settings.IsKnown(given.VolumeID), !given.InstanceID.IsNull()
	if ignored && !d.seed.Given {
		given.InstanceID = types.StringNull()
		d.Config.Values["seed"] = vmmodel.SeedValue(ctx, d.Config, given, d.Diags)
	}
	isSecretOrPinned := given.UsesSecrets() || pinned
	assumesSameContext := isSecretOrPinned && !d.Differs("name")
	keepsContext := c != nil && (assumesSameContext || given.BuiltFor(*c) == d.seed.WasBuiltFor(d.State, prior))
	d.seedDraft = &seedconfig.Draft{
		Config: given.Model, State: d.seed.Former(d.State, prior), Exists: prior.VolumeID.ValueString() != "", Moved: d.leavesSeed || !given.Storage.Equal(prior.Storage),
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

// planDueSeeds plans an update that deletes the outdated images which an earlier apply had to keep.
func (d *vmDraft) planDueSeeds() {
	if due := d.seed.Due(); len(due) > 0 && len(d.Replaces) == 0 {
		d.Plan.SetUnknown(settings.AppliedName)
		seedconfig.WarnOfOutdatedSeedDeletion(d.Diags, strings.Join(due, ", "))
	}
}

// seedContext returns what the seed depends on besides its own attributes, or nil while that is
// unknown.
func seedContext(c *guestplan.Change, given vmmodel.SeedModel) *seedconfig.Context {
	name := c.Plan.Values["name"]
	if c.Creates() || !settings.IsKnown(name) || mayKeepOwnDrive(c, given) {
		return nil
	}
	knowsMACs := !changesSeededDevices(c, given) && !settings.IsNull(c.State.Values["addresses"])
	if !given.Interfaces.IsNull() && !knowsMACs {
		return nil
	}
	uid := c.Plan.UID() // The state has none until an adopted VM is marked.
	return &seedconfig.Context{Owner: uid, Scope: uid, HostName: settings.TextOf(name), MACs: guestnet.MACs(c.State)}
}

// changesSeededDevices reports whether a network device in the seed's interfaces may be added or removed,
// or get another MAC address.
func changesSeededDevices(c *guestplan.Change, given vmmodel.SeedModel) bool {
	if !c.MACsChange() {
		return false
	}
	slots, removed := maps.Keys(given.Interfaces.Elements()), c.Removed("network")
	return c.HasUnknown("network") || changesMAC(c, slots) || slices.ContainsFunc(slices.Collect(slots), func(slot string) bool {
		return guestnet.MACs(c.State)[slot] == "" || slices.Contains(removed, slot) || settings.IsUnknown(c.Plan.Network()[slot])
	})
}

// checkSeed checks the storage for the seed's image, and warns of settings without an effect.
func checkSeed(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	given, ok := vmmodel.SeedOf(ctx, c.Config.Values["seed"], &f.Diagnostics)
	planned := c.Plan.Seed()
	if !ok || planned["volume_id"] == nil || !planned["volume_id"].IsUnknown() {
		return
	}
	given.WarnIneffective(settings.At("seed"), plansWindows(c), &f.Diagnostics)
	given.CheckResolver(ctx, c.Client, c.Node, settings.At("seed"), &f.Diagnostics)
	if storage := given.Storage; !storage.IsUnknown() {
		seedconfig.CheckStorage(ctx, c.Client, c.Node, storage.ValueString(), settings.At("seed").AtName("storage"), &f.Diagnostics)
	}
}

// touchSeedDrive records the slots that a change of the seed touches. If a seed takes the cloud-init
// drive of a running VM, PVE leaves that drive's volume, which is then deleted as an unused disk.
func (d *vmDraft) touchSeedDrive() {
	drive, slot := vmmodel.DriveInState(d.State).Slot, settings.TextOf(d.Plan.Seed()["slot"])
	hasImage := settings.IsKnown(d.Plan.Values["seed"]) && vmmodel.HasSeedImage(d.Plan)
	isFirstImageWithOpenSlot := slot == "" && !vmmodel.HasSeedImage(d.State)
	mayTakeDrive := drive != "" && (isFirstImageWithOpenSlot || slot == drive)
	if hasImage && mayTakeDrive && keepsRunning(d.Change) {
		d.Decided.NeedsUnprotected = append(d.Decided.NeedsUnprotected, drive)
	}
	for _, document := range []settings.Document{d.State, d.Plan} {
		if slot := settings.TextOf(document.Seed()["slot"]); slot != "" && d.Differs("seed") {
			d.Decided.Touches = append(d.Decided.Touches, slot)
		}
	}
}
