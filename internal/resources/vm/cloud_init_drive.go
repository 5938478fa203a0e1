package vm

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// cloudInitDrive places and regenerates the drive through which PVE passes cloud-init data.
type cloudInitDrive struct {
	*guestapply.Shared
	Power    *guestapply.Power
	NextBoot *guestapply.NextBoot
	Config   *guestapply.Config
	seed     *seedWork

	// moved is where the cloud-init drive was, if the apply has removed it.
	moved vmmodel.DriveLocation
	// isOutdated is set once a setting contained in the cloud-init image has been written.
	isOutdated bool
	// written contains the settings of the cloud-init drive that were written.
	written guests.CloudInitChanges
}

// readCloudInitDrive refreshes the drive's slot and storage, if they are configured.
func readCloudInitDrive(state settings.Document, config *guestconfig.Config) {
	configured, actual := vmmodel.DriveLocationIn(state), vmmodel.DriveLocationOf(config)
	if !configured.DiffersFrom(actual) {
		return
	}
	cloudInit := settings.Fields(state.Values[vmsettings.CloudInitGroup.Name])
	for name, value := range map[string]string{vmsettings.DriveSlotName: actual.Slot, vmsettings.DriveStorageName: actual.Storage} {
		if !settings.IsNull(cloudInit[name]) {
			cloudInit[name] = types.StringValue(value)
		}
	}
	state.Values[vmsettings.CloudInitGroup.Name] = vmsettings.CloudInitGroup.Object(cloudInit)
}

// isLeftAlone reports whether the plan found the drive where it belongs, and changes nothing
// that the drive carries. If someone has removed or moved it since, that stays for the next plan.
func (d *cloudInitDrive) isLeftAlone() bool {
	inPlace := vmmodel.DriveInState(d.State).Slot != "" && !vmmodel.MovesCloudInitDrive(d.Managed, d.State)
	return inPlace && d.LeavesAttribute(vmsettings.CloudInitGroup.Name)
}

// removeMisplaced deletes a cloud-init drive that is not where it is configured, so that the
// next write recreates it. The drive contains only what PVE generates from the configuration.
func (d *cloudInitDrive) removeMisplaced(ctx context.Context, config *guestconfig.Config) error {
	actual := vmmodel.DriveLocationOf(config)
	if actual.Slot == "" || !vmmodel.DriveLocationIn(d.Managed).DiffersFrom(actual) || d.isLeftAlone() {
		return nil
	}
	d.moved = actual
	err := d.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if vmmodel.DriveLocationOf(config) != actual {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Delete: []string{actual.Slot}}, nil
	})
	if err != nil {
		return fmt.Errorf("cannot remove the cloud-init drive from %s: %w", actual.Slot, err)
	}
	return nil
}

// hasLeftBootOrder reports whether the apply has moved a drive that was in the boot order of before.
func (d *cloudInitDrive) hasLeftBootOrder(before *guestconfig.Config) bool {
	return d.moved.Slot != "" && slices.Contains(bootDevices(before), d.moved.Slot)
}

// restoreInBootOrder gives a drive that has left the boot order the place that it had in before.
func (d *cloudInitDrive) restoreInBootOrder(ctx context.Context, before *guestconfig.Config) error {
	former := bootDevices(before)
	place := slices.Index(former, d.moved.Slot)
	err := d.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		order, slot := bootDevices(config), vmmodel.DriveLocationOf(config).Slot
		if slot == "" || slices.Contains(order, slot) {
			return proxmox.ConfigUpdate{}, nil
		}
		earlier := slices.DeleteFunc(slices.Clone(former[:place]), func(device string) bool { return !slices.Contains(order, device) })
		return proxmox.ConfigUpdate{Set: map[string]string{bootKey: "order=" + strings.Join(slices.Insert(order, len(earlier), slot), ";")}}, nil
	})
	if apierrors.IsPermission(err) { // The VM boots without it.
		explain.AddWarning(d.Diags, "put the cloud-init drive back into the boot order", err)
		return nil
	}
	return err
}

// add adds the drive through which PVE passes cloud-init data, if cloud_init is
// configured and the VM has no such drive.
func (d *cloudInitDrive) add(config *guestconfig.Config, values map[string]string) (err error) {
	if settings.IsNull(d.Managed.Values[vmsettings.CloudInitGroup.Name]) || vmmodel.DriveLocationOf(config).Slot != "" || d.isLeftAlone() {
		return nil
	}
	slot, err := vmmodel.SlotForDrive(d.Managed, d.moved.Slot, values, isARM(d.Job, config))
	if err != nil {
		return err
	}
	values[slot], err = codec.NewVolume(cmp.Or(vmmodel.DriveLocationIn(d.Managed).Storage, d.moved.Storage, storageOfNew(d.Job, config)), "cloudinit")
	return err
}

// outdatesImage reports whether an update changes the contents of a guest's cloud-init image. For
// network devices, only the MAC address counts.
func outdatesImage(config *guestconfig.Config, update proxmox.ConfigUpdate) bool {
	if config.Get(vmmodel.DriveLocationOf(config).Slot) == "" {
		return false // PVE generates the image when it adds the drive.
	}
	return slices.ContainsFunc(append(slices.Collect(maps.Keys(update.Set)), update.Delete...), func(key string) bool {
		before, _ := vmsettings.NICMAC{}.Get(config.Wanted(key))
		after, _ := vmsettings.NICMAC{}.Get(update.Set[key])
		changesMAC := guestconfig.NetworkSlots.Has(key) && before != after
		return guests.CloudInitKey.MatchString(key) || changesMAC
	})
}

// regenerate regenerates the cloud-init image of a guest that kept running. PVE otherwise does
// so only when it starts the guest, so a guest that reboots itself would read the old image.
// Nothing is restarted. If the run is killed before this call, the image is regenerated at the next
// start.
func (d *cloudInitDrive) regenerate(ctx context.Context) error {
	before := d.State.Status()
	wasUp := before != "" && before != guests.PowerStopped
	if !d.isOutdated || !wasUp || d.Power.Status() == guests.PowerStopped {
		return nil
	}
	err := lifecycle.RegenerateCloudInit(ctx, d.Client, d.Guest, nil)
	if apierrors.IsPermission(err) {
		explain.AddWarning(d.Diags, "regenerate the cloud-init drive, which keeps its old content until the VM's next start", err)
		return nil
	}
	return err
}

// cloudInitUpdate returns what an update changes in the settings of PVE's cloud-init drive.
func cloudInitUpdate(config *guestconfig.Config, update proxmox.ConfigUpdate) guests.CloudInitChanges {
	changes := guests.CloudInitChanges{Keys: map[string]guests.CloudInitChange{}, Addresses: map[string]guests.CloudInitChange{}}
	for _, key := range slices.AppendSeq(slices.Clone(update.Delete), maps.Keys(update.Set)) {
		if !guests.CloudInitKey.MatchString(key) {
			continue
		}
		before, after := config.Wanted(key), update.Set[key]
		changes.Keys[key] = guests.CloudInitChange{Before: before, After: after}
		if number, ok := strings.CutPrefix(key, vmsettings.InterfaceSlots.Key); ok {
			changes.Addresses["net"+number] = guests.CloudInitChange{Before: fmt.Sprint(guestnet.AddressingOf(before)), After: fmt.Sprint(guestnet.AddressingOf(after))}
		}
	}
	return changes
}

// recordPending records what the update has changed for cloud-init. before is the VM's configuration
// before the update.
func (d *cloudInitDrive) recordPending(ctx context.Context, before *guestconfig.Config) {
	changes := d.written
	if d.seed.isRemoved() && len(vmmodel.SharedSeedSlots(d.Plan)) == 0 {
		d.NextBoot.ForgetSeed()
	}
	if d.seed.wanted != nil {
		changes = d.seed.handOverChanges()
	} else if vmmodel.DriveLocationOf(before).Slot == "" && settings.IsNull(d.Plan.Values[vmsettings.CloudInitGroup.Name]) {
		changes = guests.CloudInitChanges{}
	}
	for _, slot := range vmmodel.SharedSeedSlots(d.Plan) {
		// A proxmox_seed_iso that is replaced has ejected its former image by now.
		former := cmp.Or(records.SeedDigest(vmmodel.MediumIn(before.Wanted(slot))), records.SeedDigest(guests.Medium(d.State, slot)))
		image := withFallbackMAC(d.Job, guests.CloudInitChange{Before: former, After: records.SeedDigest(guests.Medium(d.Plan, slot))})
		if image.Before != image.After {
			changes.Keys = maps.Collect(maps.All(changes.Keys)) // It may be nil.
			changes.Keys[guests.SeedKey] = image
		}
	}
	d.NextBoot.RecordCloudInit(ctx, changes)
}

// isRemoved reports whether the update removes the seed.
func (s *seedWork) isRemoved() bool {
	return s.stateSlot != "" && settings.IsNull(s.Plan.Values["seed"])
}

// findBootedSeed finds the seed that the running VM has booted with among those that a failed update has replaced.
func (s *seedWork) findBootedSeed() {
	for _, image := range s.saved.Outdated {
		digest := records.SeedDigest(image.VolID)
		withMAC := withFallbackMAC(s.Job, guests.CloudInitChange{Before: seedconfig.Identity(digest)}).Before
		isBooted := s.NextBoot.HasBootedWithSeed(digest) || s.NextBoot.HasBootedWithSeed(withMAC)
		if isBooted && s.stateSlot != "" && image.Node == s.Guest.Node {
			s.Notes.RecordBootedSeed(s.stateSlot, image.VolID+",media=cdrom")
		}
	}
}

// handOverChanges returns what the update changes in the seed, which the caller records.
func (s *seedWork) handOverChanges() guests.CloudInitChanges {
	s.isRecorded = true
	return s.changes()
}

// changes returns what the update changes in the seed.
func (s *seedWork) changes() guests.CloudInitChanges {
	planned, prior := s.Plan.Seed(), s.State.Seed()
	image := guests.CloudInitChange{Before: seedconfig.Identity(settings.TextOf(prior["sha256"])), After: seedconfig.Identity(s.wanted.SHA256.ValueString())}
	isEdited := func(name string) bool { return !planned[name].IsUnknown() && !planned[name].Equal(prior[name]) }
	hasLostImage := prior != nil && image.Before == "" && !vmmodel.HasDriveAgain(s.State)
	restored := hasLostImage && !slices.ContainsFunc(slices.Collect(maps.Keys(prior)), isEdited)
	if (restored || s.isRepeated) && !s.wasDisplaced {
		image.Before = image.After
	}
	image = withFallbackMAC(s.Job, image)
	if image.Before == image.After {
		return guests.CloudInitChanges{}
	}
	changes := guests.CloudInitChanges{Keys: map[string]guests.CloudInitChange{guests.SeedKey: image}, Addresses: map[string]guests.CloudInitChange{}}
	before, after := settings.Entries(prior["interfaces"]), settings.Entries(planned["interfaces"])
	for _, interfaces := range []map[string]attr.Value{before, after} {
		for slot := range interfaces {
			changes.Addresses[slot] = guests.CloudInitChange{Before: fmt.Sprint(vmmodel.SeededAddressing(before[slot])), After: fmt.Sprint(vmmodel.SeededAddressing(after[slot]))}
		}
	}
	return changes
}

// withFallbackMAC adds the MAC address of the [vmmodel.FallbackDevice] to the digests of a seed.
func withFallbackMAC(job *guestapply.Job, image guests.CloudInitChange) guests.CloudInitChange {
	if slot := vmmodel.FallbackDevice(job.Plan, job.State); slot != "" {
		mac := guestnet.MACs(job.State)[slot]
		image.Before += strings.ToUpper(mac)
		image.After += strings.ToUpper(cmp.Or(settings.TextOf(settings.Fields(job.Plan.Network()[slot])["mac_address"]), mac))
	}
	return image
}

// recordWrite records what an update changes in the drive. withoutUpgrade is set if the node does not know ciupgrade.
func (d *cloudInitDrive) recordWrite(config *guestconfig.Config, update proxmox.ConfigUpdate, withoutUpgrade bool) {
	written := cloudInitUpdate(config, update)
	maps.Copy(written.Keys, d.written.Keys) // A retry lacks what an earlier attempt has written.
	maps.Copy(written.Addresses, d.written.Addresses)
	if d.written = written; withoutUpgrade {
		delete(written.Keys, upgradeKey)
	}
	d.isOutdated = d.isOutdated || outdatesImage(config, update)
}
