package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkBootDevices reports the slots in boot_order that the VM lacks. PVE rejects them whenever the order is written to
// an existing VM, which a clone is by then. Only the creation of a VM without a template accepts them.
func checkBootDevices(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	order := c.Plan.List("boot_order")
	isKnown := settings.IsFullyKnown(c.Plan.Values["boot_order"]) //nolint:contextcheck // It sends no request.
	hasNewOrder := len(order) > 0 && isKnown && c.Differs("boot_order")
	if !hasNewOrder || f.HasError() {
		return
	}
	before, after := c.Before(), c.After()
	missing := slices.DeleteFunc(slices.Clone(order), func(slot string) bool {
		mayStillExist := !c.Creates() && before.Current.Get(slot).Exists() != predict.No
		return mayStillExist || after.Wanted.Get(slot).Exists() != predict.No
	})
	if len(missing) == 0 {
		return
	}

	disks := slices.DeleteFunc(after.Wanted.Keys(guestconfig.DiskSlots), func(slot string) bool { return after.Wanted.Get(slot).IsCDROM() })
	detail := fmt.Sprintf("boot_order names %s, which the %s %q does not have. Correct boot_order, or add the device.", strings.Join(missing, " and "), c.Kind, c.Plan.Name())
	if len(disks) > 0 {
		detail += " Its disks are in " + strings.Join(disks, ", ") + "."
	}
	former, isKnown := before.Wanted.Get(guests.BootKey).Property("order")
	dropsDevice := slices.ContainsFunc(missing, func(slot string) bool { return before.Wanted.Get(slot).Exists() == predict.Yes })
	changesOrder := isKnown && former != strings.Join(order, ";")
	isWritten := changesOrder || dropsDevice
	// With -replace, the CLI plans an update first, and the order may be meant for a template in ignore_changes.
	updatesClone := !c.Creates() && inherits(c.Plan)
	namesNoDisk := !slices.ContainsFunc(order, func(slot string) bool { return slices.Contains(disks, slot) })
	keepsClonedSystem := updatesClone && c.Reinstall.Happens == predict.No
	mayFitOtherTemplate := keepsClonedSystem && namesNoDisk && !dropsDevice
	switch {
	case isWritten && mayFitOtherTemplate:
		f.AddAttributeWarning(settings.At("boot_order"), "The apply fails unless the VM is replaced: it lacks a boot device", detail)
	case isWritten && !isBuilt(c):
		if updatesClone {
			detail += explain.TaintRemedy(c.Kind.String())
		}
		f.Forecast(forecast.Settings.Finds(settings.At("boot_order"), "The VM has no boot device "+missing[0], detail))
	case len(missing) == len(order) && len(disks) > 0:
		f.WillNotRun(forecast.Settings.Finds(settings.At("boot_order"), "A VM has none of the devices in its boot order", detail))
	}
}

// warnOfMissingEFIDisk warns if a copied or existing VM is given UEFI without an EFI disk. Only a new VM without a
// template gets one by itself.
func warnOfMissingEFIDisk(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	const bios = vmmodel.FirmwareKey
	if c.Config.Text(bios) != vmmodel.UEFI || isBuilt(c) {
		return
	}
	after, slot := c.After().Wanted, vmsettings.EFIGroup.Device
	getsUEFI := c.Creates() || (c.Differs(bios) && c.Before().Wanted.Get(bios).Text != vmmodel.UEFI)
	needsDisk := vmmodel.FirmwareVolumes(false, func(key string) string { return after.Get(key).Text })[slot] != ""
	if getsUEFI && needsDisk && after.Get(slot).Exists() == predict.No {
		f.AddAttributeWarning(settings.At(bios), "A VM with UEFI has no EFI disk",
			fmt.Sprintf("The VM %q loses its boot entries and other UEFI settings whenever it stops. Add efi_disk = {}.", c.Plan.Name()))
	}
}
