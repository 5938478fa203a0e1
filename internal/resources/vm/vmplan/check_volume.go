package vmplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkVolumes rejects volume settings that Proxmox VE would reject, or would silently apply
// differently.
func checkVolumes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	moves := map[string]path.Path{}
	eachVolume(c, func(slot string, at path.Path, volume map[string]attr.Value) {
		actual, exists := diskInState(c, slot)
		if c.ReplacesDisk(slot) {
			return
		}
		if !exists {
			sourceMayHaveSlot := c.Inherited == nil || c.Inherited.Get(slot) != ""
			mayBeInherited := c.Creates() && inherits(c.Plan) && sourceMayHaveSlot
			hasSource := !settings.IsNull(volume["import_from"]) || !settings.IsNull(volume["attach"])
			isEmpty := guestconfig.DiskSlots.Has(slot) && !mayBeInherited && !hasSource
			checkFormat(ctx, c, f, at, volume, storageOfNew(c, slot), isEmpty)
			return
		}
		if size := volume["size_gib"]; settings.IsKnown(size) && actual.Size != nil && settings.BytesOf(size) > *actual.Size {
			guestcheck.RejectForeign(c, f, at.AtName("size_gib"), slot, "grow")
		}
		cause, action := at.AtName("storage"), "move"
		switch storage, format := settings.TextOf(volume["storage"]), settings.TextOf(volume["format"]); {
		case actual.Storage() == "":
			return
		case storage != "" && storage != actual.Storage():
		case format != "" && format != actual.VolumeFormat():
			cause, action = at.AtName("format"), "convert"
		default:
			return
		}
		if !guestcheck.RejectForeign(c, f, cause, slot, action) {
			moves[slot] = cause
			checkFormat(ctx, c, f, at, volume, actual.Storage(), false)
			checkLiveMove(ctx, c, f, cause, slot, actual, settings.TextOf(volume["storage"]))
		}
	})
	guestcheck.RejectSnapshotted(ctx, c, f, moves)
	guestcheck.RejectUsedElsewhere(ctx, c, f, slices.AppendSeq(slices.Collect(maps.Keys(moves)), maps.Keys(c.NewDisks)))
}

// devicesAsConfig returns the VM's cached configuration, or else as much of it as the state
// contains.
func devicesAsConfig(c *guestplan.Change) *guestconfig.Config {
	if c.Client != nil {
		if config, seen := c.Client.View.CachedConfig(guestconfig.KindVM, c.State.Node(), c.State.VMID()); seen {
			return c.AsMoved(config)
		}
	}
	config := &guestconfig.Config{Kind: guestconfig.KindVM, VMID: c.State.VMID(), Current: map[string]string{}}
	for slot := range c.State.Devices() {
		config.Current[slot] = c.Device(slot)
	}
	return config
}

// checkFormat rejects a format that the volume's storage does not support: on every apply, Proxmox
// VE would copy the disk into the storage's default format. otherwise is the storage to use if the
// volume specifies none. Btrfs does create an empty disk in a format that it does not list.
func checkFormat(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, volume map[string]attr.Value, otherwise string, isEmpty bool) {
	format := settings.TextOf(volume["format"])
	if format == "" || settings.IsUnknown(volume["storage"]) {
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		guestcheck.ExplainNode(ctx, c, f, forecast.Storage, err)
		return
	}
	storage := storages.Usable(cmp.Or(settings.TextOf(volume["storage"]), otherwise))
	if storage.Type == "" || !storage.Allows(vmmodel.Kind.Content) || slices.Contains(storage.Formats.Supported(), format) {
		return
	}
	summary := fmt.Sprintf("Storage %s does not support the format %s", storage.Storage, format)
	detail := fmt.Sprintf("It is of type %s and supports %s. Remove the format attribute, or choose another storage.", storage.Type, strings.Join(storage.Formats.Supported(), ", "))
	if isEmpty && storage.Type == "btrfs" {
		f.AddAttributeWarning(at.AtName("format"), "A disk cannot keep its format when it is copied or restored", summary+". "+detail)
	} else {
		f.Forecast(forecast.Storage.Finds(at.AtName("format"), summary, detail))
	}
}

// keepsRunning reports whether the VM is running while the apply changes it.
func keepsRunning(c *guestplan.Change) bool {
	swapsDisksFirst := c.Swap.Least > 0 && !c.Moves()
	return c.KeepsRunning() && !swapsDisksFirst && !c.Decided.StopsToMove
}

// movesStoppedOnly tells whether the update moves what a running VM cannot give up: the cloud-init drive, the TPM state,
// or a disk to another slot.
func movesStoppedOnly(c *guestplan.Change) predict.Fact {
	tpm := c.Config.Values[vmsettings.TPMGroup.Name]
	_, hasTPM := diskInState(c, vmsettings.TPMGroup.Device)
	storage := settings.Field(tpm, "storage")
	if describeStoppedOnly(c) != "" {
		return predict.Yes
	}
	hasUnknownDrive := hasUnknownDriveLocation(c.Config) || c.HasUnknown(vmsettings.CloudInitGroup.Name)
	mayMoveDrive := hasUnknownDrive && vmmodel.DriveInState(c.State).Slot != ""
	mayMoveTPM := hasTPM && (settings.IsUnknown(tpm) || settings.IsUnknown(storage))
	return predict.No.Unless(mayMoveDrive || mayMoveTPM)
}

// describeStoppedOnly names those of them that the update is known to move, or returns "".
func describeStoppedOnly(c *guestplan.Change) string {
	var moved []string
	for _, slot := range c.Decided.SlotMoves.Sources() {
		moved = append(moved, "disk "+slot)
	}
	if recreatesCloudInitDrive(c) {
		moved = append(moved, "cloud-init drive")
	}
	state, hasTPM := diskInState(c, vmsettings.TPMGroup.Device)
	storage := settings.Field(c.Config.Values[vmsettings.TPMGroup.Name], "storage")
	if hasTPM && settings.IsKnown(storage) && settings.TextOf(storage) != c.Decided.StorageMap.Of(state.Storage()) {
		moved = append(moved, "TPM state")
	}
	return strings.Join(moved, " and ")
}

// noteStoppedOnly supplies the cause of a restart for a move.
func noteStoppedOnly(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	f.StoppedOnly = describeStoppedOnly(c)
}

// checkLiveMove rejects a move that Proxmox VE does only while the VM is stopped.
func checkLiveMove(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, slot string, disk codec.Disk, target string) {
	var reason string
	switch {
	case !keepsRunning(c), c.MigratesTo(disk.Storage(), target):
		return
	case slot == vmsettings.TPMGroup.Device:
		reason = `Proxmox VE does not move the TPM state of a running VM. With reboot = "auto", the apply stops the VM for a move to another storage.`
	case guestconfig.DiskSlots.Has(slot) && losesIOUring(ctx, c, f, disk, target):
		reason = fmt.Sprintf("The disk uses io_uring, which Proxmox VE does not allow on storage %s.", target)
	default:
		return
	}
	f.Forecast(forecast.Storage.Finds(at, fmt.Sprintf("Cannot move %s while VM %d is running", slot, c.State.VMID()),
		reason+` Set power = "stopped" for this apply, and start the VM again afterwards.`))
}

// machineBefore10 matches a machine type that is pinned to a version that cannot change the aio
// mode of a running VM's disk.
var machineBefore10 = lazyregexp.New(`pc-(?:i440fx|q35)-\d\.`)

// losesIOUring reports whether a running disk uses io_uring and moves to a storage without it.
func losesIOUring(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, disk codec.Disk, target string) bool {
	storages, err := c.Client.View.Storages(ctx, c.Node)
	lacks := func(name string) bool {
		return storages.Usable(name).Features().NoIOUring
	}
	if f.CouldNotCheck("whether the disk can move while the VM runs", err) || target == disk.Storage() || !lacks(target) {
		return false
	}
	if aio, set := disk.Get("aio"); set {
		return aio == "io_uring"
	}
	version, err := c.Client.Cluster.Version(ctx)
	if f.CouldNotCheck("whether the disk can move while the VM runs", err) || lacks(disk.Storage()) {
		return false
	}
	return version.Major < 9 || machineBefore10.MatchString(c.Before().Current.Get("machine").Text)
}

// checkBackupDrives rejects a backup whose drives Proxmox VE restores incorrectly: it rewrites a
// drive's line only if the line contains no space, and otherwise leaves the original's volume in
// it.
func checkBackupDrives(f *guestplan.Findings, backup *guestconfig.Config) {
	volumes := backup.Volumes()
	for _, slot := range slices.Sorted(maps.Keys(volumes)) {
		if guestconfig.VolumeSlots.Has(slot) && strings.Contains(backup.Get(slot), " ") {
			f.AddAttributeError(settings.At("restore_from"), fmt.Sprintf("Cannot restore %s: its options contain a space", slot),
				fmt.Sprintf("The backup has %s: %s. Proxmox VE would attach the original VM's volume to the restored VM, and leave the restored data as an unused disk. "+
					"Restore the backup in Proxmox VE, swap the two disks before the VM's first start, and import the VM with the id prefix \"adopt:\".", slot, backup.Get(slot)))
		}
	}
}

// checkBackupEFIDisk rejects a backup that names an EFI disk without containing it, which is so unless
// the VM's BIOS was OVMF. Dropping the disk is no remedy: under the original's VMID, a restored disk
// may have its name.
func checkBackupEFIDisk(f *guestplan.Findings, backup *guestconfig.Config) {
	if volid := codec.VolumeIn(backup.Get("efidisk0")); volid != "" && backup.Get("bios") != "ovmf" {
		f.AddAttributeError(settings.At("restore_from"), "Cannot restore efidisk0: the backup does not contain it",
			fmt.Sprintf("Proxmox VE backs up an EFI disk only if the BIOS is OVMF, and would attach the original VM's volume %s to the restored VM. "+
				"Remove the EFI disk from the original, or set its BIOS to OVMF, and back it up again. Or restore the backup in Proxmox VE, "+
				"delete the line efidisk0 from /etc/pve/qemu-server/<vmid>.conf, and import the VM with the id prefix \"adopt:\".", volid))
	}
}

// checkMovesOfPending rejects the move of a volume that is only pending on a running VM. PVE would move
// the volume that the VM still uses in that slot instead.
func checkMovesOfPending(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	eachVolume(c, func(slot string, at path.Path, volume map[string]attr.Value) {
		storage, pending := settings.TextOf(volume["storage"]), c.Before().Wanted.Get(slot)
		moves := storage != "" && storage != pending.Storage()
		if !moves || !keepsRunning(c) || !c.Before().IsIncoming(slot) {
			return
		}
		// A volume that does not exist has an error of its own, because a reboot would be the wrong advice.
		if listed, _ := c.Client.View.Disk(ctx, c.State.Node(), pending.Volume()); !listed.Missing {
			f.AddAttributeError(at.AtName("storage"), "Cannot move "+slot+": its volume is pending until the VM is rebooted",
				"Reboot the VM first, or set power = \"stopped\" for this apply.")
		}
	})
}
