package vm

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// seedWork uploads, inserts and deletes the VM's seed during an apply.
type seedWork struct {
	*guestapply.Shared
	Permission *guestapply.Permission
	NextBoot   *guestapply.NextBoot
	Notes      *guestapply.Notes
	Config     *guestapply.Config
	Volumes    *guestapply.Volumes
	bootOrder  *bootOrder

	// wanted is the planned seed, or nil if there is none. It is completed once its image is built.
	wanted *vmmodel.SeedModel
	saved  vmmodel.SeedPrivate
	// isRepeated is set if the apply has uploaded the same seed again, whose digest may yet differ: see [seedconfig.Model.Repeats].
	isRepeated bool
	// wasDisplaced is [vmmodel.SeedPrivate.IsDisplaced] before the upload.
	wasDisplaced bool
	// uploaded is the image that the apply has uploaded. Its node is "" before that.
	uploaded uploadedSeed
	// ahead is the additional image that was sent to the target of a migration. Its node is "" if there is none.
	ahead vmmodel.SeedImage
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
}

// load takes over what earlier applies have saved about the seed.
func (s *seedWork) load(ctx context.Context, saved vmmodel.SeedPrivate) {
	s.saved = saved
	s.forgetRevokedKeys(ctx, s.State)
}

// forgetRevokedKeys forgets the removed SSH keys if a state shows that the VM has booted without them.
func (s *seedWork) forgetRevokedKeys(ctx context.Context, state settings.Document) {
	s.saved.Unrevoked = s.saved.UnrevokedIn(state, guests.PrivateCloudInit.Get(ctx, s.Private, s.Diags))
}

// place uploads the planned image before the guest's configuration refers to it.
func (s *seedWork) place(ctx context.Context, config *guestconfig.Config) (err error) {
	prior, _ := vmmodel.SeedOf(ctx, s.State.Values["seed"], s.Diags)
	s.stateSlot = prior.Slot.ValueString()
	s.findBootedSeed()
	if s.bootOrder.remember(config); s.isRemoved() {
		s.bootOrder.forgetAppended(config, s.stateSlot)
	}
	wanted, ok := vmmodel.SeedOf(ctx, s.Plan.Values["seed"], s.Diags)
	if s.obsolete, err = s.findObsolete(ctx, config, ok || vmmodel.HasOwnCloudInitData(s.Plan, s.Managed)); err != nil {
		return err
	}
	if !ok || !vmmodel.HasSeedImage(s.Plan) {
		s.saved.Outdated = seedsOf(ctx, s.State, s.Guest.Node, s.saved, s.Diags)
		return nil
	}
	given, _ := vmmodel.SeedOf(ctx, s.Managed.Values["seed"], s.Diags)
	s.wanted, s.wasDisplaced = &wanted, s.saved.IsDisplaced(s.State)
	s.saved.Given = !given.InstanceID.IsNull()
	if wanted.Slot.IsUnknown() {
		slot := vmmodel.SlotForSeed(config.WantedValues(), s.Guest.UID, s.obsolete, s.Managed, isARM(s.Job, config))
		if slot == "" {
			return fmt.Errorf("there is no free drive for the seed among %s: set seed.slot", strings.Join(vmmodel.CloudInitSlots(isARM(s.Job, config)), ", "))
		}
		wanted.Slot = types.StringValue(slot)
	}
	if !wanted.VolumeID.IsUnknown() {
		return nil
	}
	return s.upload(ctx, config)
}

// chooseMACs returns the MAC addresses that the network devices will have.
func (s *seedWork) chooseMACs(config *guestconfig.Config, given vmmodel.SeedModel) map[string]string {
	macs := map[string]string{}
	for slot, nic := range config.NICs() {
		if nic.MAC != nil {
			macs[slot] = *nic.MAC
		}
	}
	for slot, device := range s.Plan.Network() {
		if mac := settings.Fields(device)["mac_address"]; settings.IsKnown(mac) {
			macs[slot] = settings.TextOf(mac)
		}
		if _, spoken := given.Interfaces.Elements()[slot]; spoken && macs[slot] == "" {
			macs[slot] = cmp.Or(s.macs[slot], newMAC()) // The image that was sent ahead has the earlier choice.
		}
	}
	s.macs = macs
	return macs
}

// newMAC returns a random MAC address with Proxmox's prefix, as PVE generates them.
func newMAC() string {
	tail := make([]byte, 3)
	_, _ = rand.Read(tail) // Never fails.
	return fmt.Sprintf("BC:24:11:%02X:%02X:%02X", tail[0], tail[1], tail[2])
}

// attach inserts the seed into its drive, and ejects one that is no longer wanted. actual
// contains the current values, and now the desired ones.
func (s *seedWork) attach(actual, now map[string]string) (err error) {
	for _, slot := range s.obsolete {
		now[slot] = vmsettings.EmptyDrive
	}
	if s.LeavesAttribute("seed") {
		return nil
	}
	slot := s.stateSlot
	if now[slot] == actual[slot] && s.isOwn(vmmodel.MediumIn(actual[slot])) {
		now[slot] = vmsettings.EmptyDrive
		s.outdateStray(vmmodel.MediumIn(actual[slot]))
	}
	if !s.Plan.Values["seed"].Equal(s.State.Values["seed"]) {
		for _, other := range vmmodel.SeedDrives(now, s.Guest.UID, s.Managed) {
			now[other], s.emptied = vmsettings.EmptyDrive, append(s.emptied, other)
			if image := (vmmodel.SeedImage{Node: s.Guest.Node, VolID: vmmodel.MediumIn(actual[other])}); s.isOwn(image.VolID) && !slices.Contains(s.saved.Outdated, image) {
				s.saved.Outdated = append(s.saved.Outdated, image)
			}
		}
	}
	if s.wanted == nil {
		return nil
	}
	slot, volid := s.wanted.Slot.ValueString(), s.wanted.VolumeID.ValueString()
	if vmmodel.MediumIn(actual[slot]) == volid {
		now[slot] = actual[slot]
		return nil
	}
	now[slot], err = vmsettings.Medium{}.Put("", volid)
	return err
}

// outdateStray lists the image in the seed's drive for deletion, if a killed update has put it there.
func (s *seedWork) outdateStray(volid string) {
	isListed := slices.ContainsFunc(s.saved.Outdated, func(each vmmodel.SeedImage) bool { return each.VolID == volid })
	if !isListed && volid != settings.TextOf(s.State.Seed()["volume_id"]) {
		s.saved.Outdated = append(s.saved.Outdated, vmmodel.SeedImage{Node: s.Guest.Node, VolID: volid})
	}
}

// isOwn reports whether a volume is one of this guest's seeds.
func (s *seedWork) isOwn(volid string) bool {
	name, ok := records.ParseSeed(volid)
	return ok && name.UID == s.Guest.UID
}

// dropOutdated deletes the images that are no longer in use, once the guest's configuration has been
// read after the change. An image is kept until the next update if one of the guest's snapshots
// refers to it. It is deferred if another VM uses it, such as a copy of the guest, or if its node is offline.
func (s *seedWork) dropOutdated(ctx context.Context) {
	s.spareWanted()
	if s.Latest == nil || len(s.saved.Outdated) == 0 {
		return
	}
	s.saved.Deferred = nil
	snapshots, err := s.Client.VMs.SnapshotsByVolume(ctx, s.Latest.Node, s.Latest.VMID)
	if err != nil {
		explain.AddWarning(s.Diags, "read the VM's snapshots, so its outdated seeds stay until its next update", err)
		return
	}
	s.saved.Outdated = slices.DeleteFunc(s.saved.Outdated, func(each vmmodel.SeedImage) bool {
		named := s.Latest.SlotOf(each.VolID) != "" || len(snapshots[each.VolID]) > 0
		if named && s.canAccess(ctx, each) {
			return false
		}
		users, err := deleteIfUnused(ctx, s.Client, each)
		switch {
		case len(users) > 0:
			s.saved.Deferred = append(s.saved.Deferred, vmmodel.DeferredSeed{SeedImage: each, User: users[0].VMID})
		case apierrors.OfflineNode(err) != "":
			s.saved.Deferred = append(s.saved.Deferred, vmmodel.DeferredSeed{SeedImage: each})
			seedconfig.WarnDeferred(s.Diags, each.Node, each.VolID)
		default:
			if err != nil && !apierrors.IsPermission(err) { // The next plan tries again.
				s.saved.Deferred = append(s.saved.Deferred, vmmodel.DeferredSeed{SeedImage: each})
			}
			explain.AddWarningAs(s.Diags, "Cannot delete the outdated seed", "delete the outdated seed "+each.VolID, err)
		}
		return err == nil && len(users) == 0
	})
}

// canAccess reports whether an image is accessible on the guest's node. The same volume ID on the
// guest's previous node is a different file, unless the storage is shared.
func (s *seedWork) canAccess(ctx context.Context, prior vmmodel.SeedImage) bool {
	if prior.Node == s.Latest.Node {
		return true
	}
	name, _ := records.ParseSeed(prior.VolID)
	shared, err := s.Client.View.IsShared(ctx, prior.Node, name.Storage)
	return shared || err != nil
}

// spareWanted removes the wanted image from the list of images to delete.
func (s *seedWork) spareWanted() {
	if s.wanted == nil {
		return
	}
	s.saved.Forget(vmmodel.SeedImage{Node: s.saved.Node, VolID: s.wanted.VolumeID.ValueString()})
}

// savePrivate writes the seed's private state, which a VM without a seed does not have.
func (s *seedWork) savePrivate(ctx context.Context) {
	if s.saved.IsEmpty() {
		vmmodel.PrivateSeed.Drop(ctx, s.Private, s.Diags)
		return
	}
	vmmodel.PrivateSeed.Set(ctx, s.Private, s.saved, s.Diags)
}

// saveTo writes the seed to a state. If no image was built, its unknown attributes become null.
func (s *seedWork) saveTo(ctx context.Context, state settings.Document) {
	s.spareWanted()
	s.saved.LostDigest = ""
	if !s.Plan.Values["seed"].Equal(s.State.Values["seed"]) {
		s.saved.BuiltFor = ""
	}
	s.saved.Unrevoked = s.unrevokedKeys(ctx)
	s.savePrivate(ctx)
	if s.wanted != nil {
		state.Values["seed"] = vmmodel.SeedValue(ctx, state, *s.wanted, s.Diags)
		return
	}
	planned, ok := vmmodel.SeedOf(ctx, state.Values["seed"], s.Diags)
	if !ok {
		return
	}
	planned.ClearImage()
	for _, each := range []*types.String{&planned.InstanceID, &planned.Slot} {
		if each.IsUnknown() {
			*each = types.StringNull()
		}
	}
	state.Values["seed"] = vmmodel.SeedValue(ctx, state, planned, s.Diags)
}

// unrevokedKeys returns the SSH keys that this update and earlier ones have removed, and that the seed's next boot revokes.
func (s *seedWork) unrevokedKeys(ctx context.Context) []string {
	if !s.State.Exists() || s.Decided.Rebuild.Runs() || !vmmodel.HasSeedImage(s.Plan) {
		return nil
	}
	before := seedconfig.Login{Keys: s.State.Seed()["ssh_keys"]}.With(s.saved.Unrevoked)
	_, removed := before.Split(seedconfig.Login{Keys: s.Plan.Seed()["ssh_keys"]})
	if given, _ := vmmodel.SeedOf(ctx, s.Managed.Values["seed"], s.Diags); len(removed) == 0 || !given.FollowsKeys() {
		return nil
	}
	return removed
}

// saveSwapped records the seed that a failed update has put in place of another. A revert is then a change
// of the seed like any other, whose plan tells that the user data runs again.
func (s *seedWork) saveSwapped(ctx context.Context, state settings.Document, config *guestconfig.Config) {
	wanted, prior := s.wanted, s.State.Seed()
	keepsSystem := s.State.Provisioned() && !s.Decided.Rebuild.Runs()
	if wanted == nil || prior == nil || !keepsSystem {
		return
	}
	isOther := settings.IsKnown(wanted.VolumeID) && !wanted.VolumeID.Equal(prior["volume_id"])
	if !isOther || vmmodel.MediumIn(config.Get(wanted.Slot.ValueString())) != wanted.VolumeID.ValueString() {
		return
	}
	if !s.isRecorded {
		s.NextBoot.RecordCloudInit(ctx, s.changes())
	}
	s.saveTo(ctx, state)
}

// restoreTimeout limits reinserting a seed, which is done even after the update has timed out.
const restoreTimeout = 20 * time.Second

// eject ejects the VM's seed if it will be uploaded again on the target node, because PVE does
// not migrate a VM with a local ISO image. It returns the drives' previous values, by slot.
func (s *seedWork) eject(ctx context.Context) (map[string]string, error) {
	if planned, ok := vmmodel.SeedOf(ctx, s.Plan.Values["seed"], s.Diags); ok && !planned.VolumeID.IsUnknown() {
		return nil, nil
	}
	ejected := map[string]string{}
	err := s.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		s.bootOrder.remember(config)
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for slot, value := range config.Current {
			if guestconfig.DiskSlots.Has(slot) && s.isOwn(vmmodel.MediumIn(value)) {
				update.Set[slot], ejected[slot] = vmsettings.EmptyDrive, value
			}
		}
		for slot, value := range config.Pending {
			if update.Set[slot] == "" && s.isOwn(vmmodel.MediumIn(value)) {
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

// reinsert reinserts the seed into the drives that are still empty, if the VM is still on the
// node that has the seed.
func (s *seedWork) reinsert(ctx context.Context, fromNode string, ejected map[string]string) {
	ctx, cancel := context.WithTimeout(proxmox.Recovering(context.WithoutCancel(ctx)), restoreTimeout)
	defer cancel()
	err := s.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for slot, value := range ejected {
			if config.Node == fromNode && vmmodel.HasNoMedium(config.Wanted(slot)) {
				update.Set[slot] = value
			}
		}
		return update, nil
	})
	explain.AddWarning(s.Diags, "reinsert the seed after the failed migration; the next apply reinserts it", err)
}

// keepBootOrder takes the seed's drive out of an existing VM's boot order again, where PVE has
// appended it. A seed does not boot, and the new order would be pending until a reboot.
func (s *seedWork) keepBootOrder(ctx context.Context) error {
	slots := append([]string{s.stateSlot}, s.emptied...)
	if s.wanted != nil {
		slots = append(slots, s.wanted.Slot.ValueString())
	}
	slots = slices.DeleteFunc(slots, func(slot string) bool {
		_, configured := s.Managed.CDROMs()[slot]
		return slot == "" || configured
	})
	return s.bootOrder.undoAppends(ctx, slots)
}

// A backup or a template keeps the drive that had its VM's seed, although the image is deleted with
// that VM. PVE does not start a VM whose image is missing, and cloud-init reads only one of two seeds.

// findObsolete returns the drives of a new VM that have another VM's seed, if that image is gone
// or the new VM gets cloud-init data of its own.
func (s *seedWork) findObsolete(ctx context.Context, config *guestconfig.Config, hasOwn bool) (slots []string, _ error) {
	if !s.Unprovisioned {
		return nil, nil
	}
	values := guests.EffectiveValues(config)
	for slot, name := range vmmodel.InheritedSeeds(values, s.Guest.UID, s.Managed) {
		if !hasOwn || name.OtherLabel {
			size, err := seedconfig.Size(ctx, s.Client, config.Node, vmmodel.MediumIn(values[slot]))
			if err != nil {
				return nil, fmt.Errorf("cannot read the seed in %s: %w", slot, err)
			}
			if size > 0 {
				continue
			}
		}
		slots = append(slots, slot)
	}
	return slots, nil
}

// removeDisplacedDrive removes the inherited cloud-init drive of a new VM that has a seed in another slot. A token
// that may not do so keeps the drive, of which the plan warns.
func (s *seedWork) removeDisplacedDrive(ctx context.Context, config *guestconfig.Config) error {
	if !s.AwaitsSettings() || s.Kind.OnlyTemplates || !vmmodel.HasSeed(s.Plan) {
		return nil
	}
	var seedSlot string
	if s.wanted != nil {
		seedSlot = s.wanted.Slot.ValueString()
	}
	drive := vmmodel.DisplacedDrive(config.Current, seedSlot, s.Managed)
	if drive == "" {
		return nil
	}
	path := "/vms/" + strconv.Itoa(config.VMID)
	granted, err := s.Client.Access.Permissions(ctx, path)
	if err != nil {
		return fmt.Errorf("read the privileges to remove the cloud-init drive: %w", err)
	}
	if slices.ContainsFunc(vmmodel.DrivePrivileges, func(privilege string) bool { return !granted.Has(path, privilege) }) {
		return nil
	}
	return s.Volumes.RemoveInherited(ctx, config, drive)
}
