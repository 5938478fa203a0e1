package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// A reinstall and its rollback exchange only disks, so a system may get hardware that it does not boot with.

// isReinstalledFromTemplate tells whether the system that the VM has after the update comes from a reinstall with the
// planned template. The revert of an unfinished reinstall brings back the system from before it.
func (d *vmDraft) isReinstalledFromTemplate() predict.Fact {
	effects := d.State.Values[vmmodel.ReinstallationName]
	wasRestored := slices.ContainsFunc(slices.Collect(maps.Values(settings.Entries(effects))), func(effect attr.Value) bool {
		return settings.TextOf(effect) == vmmodel.DiskRestored
	})
	wasReinstalled := !settings.IsNull(effects) && !wasRestored
	mayBeReinstalled := wasReinstalled || inPlace(d.Change)
	if d.Decided.Rebuild.Restores() || !mayBeReinstalled || !vmmodel.IsClone(d.Plan) || vmmodel.HasUnknownSource(d.Plan) {
		return predict.No
	}
	r := d.reinstalls // The reinstall itself is planned later, because it depends on the disks that stay.
	r.Decide(d.Config, d.Plan, d.State)
	usesImage := !vmmodel.IsClone(d.Config) && len(vmmodel.ConfiguredImages(d.Config)) > 0
	if usesImage || (r.Wanted && r.Reverts(d.Plan)) {
		return predict.No
	}
	return predict.Known(wasReinstalled || r.Wanted).Unless(r.Possible)
}

// textIn returns a setting of a VM's configuration, or its default.
func textIn(values map[string]string, name string) string {
	return settings.TextOf(vmmodel.Kind.Table.PredictedAt(predict.ValuesOf(values), name))
}

// plannedText returns a setting of the reinstalled VM after the update, or "" if it is unknown. Without a refresh, the
// prediction lacks the settings that have no line.
func (v *vmFacts) plannedText(c *guestplan.Change, name string) string {
	if !c.Differs(name) {
		return textIn(v.reinstalled.WantedValues(), name)
	}
	return settings.TextOf(c.Predicted(name))
}

// warnOfChangedFirmware warns if a VM keeps its disks and gets another firmware. guestcheck.Reverts warns of a removed line.
func warnOfChangedFirmware(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	const bios = vmmodel.FirmwareKey
	keepsSystem := c.UpdatesInPlace() && c.State.Provisioned() && !c.Decided.Rebuild.Runs()
	planned := c.Config.Text(bios)
	if !keepsSystem || planned == "" || !c.Differs(bios) {
		return
	}
	before := c.Before().Current
	present := settings.TextOf(c.Kind.Table.PredictedAt(before, bios))
	hasDisk := slices.ContainsFunc(before.Keys(guestconfig.DiskSlots), func(slot string) bool { return !before.Get(slot).IsCDROM() })
	if present == "" || present == planned || !hasDisk {
		return
	}
	f.AddAttributeWarning(settings.At(bios), "A VM may not boot with another firmware",
		fmt.Sprintf("Keep bios = %q, unless the system of %s also boots with %s. A system usually has a boot loader only for the firmware that it was installed with.",
			present, c.Kind.Describe(c.State), planned))
}

// warnOfOtherFirmware warns if a reinstall puts a template's system under another firmware than the template has.
func (v *vmFacts) warnOfOtherFirmware(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	const bios = vmmodel.FirmwareKey
	template := v.reinstallFrom
	if template == nil || codec.VolumeOwner(c.NewDisks[v.systemDisk(c)]) != template.VMID || c.Data.Run().Guest(template.VMID).Template.AwaitsChange {
		return
	}
	wanted, planned := textIn(template.Current, bios), v.plannedText(c, bios)
	if planned == "" || planned == wanted {
		return
	}
	if c.Config.Text(bios) == textIn(v.reinstalled.Current, bios) { // Many images boot with both, and the line may exist for that.
		if former, err := vmmodel.ReadTemplate(ctx, c.Client, c.State.Integer("template")); err == nil && textIn(former.Current, bios) == wanted {
			return
		}
	}
	remedy := fmt.Sprintf("bios = %q", wanted)
	if efi := vmsettings.EFIGroup.Device; template.Get(efi) != "" && !hasDeviceAfter(c, efi) {
		remedy += " and efi_disk = {}"
	}
	f.AddAttributeWarning(settings.At(bios), "A reinstalled VM may not boot: its template has another firmware",
		fmt.Sprintf("Set %s, unless the system of template %d also boots with %s. A reinstall gives %s only the template's disks.",
			remedy, template.VMID, planned, c.Kind.Describe(c.State)))
}

// warnOfRollbackHardware warns that a rollback starts the old disks with the new firmware or controller.
func (v *vmFacts) warnOfRollbackHardware(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	staysStopped := c.State.Status() == guests.PowerStopped && !v.reinstalls.StartsAgain()
	staysOnNewDisks := !guests.RollsBack(c.Plan) || staysStopped
	if v.reinstalled == nil || c.Decided.Rebuild.Returns() || c.Decided.Rebuild.Restores() || staysOnNewDisks {
		return
	}
	var former []string
	for _, name := range []string{vmmodel.FirmwareKey, "scsi_controller"} {
		present := textIn(v.reinstalled.Current, name)
		if v.plannedText(c, name) != present {
			former = append(former, fmt.Sprintf("%s = %q", name, present))
		}
	}
	if len(former) > 0 {
		f.AddAttributeWarning(settings.At(vmsettings.ReinstallGroup.Name).AtName("rollback"), "A rollback cannot restore the VM's boot hardware",
			fmt.Sprintf("If %s is rolled back, revert the configuration, apply it, and reboot the VM. A rollback restores only the disks, and the old system may not boot without %s.",
				c.Kind.Describe(c.State), strings.Join(former, " and ")))
	}
}
