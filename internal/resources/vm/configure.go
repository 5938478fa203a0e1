package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// configure migrates the VM to its node, moves disks to their slots, places the seed, resizes and moves volumes, and writes the
// configuration. The order matters, because a disk's size is part of what is written.
func (a *vmApply) configure(ctx context.Context) error {
	config, err := a.moveToTarget(ctx)
	if err != nil {
		return err
	}
	if config, err = a.moveToSlots(ctx, config); err != nil {
		return err
	}
	if err := a.seed.place(ctx, config); err != nil {
		return err
	}
	if config, err = a.importDisks(ctx, config); err != nil {
		return err
	}
	if err := a.Volumes.Grow(ctx, config, a.sizes()); err != nil {
		return err
	}
	if err := a.moveVolumes(ctx, config); err != nil {
		return err
	}
	if err := a.RemoveVolumes(ctx); err != nil {
		return err
	}
	if err := a.drive.removeMisplaced(ctx, config); err != nil {
		return err
	}
	if err := a.seed.removeDisplacedDrive(ctx, config); err != nil {
		return err
	}
	if err := a.emptyRemovedDrives(ctx, config); err != nil {
		return err
	}
	if err := a.write(ctx); err != nil {
		return err
	}
	if err := a.restoreDriveInBootOrder(ctx, config); err != nil {
		return err
	}
	a.SetConfigured(true)
	a.drive.recordPending(ctx, config)
	if err := a.followUps.writePostponedProtection(ctx); err != nil {
		return err
	}
	return a.recordVolumeUser(ctx)
}

// write writes the configuration, omitting what the node does not support. PVE appends each written
// CD-ROM drive to the boot order, either before or after it applies the order in the same request,
// so a configured order needs a second write.
func (a *vmApply) write(ctx context.Context) error {
	if err := a.BeforeWrite(ctx); err != nil {
		return err
	}
	err := a.Config.Write(ctx, a.compare)
	if a.followUps.skipUnsupportedUpgrade(err) {
		err = a.Config.Write(ctx, a.compare)
	}
	if err == nil {
		err = a.followUps.writePostponedPassword(ctx)
	}
	if err == nil {
		err = a.followUps.enrollInNewDisk(ctx)
	}
	order := settings.At("boot_order")
	switch {
	case err != nil || !a.followUps.touchesCDROM():
		return err
	case settings.IsNull(a.Managed.Values["boot_order"]) && !a.Decided.Removed.Has(order):
		return a.seed.keepBootOrder(ctx)
	}
	a.Config.Rewrite(order)
	return a.Config.Write(ctx, a.compare)
}

// restoreDriveInBootOrder puts a moved cloud-init drive back into the boot order, from which Proxmox VE has taken it
// when the drive was deleted. before is the VM's configuration before the update.
func (a *vmApply) restoreDriveInBootOrder(ctx context.Context, before *guestconfig.Config) error {
	if !a.drive.hasLeftBootOrder(before) {
		return nil
	}
	order := settings.At("boot_order")
	if settings.IsNull(a.Managed.Values["boot_order"]) && !a.Decided.Removed.Has(order) {
		return a.drive.restoreInBootOrder(ctx, before)
	}
	a.Config.Rewrite(order)
	return a.Config.Write(ctx, a.compare)
}

// compare returns all changes to a guest's configuration as one update. The marker keeps "creating"
// until everything else is done.
func (a *vmApply) compare(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
	w, err := a.wanted(config)
	if err != nil {
		return proxmox.ConfigUpdate{}, err
	}
	if err := errors.Join(a.syncDiskSizes(config, w.Desired), a.seed.attach(w.Actual, w.Desired)); err != nil {
		return proxmox.ConfigUpdate{}, err
	}
	marker := records.Marker{UID: a.Guest.UID, VMID: a.Guest.VMID, Creating: a.Unprovisioned}
	if swap, inProgress := vmreinstall.SwapOf(config); inProgress {
		marker = swap.Marker(a.Guest)
	} else if current, _ := config.Marker(); current.IsReopened() { // It tells the next run to start the VM.
		marker = current
	}
	update, err := a.ConfigUpdate(w, config, marker)
	if err != nil {
		return proxmox.ConfigUpdate{}, err
	}
	if !a.Decided.KeepsPassword {
		a.followUps.writePassword(&update)
	}
	if a.followUps.withoutUpgrade {
		delete(update.Set, upgradeKey)
	}
	a.drive.recordWrite(config, update, a.followUps.withoutUpgrade)
	a.followUps.postponeProtection(config, update)
	a.followUps.recordDrives(update)
	a.followUps.postponePassword(config, w.Desired[vmmodel.OsTypeKey], update)
	return update, nil
}

// wanted returns a guest's desired values alongside its current ones. It covers everything
// configured except the seed.
func (a *vmApply) wanted(config *guestconfig.Config) (*settings.Writer, error) {
	w, err := a.wantedSettings(config)
	if err != nil {
		return nil, err
	}
	return w, a.drive.add(config, w.Desired)
}

// wantedSettings is [vmApply.wanted] without the cloud-init drive.
func (a *vmApply) wantedSettings(config *guestconfig.Config) (*settings.Writer, error) {
	return a.Writer(config, func(g *settings.Group, slot string, planned map[string]attr.Value) (string, error) {
		return a.newDevice(config, g, slot, planned)
	})
}

// upgradeKey is the configuration key of cloud_init.upgrade.
const upgradeKey = "ciupgrade"

// sizes returns the disk sizes that the apply sets, by slot.
func (a *vmApply) sizes() map[string]attr.Value {
	sizes := map[string]attr.Value{}
	configured := a.Managed.Disks()
	for slot, planned := range a.Plan.Disks() {
		if !settings.IsNull(settings.Fields(configured[slot])["size_gib"]) && !a.Config.Leaves(settings.At("disks").AtMapKey(slot).AtName("size_gib")) {
			sizes[slot] = settings.Fields(planned)["size_gib"]
		}
	}
	return sizes
}

// syncDiskSizes updates the size in each configured disk's value to the volume's actual size. PVE
// writes a new size only into the active value. A pending value would restore the old size in the
// configuration at the next start, and PVE would never correct it, because the volume already has
// the new size. A disk that the plan leaves as it is stays untouched.
func (a *vmApply) syncDiskSizes(config *guestconfig.Config, values map[string]string) error {
	disks, sizes := config.Disks(), a.sizes()
	for slot := range a.Managed.Disks() {
		if sizes[slot] == nil && values[slot] == config.Wanted(slot) {
			continue
		}
		disk, err := codec.ParseDisk(values[slot])
		actual := disks[slot]
		if err != nil || disk.Size == nil || disk.Volume != actual.Volume {
			continue
		}
		size := max(*disk.Size, a.Volumes.Grown[slot])
		if actual.Size != nil {
			size = max(size, *actual.Size)
		}
		if size == *disk.Size {
			continue
		}
		if values[slot], err = (settings.Prop{Name: "size"}).Put(values[slot], size.String()); err != nil {
			return err
		}
	}
	return nil
}

// newDevice returns the initial value for a slot that the guest lacks.
func (a *vmApply) newDevice(config *guestconfig.Config, g *settings.Group, slot string, planned map[string]attr.Value) (string, error) {
	switch g.Name {
	case vmsettings.DisksGroup.Name:
		return a.newDisk(config, slot, planned)
	case vmsettings.NetworkGroup.Name:
		return a.newNIC(slot, planned)
	case vmsettings.SerialGroup.Name:
		return newSerial(planned), nil
	case vmsettings.EFIGroup.Name, vmsettings.TPMGroup.Name:
		return a.newVolume(config, slot, planned)
	}
	return "", nil
}

func newSerial(planned map[string]attr.Value) string {
	if device := settings.TextOf(planned["device"]); device != "" {
		return device
	}
	return vmsettings.SerialSocket
}

// newDisk returns the value that adds a disk. For a new volume, PVE takes "storage:size" with the
// size in GiB.
func (a *vmApply) newDisk(config *guestconfig.Config, slot string, planned map[string]attr.Value) (string, error) {
	if volume := settings.TextOf(planned["attach"]); volume != "" {
		return a.Volumes.CurrentID(volume), checkUnused(config, slot, a.Volumes.CurrentID(volume))
	}
	if existing := cmp.Or(vmmodel.HeldVolumes(a.Managed)[slot], vmmodel.LUNIn(a.Managed, slot), settings.TextOf(planned["host_device"])); existing != "" {
		return existing, nil
	}
	image, size := settings.TextOf(planned["import_from"]), "0" // PVE requires size 0 with an image.
	if wanted, _ := planned["size_gib"].(types.Float64); image == "" && settings.IsKnown(wanted) {
		size = strconv.FormatFloat(wanted.ValueFloat64(), 'f', -1, 64)
	} else if image == "" {
		return "", fmt.Errorf("there is no disk %s, and a new one needs size_gib", slot)
	}
	storage := settings.TextOf(planned["storage"])
	if storage == "" {
		storage = storageOfNew(a.Job, config)
	}
	if storage == "" {
		return "", fmt.Errorf("the new disk %s needs a storage", slot)
	}
	return newDrive(storage, size, image, cmp.Or(settings.TextOf(planned["format"]), formatOfNew(a.Job, slot, storage)))
}

// newDrive returns the property string that creates a disk. image and format may be empty.
func newDrive(storage, size, image, format string) (string, error) {
	disk, err := codec.NewVolume(storage, size)
	for _, property := range [][2]string{{"import-from", image}, {"format", format}} {
		if property[1] != "" && err == nil {
			disk, err = settings.Prop{Name: property[0]}.Put(disk, property[1])
		}
	}
	return disk, err
}

func (a *vmApply) newNIC(slot string, planned map[string]attr.Value) (string, error) {
	device, err := codec.SetNIC("", cmp.Or(settings.TextOf(planned["model"]), vmsettings.DefaultModel), a.seed.macs[slot])
	switch {
	case err != nil, settings.TextOf(planned["bridge"]) != "":
		return device, err
	case a.Defaults.Bridge == "":
		return "", fmt.Errorf("the new device %s needs a bridge: set its bridge attribute, or the provider's defaults.bridge", slot)
	}
	return settings.Prop{Name: "bridge"}.Put(device, a.Defaults.Bridge)
}

// storageOfNew returns the storage for the guest's new volumes: the VM's storage, or else the one that
// its boot disk is on or will be created on.
func storageOfNew(job *guestapply.Job, config *guestconfig.Config) string {
	return storageRule(job).OfNew(config, "")
}

// moveToTarget moves the VM to its pool and node, and returns its configuration. It precedes every step
// that creates a volume, as a migration does too.
func (a *vmApply) moveToTarget(ctx context.Context) (*guestconfig.Config, error) {
	var swap vmreinstall.Swap
	if !a.Unprovisioned && a.Moves() {
		config, err := a.reinstall.dropOutdatedNames(ctx)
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
		swap.AddFingerprints(a.reinstall.readFingerprints(ctx, swap, moved))
		if err := a.reinstall.rewriteSwap(ctx, func(record *vmreinstall.Swap) { *record = swap }); err != nil {
			return nil, fmt.Errorf("update the record of the unfinished reinstall: %w", err)
		}
	}
	return a.reinstall.dropOutdatedNames(ctx)
}

// relocateWithSeed moves the VM, once its seed is on the target. If that fails, it reinserts a seed that was ejected for the migration.
func (a *vmApply) relocateWithSeed(ctx context.Context) (*guestconfig.Config, error) {
	if !a.Moves() {
		return a.Relocate(ctx, a.migrationStorage())
	}
	if err := a.seed.sendAhead(ctx, a.Plan.Node()); err != nil {
		return nil, err
	}
	if err := a.releaseForMigration(ctx); err != nil {
		return nil, err
	}
	ejected, err := a.seed.eject(ctx)
	fromNode := a.Guest.Node
	var config *guestconfig.Config
	if err == nil {
		config, err = a.Relocate(ctx, a.migrationStorage())
	}
	if err != nil && len(ejected) > 0 {
		a.seed.reinsert(ctx, fromNode, ejected)
	}
	if err != nil {
		a.seed.deleteAhead(ctx)
	}
	return config, err
}
