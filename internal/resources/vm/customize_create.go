package vm

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/seedconfig"
)

var errNoCustomizeSlot = errors.New("disks and cdrom take all IDE slots, so there is none for the seed of customize: free one, or set cloud_init." + vmsettings.DriveSlotName)

// scsiDriveSlots are far from the slots in which clones add their disks.
var scsiDriveSlots = []string{"scsi30", "scsi29", "scsi28", "scsi27"}

// driveSlotsOf returns the slots for a new cloud-init drive, the best first. On q35 the IDE slots are
// SATA ports, which the kernels of cloud images may not see, and with UEFI they may find the drive too
// late. A customized template is known to run Linux, which has the VirtIO driver.
func driveSlotsOf(d settings.Document) []string {
	customizes := !settings.IsNull(d.Values[customizeName])
	isQ35 := strings.Contains(settings.TextOf(settings.Fields(d.Values["machine"])["type"]), "q35")
	hasVirtIO := strings.HasPrefix(cmp.Or(d.Text("scsi_controller"), newController), "virtio")
	if customizes && hasVirtIO && (isQ35 || d.Text("bios") == "ovmf") {
		return slices.Concat(scsiDriveSlots, cloudInitSlots)
	}
	return cloudInitSlots
}

// customizeSlot returns the drive for the seed: the one that later becomes the cloud-init drive. It
// returns "" if none is free.
func customizeSlot(d settings.Document) string {
	if slot := driveLocationIn(d).slot; slot != "" {
		return slot
	}
	for _, slot := range driveSlotsOf(d) {
		if d.Disks()[slot] == nil && d.CDROMs()[slot] == nil {
			return slot
		}
	}
	return ""
}

// buildDigest identifies the planned template, apart from its timeouts.
func buildDigest(plan settings.Document, recipe string) string {
	digest := sha256.New()
	_, _ = fmt.Fprintln(digest, recipe)
	for _, name := range slices.Sorted(maps.Keys(plan.Values)) {
		if value := plan.Values[name]; name != "timeouts" && name != customizeName && settings.IsKnown(value) {
			_, _ = fmt.Fprintln(digest, name, value)
		}
	}
	return fmt.Sprintf("%.6x", digest.Sum(nil))
}

// createToCustomize creates the VM that becomes a customized template, or continues with the one of
// an earlier run that was killed.
func (a *vmApply) createToCustomize(ctx context.Context, spec lifecycle.VMSpec, wanted seedconfig.Customize) error {
	recipe := wanted.Recipe(ctx)
	record := records.Customization{
		Stage: records.Customizing, Slot: customizeSlot(a.Managed), Storage: wanted.Storage.ValueString(), Recipe: recipe, Build: buildDigest(a.Plan, recipe),
	}
	if record.Slot == "" {
		return errNoCustomizeSlot
	}
	spec.Source = record.Encode()
	// The guest would prefer PVE's cloud-init drive to the seed. An empty drive keeps its place in
	// the boot order.
	if slot := driveLocationOf(&guestconfig.Config{Current: spec.Settings}).slot; slot != "" {
		spec.Settings[slot] = vmsettings.EmptyDrive
	}
	delete(spec.Settings, "protection")               // It would keep the drive from being removed, and a failed VM from being destroyed.
	delete(spec.Settings, vmsettings.TPMGroup.Device) // A TPM creates its keys at the first start, and clones would share them.

	// Each round takes one VM of an earlier run out of the way.
	for {
		created, err := lifecycle.CreateVM(ctx, a.Client, spec)
		left, found, same := lifecycle.SameBuild(err, record)
		if !same {
			return a.RecordCreated(created, err)
		}
		if created, err = lifecycle.TakeOver(ctx, a.Client, left); err != nil {
			return fmt.Errorf("resume the build of an earlier run in %s: %w", left, err)
		}
		switch {
		case created.Guest.VMID == 0:
		case found.Stage != records.CustomizeFailed:
			return a.RecordCreated(created, nil)
		default:
			if err := destroyFailedBuild(ctx, a.Client, created, found, a.Progress(ctx)); err != nil {
				return err
			}
		}
	}
}
