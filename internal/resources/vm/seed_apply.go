package vm

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// seedWork tracks the VM's seed during an apply.
type seedWork struct {
	// wanted is the planned seed, or nil if there is none. It is completed once its image is built.
	wanted *vmmodel.SeedModel
	saved  vmmodel.SeedPrivate
	// isRepeated is set if the apply has uploaded the same seed again, whose digest may yet differ: see [seedconfig.Model.Repeats].
	isRepeated bool
	// wasDisplaced is [vmmodel.SeedPrivate.IsDisplaced] before the upload.
	wasDisplaced bool
	// isRecorded is set once the change of the seed is noted as one that waits for a boot.
	isRecorded bool
	// stateSlot is the seed's drive in the state, or "".
	stateSlot string
	// emptied lists other drives that had one of the VM's seeds.
	emptied []string
	// obsolete lists the drives in which a new VM has inherited a seed that it cannot use.
	obsolete []string
	// macs are the MAC addresses that the seed assigns to network devices that do not exist yet.
	macs map[string]string
	// bootOrder lists the devices that the VM booted from before the apply, or is nil.
	bootOrder []string
}

// placeSeed uploads the planned image before the guest's configuration refers to it.
func (a *vmApply) placeSeed(ctx context.Context, config *guestconfig.Config) (err error) {
	prior, _ := vmmodel.SeedOf(ctx, a.State.Values["seed"], a.Diags)
	a.seed.stateSlot = prior.Slot.ValueString()
	a.seed.rememberBootOrder(config)
	wanted, ok := vmmodel.SeedOf(ctx, a.Plan.Values["seed"], a.Diags)
	if a.seed.obsolete, err = a.findObsoleteSeeds(ctx, config, ok || vmmodel.HasOwnCloudInitData(a.Plan, a.Managed)); err != nil {
		return err
	}
	if !ok || !vmmodel.HasSeedImage(a.Plan) {
		a.seed.saved.Outdated = seedsOf(ctx, a.State, a.Guest.Node, a.seed.saved, a.Diags)
		return nil
	}
	given, _ := vmmodel.SeedOf(ctx, a.Managed.Values["seed"], a.Diags)
	a.seed.wanted, a.seed.wasDisplaced = &wanted, a.seed.saved.IsDisplaced(a.State)
	a.seed.saved.Given = !given.InstanceID.IsNull()
	if wanted.Slot.IsUnknown() {
		slot := vmmodel.SlotForSeed(config.WantedValues(), a.Guest.UID, a.seed.obsolete, a.Managed)
		if slot == "" {
			return fmt.Errorf("there is no free drive for the seed among %s: set seed.slot", strings.Join(vmmodel.CloudInitSlots, ", "))
		}
		wanted.Slot = types.StringValue(slot)
	}
	if !wanted.VolumeID.IsUnknown() {
		return nil
	}
	if !wanted.InstanceID.IsUnknown() {
		given.InstanceID = wanted.InstanceID // A write-only value may have changed without its version.
	}
	made, err := a.buildSeed(ctx, config, given, prior)
	if err != nil {
		return fmt.Errorf("cannot build the seed: %w", err)
	}
	name := records.Seed{Storage: wanted.Storage.ValueString(), UID: a.Guest.UID, Digest: made.Digest}
	wanted.SetImage(name, made.InstanceID, made.Size())
	a.retireSeed(ctx, vmmodel.SeedImage{Node: a.Guest.Node, VolID: name.String()})
	a.seed.saved.CTime = 0
	stored, err := seedconfig.Put(ctx, a.Client, a.Guest.Node, name, made)
	if err != nil {
		return fmt.Errorf("cannot upload the seed: %w", err)
	}
	a.seed.saved.CTime = int64(stored.CTime)
	return nil
}

// buildSeed builds the image for the VM's node and network devices.
func (a *vmApply) buildSeed(ctx context.Context, config *guestconfig.Config, given, prior vmmodel.SeedModel) (seedconfig.Image, error) {
	resolver, err := given.NodeResolver(ctx, a.Client, a.Guest.Node, settings.At("seed"), a.Diags)
	if err != nil {
		return seedconfig.Image{}, err
	}
	macs := a.seedMACs(config, given)
	c := seedconfig.Context{
		Owner: a.Guest.UID, Scope: a.Guest.UID, HostName: a.Plan.Name(), MACs: macs, NodeResolver: resolver, Former: a.seed.saved.Former(a.State, prior),
	}
	repeats, builtFor := a.seed.wanted.Repeats(prior.Model), given.BuiltFor(c)
	c.RepeatsSecrets = repeats && a.seed.wanted.UsesSecrets() && builtFor == prior.BuiltFor(seedconfig.Context{HostName: a.State.Name(), MACs: guestnet.MACs(a.State)})
	a.seed.isRepeated = c.RepeatsSecrets || repeats && builtFor == a.seed.saved.WasBuiltFor(a.State, prior)
	return given.Image(c)
}

// retireSeed records that a new image replaces the one in the state. The new image is listed for
// deletion too, because a failure before the state is written would leave it behind.
func (a *vmApply) retireSeed(ctx context.Context, fresh vmmodel.SeedImage) {
	old, exists := seedInState(ctx, a.State, a.Guest.Node, a.seed.saved, a.Diags)
	saved := &a.seed.saved
	saved.Outdated = slices.DeleteFunc(saved.Outdated, func(each vmmodel.SeedImage) bool { return each == fresh || each == old })
	if exists && old != fresh {
		saved.Outdated = append(saved.Outdated, old)
	}
	saved.Outdated = append(saved.Outdated, fresh)
	saved.Node = fresh.Node
}

// seedMACs returns the MAC addresses that the network devices will have.
func (a *vmApply) seedMACs(config *guestconfig.Config, given vmmodel.SeedModel) map[string]string {
	macs := map[string]string{}
	for slot, nic := range config.NICs() {
		if nic.MAC != nil {
			macs[slot] = *nic.MAC
		}
	}
	for slot, device := range a.Plan.Network() {
		if mac := settings.Fields(device)["mac_address"]; settings.IsKnown(mac) {
			macs[slot] = settings.TextOf(mac)
		}
		if _, spoken := given.Interfaces.Elements()[slot]; spoken && macs[slot] == "" {
			macs[slot] = newMAC()
		}
	}
	a.seed.macs = macs
	return macs
}

// newMAC returns a random MAC address with Proxmox's prefix, as PVE generates them.
func newMAC() string {
	tail := make([]byte, 3)
	_, _ = rand.Read(tail) // Never fails.
	return fmt.Sprintf("BC:24:11:%02X:%02X:%02X", tail[0], tail[1], tail[2])
}

// attachSeed inserts the seed into its drive, and ejects one that is no longer wanted. actual
// contains the current values, and now the desired ones.
func (a *vmApply) attachSeed(actual, now map[string]string) (err error) {
	for _, slot := range a.seed.obsolete {
		now[slot] = vmsettings.EmptyDrive
	}
	if a.LeavesAttribute("seed") {
		return nil
	}
	slot := a.seed.stateSlot
	if now[slot] == actual[slot] && a.isOwnSeed(vmmodel.MediumIn(actual[slot])) {
		now[slot] = vmsettings.EmptyDrive
	}
	if !a.Plan.Values["seed"].Equal(a.State.Values["seed"]) {
		for _, other := range vmmodel.SeedDrives(now, a.Guest.UID, a.Managed) {
			now[other], a.seed.emptied = vmsettings.EmptyDrive, append(a.seed.emptied, other)
			if image := (vmmodel.SeedImage{Node: a.Guest.Node, VolID: vmmodel.MediumIn(actual[other])}); a.isOwnSeed(image.VolID) && !slices.Contains(a.seed.saved.Outdated, image) {
				a.seed.saved.Outdated = append(a.seed.saved.Outdated, image)
			}
		}
	}
	if a.seed.wanted == nil {
		return nil
	}
	slot, volid := a.seed.wanted.Slot.ValueString(), a.seed.wanted.VolumeID.ValueString()
	if vmmodel.MediumIn(actual[slot]) == volid {
		now[slot] = actual[slot]
		return nil
	}
	now[slot], err = vmsettings.Medium{}.Put("", volid)
	return err
}

// isOwnSeed reports whether a volume is one of this guest's seeds.
func (a *vmApply) isOwnSeed(volid string) bool {
	name, ok := records.ParseSeed(volid)
	return ok && name.UID == a.Guest.UID
}

// dropSeeds deletes the images that are no longer in use, once the guest's configuration has been
// read after the change. An image is kept until the next update if one of the guest's snapshots
// refers to it. It is deferred if another VM uses it, such as a copy of the guest, or if its node is offline.
func (a *vmApply) dropSeeds(ctx context.Context) {
	a.keepSeed()
	if a.Latest == nil || len(a.seed.saved.Outdated) == 0 {
		return
	}
	a.seed.saved.Deferred = nil
	snapshots, err := a.Client.VMs.SnapshotsByVolume(ctx, a.Latest.Node, a.Latest.VMID)
	if err != nil {
		explain.AddWarning(a.Diags, "read the VM's snapshots, so its outdated seeds stay until its next update", err)
		return
	}
	a.seed.saved.Outdated = slices.DeleteFunc(a.seed.saved.Outdated, func(each vmmodel.SeedImage) bool {
		named := a.Latest.SlotOf(each.VolID) != "" || len(snapshots[each.VolID]) > 0
		if named && a.canAccessSeed(ctx, each) {
			return false
		}
		users, err := deleteIfUnused(ctx, a.Client, each)
		switch {
		case len(users) > 0:
			a.seed.saved.Deferred = append(a.seed.saved.Deferred, vmmodel.DeferredSeed{SeedImage: each, User: users[0].VMID})
		case apierrors.OfflineNode(err) != "":
			a.seed.saved.Deferred = append(a.seed.saved.Deferred, vmmodel.DeferredSeed{SeedImage: each})
			seedconfig.WarnDeferred(a.Diags, each.Node, each.VolID)
		default:
			explain.AddWarningAs(a.Diags, "Cannot delete the outdated seed", "delete the outdated seed "+each.VolID, err)
		}
		return err == nil && len(users) == 0
	})
}

// canAccessSeed reports whether an image is accessible on the guest's node. The same volume ID on the
// guest's previous node is a different file, unless the storage is shared.
func (a *vmApply) canAccessSeed(ctx context.Context, prior vmmodel.SeedImage) bool {
	if prior.Node == a.Latest.Node {
		return true
	}
	name, _ := records.ParseSeed(prior.VolID)
	shared, err := a.Client.View.IsShared(ctx, prior.Node, name.Storage)
	return shared || err != nil
}

// keepSeed removes the wanted image from the list of images to delete.
func (a *vmApply) keepSeed() {
	if a.seed.wanted == nil {
		return
	}
	a.seed.saved.Forget(vmmodel.SeedImage{Node: a.seed.saved.Node, VolID: a.seed.wanted.VolumeID.ValueString()})
}

// saveSeedPrivate writes the seed's private state, which a VM without a seed does not have.
func (a *vmApply) saveSeedPrivate(ctx context.Context) {
	if a.seed.saved.IsEmpty() {
		vmmodel.PrivateSeed.Drop(ctx, a.Private, a.Diags)
		return
	}
	vmmodel.PrivateSeed.Set(ctx, a.Private, a.seed.saved, a.Diags)
}

// saveSeed writes the seed to a state. If no image was built, its unknown attributes become null.
func (a *vmApply) saveSeed(ctx context.Context, state settings.Document) {
	a.keepSeed()
	a.seed.saved.LostDigest = ""
	if !a.Plan.Values["seed"].Equal(a.State.Values["seed"]) {
		a.seed.saved.BuiltFor = ""
	}
	a.saveSeedPrivate(ctx)
	if a.seed.wanted != nil {
		state.Values["seed"] = vmmodel.SeedValue(ctx, state, *a.seed.wanted, a.Diags)
		return
	}
	planned, ok := vmmodel.SeedOf(ctx, state.Values["seed"], a.Diags)
	if !ok {
		return
	}
	planned.ClearImage()
	for _, each := range []*types.String{&planned.InstanceID, &planned.Slot} {
		if each.IsUnknown() {
			*each = types.StringNull()
		}
	}
	state.Values["seed"] = vmmodel.SeedValue(ctx, state, planned, a.Diags)
}

// saveSwappedSeed records the seed that a failed update has put in place of another. A revert is then a change
// of the seed like any other, whose plan tells that the user data runs again.
func (a *vmApply) saveSwappedSeed(ctx context.Context, state settings.Document, config *guestconfig.Config) {
	wanted, prior := a.seed.wanted, a.State.Seed()
	if wanted == nil || prior == nil || !a.State.Provisioned() || a.Decided.RunsReinstall {
		return
	}
	isOther := settings.IsKnown(wanted.VolumeID) && !wanted.VolumeID.Equal(prior["volume_id"])
	if !isOther || vmmodel.MediumIn(config.Get(wanted.Slot.ValueString())) != wanted.VolumeID.ValueString() {
		return
	}
	if !a.seed.isRecorded {
		a.RecordCloudInit(ctx, a.seedUpdate())
	}
	a.saveSeed(ctx, state)
}

// restoreTimeout limits reinserting a seed, which is done even after the update has timed out.
const restoreTimeout = 20 * time.Second

// moveToTarget moves the VM to its pool and node, and returns its configuration. It precedes every step
// that creates a volume, as a migration does too.
func (a *vmApply) moveToTarget(ctx context.Context) (*guestconfig.Config, error) {
	var swap vmreinstall.Swap
	if !a.Unprovisioned && a.Location.Moves() {
		config, err := a.dropOutdatedNames(ctx)
		if err != nil {
			return nil, err
		}
		swap, _ = vmreinstall.SwapOf(config)
	}
	moved, err := a.relocateWithSeed(ctx)
	if err != nil {
		return nil, err
	}
	if len(swap.Old) > 0 { // A migration copies local volumes, also under the same names.
		swap.Rename(a.Volumes.CurrentID)
		swap.AddFingerprints(vmreinstall.Fingerprints(ctx, a.Client, moved, swap.Detached(moved)...))
		if err := a.rewriteSwap(ctx, func(record *vmreinstall.Swap) { *record = swap }); err != nil {
			return nil, fmt.Errorf("update the record of the unfinished reinstall: %w", err)
		}
	}
	return a.dropOutdatedNames(ctx)
}

// relocateWithSeed moves the VM. If that fails, it reinserts a seed that was ejected for the migration.
func (a *vmApply) relocateWithSeed(ctx context.Context) (*guestconfig.Config, error) {
	if !a.Location.Moves() {
		return a.Location.Relocate(ctx, a.migrationStorage())
	}
	if err := a.releaseForMigration(ctx); err != nil {
		return nil, err
	}
	ejected, err := a.ejectSeed(ctx)
	fromNode := a.Guest.Node
	var config *guestconfig.Config
	if err == nil {
		config, err = a.Location.Relocate(ctx, a.migrationStorage())
	}
	if err != nil && len(ejected) > 0 {
		a.restoreSeed(ctx, fromNode, ejected)
	}
	return config, err
}

// ejectSeed ejects the VM's seed if it will be uploaded again on the target node, because PVE does
// not migrate a VM with a local ISO image. It returns the drives' previous values, by slot.
func (a *vmApply) ejectSeed(ctx context.Context) (map[string]string, error) {
	if planned, ok := vmmodel.SeedOf(ctx, a.Plan.Values["seed"], a.Diags); ok && !planned.VolumeID.IsUnknown() {
		return nil, nil
	}
	ejected := map[string]string{}
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		a.seed.rememberBootOrder(config)
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for slot, value := range config.Current {
			if guestconfig.DiskSlots.Has(slot) && a.isOwnSeed(vmmodel.MediumIn(value)) {
				update.Set[slot], ejected[slot] = vmsettings.EmptyDrive, value
			}
		}
		for slot, value := range config.Pending {
			if update.Set[slot] == "" && a.isOwnSeed(vmmodel.MediumIn(value)) {
				update.Revert, ejected[slot] = append(update.Revert, slot), value
			}
		}
		return update, nil
	})
	if err != nil {
		err = fmt.Errorf("cannot eject the seed to migrate the VM: %w", err)
	}
	return ejected, err
}

// restoreSeed reinserts the seed into the drives that are still empty, if the VM is still on the
// node that has the seed.
func (a *vmApply) restoreSeed(ctx context.Context, fromNode string, ejected map[string]string) {
	ctx, cancel := context.WithTimeout(proxmox.Recovering(context.WithoutCancel(ctx)), restoreTimeout)
	defer cancel()
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for slot, value := range ejected {
			if config.Node == fromNode && vmmodel.HasNoMedium(config.Wanted(slot)) {
				update.Set[slot] = value
			}
		}
		return update, nil
	})
	explain.AddWarning(a.Diags, "reinsert the seed after the failed migration; the next apply reinserts it", err)
}
