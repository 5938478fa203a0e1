package vmmodel

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-framework/types/basetypes"

	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// ErrNoCustomizeSlot is the error for a template that has no free slot for its seed.
var ErrNoCustomizeSlot = errors.New("disks and cdrom take all IDE slots, or scsi27 to scsi30 on ARM, so there is none for the seed of customize: free one, or set cloud_init." + vmsettings.DriveSlotName)

// DriveSlotsOf returns the slots for a new cloud-init drive, the best first. On q35 the IDE slots are
// SATA ports, which the kernels of cloud images may not see, and with UEFI they may find the drive too
// late. A customized template is known to run Linux, which has the VirtIO driver.
func DriveSlotsOf(d settings.Document, isARM bool) []string {
	customizes := !settings.IsNull(d.Values[CustomizeName])
	isQ35 := strings.Contains(settings.TextOf(settings.Fields(d.Values["machine"])["type"]), "q35")
	hasVirtIO := strings.HasPrefix(cmp.Or(d.Text("scsi_controller"), vmsettings.ThreadedController), "virtio")
	mayMissIDEDrive := !isARM && (isQ35 || d.Text("bios") == "ovmf")
	if mayMissIDEDrive && customizes && hasVirtIO {
		return slices.Concat(scsiDriveSlots, ideDriveSlots)
	}
	return CloudInitSlots(isARM)
}

// CustomizeSlot returns the drive for the seed: the one that later becomes the cloud-init drive. It
// returns "" if none is free.
func CustomizeSlot(d settings.Document, isARM bool) string {
	if slot := DriveLocationIn(d).Slot; slot != "" {
		return slot
	}
	for _, slot := range DriveSlotsOf(d, isARM) {
		if d.Disks()[slot] == nil && d.CDROMs()[slot] == nil {
			return slot
		}
	}
	return ""
}

// CustomizeName is the attribute that boots a new template once.
const CustomizeName = "customize"

// CustomizeOf decodes the customize attribute. It returns false if that is null or unknown.
func CustomizeOf(ctx context.Context, d settings.Document, diags *diag.Diagnostics) (seedconfig.Customize, bool) {
	var c seedconfig.Customize
	object, ok := d.Values[CustomizeName].(types.Object)
	if !ok || !settings.IsKnown(object) {
		return c, false
	}
	diags.Append(object.As(ctx, &c, basetypes.ObjectAsOptions{})...)
	return c, true
}
