package vmplan

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// warnOfEditsWithoutEffect names the edits that an update records, although they do not change what the VM has.
func warnOfEditsWithoutEffect(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Creates() {
		return
	}
	guestcheck.WarnOfUnusedSource(c, f, "template", "linked_clone")
	migratesToStorage := c.Unfinished() && c.Moves()
	if settings.IsKnown(c.Plan.Values["storage"]) && c.Differs("storage") && !migratesToStorage {
		warnOfUnmovedVolumes(c, f)
	}
	if !c.State.Provisioned() || c.Imported || c.Decided.Rebuild.Runs() {
		return
	}
	for slot, disk := range c.Elements("disks") {
		isAdded := settings.IsKnown(disk["import_from"]) && settings.IsNull(vmmodel.ImageOf(c.State, slot))
		wasAttached := !settings.IsNull(settings.Field(c.State.Disks()[slot], "attach")) // A disk that has moved gets its entry back.
		if isAdded && c.State.Disks()[slot] != nil && !wasAttached {
			f.AddAttributeWarning(settings.At("disks").AtMapKey(slot).AtName("import_from"), "Adding import_from does not change an existing disk",
				fmt.Sprintf("%s of %s keeps its contents. To get a disk with the image, use a free slot, or recreate the VM with -replace.", slot, vmmodel.Kind.Describe(c.State)))
		}
	}
}

// warnOfUnmovedVolumes names the disks and the cloud-init drive that do not follow a change of storage.
func warnOfUnmovedVolumes(c *guestplan.Change, f *guestplan.Findings) {
	volumes := volumesElsewhere(c, vmmodel.Kind.AllSettings(guests.EffectiveValues(devicesAsConfig(c))))
	remedy := "Only new disks are created on the new storage."
	if len(volumes) > 0 {
		remedy += " To move a disk, set its own storage attribute."
	}
	drive, cloudInit := vmmodel.DriveInState(c.State), c.Config.Values[vmsettings.CloudInitGroup.Name]
	hasOwnStorage := settings.IsUnknown(cloudInit) || !settings.IsNull(settings.Fields(cloudInit)[vmsettings.DriveStorageName])
	stays := drive.Slot != "" && settings.IsNull(c.Config.Values["seed"]) // A VM with a seed cannot configure the drive.
	if stays && !hasOwnStorage && c.Decided.StorageMap.Of(drive.Storage) != c.Plan.Text("storage") {
		volumes = append(volumes, fmt.Sprintf("its cloud-init drive %s on %s", drive.Slot, drive.Storage))
		remedy += ` To move the cloud-init drive, set cloud_init.drive_storage, with reboot = "auto" if the VM runs.`
	}
	warnOfVolumesElsewhere(c, &f.Diagnostics, volumes, remedy)
}

// warnOfUnsentSeed warns of write-only files that have changed, if the VM keeps its seed's image.
func (v *vmFacts) warnOfUnsentSeed(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if v.seedDraft != nil && settings.IsKnown(c.Plan.Seed()["volume_id"]) {
		v.seedDraft.WarnOfUnsentFiles(ctx, "the seed of "+vmmodel.Kind.Describe(c.State), &f.Diagnostics)
	}
}

// privateNamedMachine marks an imported VM that was applied with a machine version in its configuration. A
// plan writes it for later plans.
const privateNamedMachine tfbase.PrivateKey[bool] = "named_machine"

// trackNamedMachine loads [privateNamedMachine], and sets it for the apply to save.
func (d *vmDraft) trackNamedMachine(ctx context.Context) {
	if !vmmodel.HasUnknownSource(d.State) {
		return
	}
	d.namedMachine = privateNamedMachine.Get(ctx, d.Private, d.Diags)
	if hasVersion := strings.Contains(settings.TextOf(machineTypeIn(d.Config)), "."); hasVersion {
		privateNamedMachine.Set(ctx, d.Private, true, d.Diags)
	}
}

func machineTypeIn(d settings.Document) attr.Value {
	return settings.Fields(d.Values["machine"])["type"]
}

// warnOfKeptMachineVersion warns that a machine type without a version does not unpin a VM. The plan shows
// no change then. PVE pins every Windows VM, so an imported one is exempt until its configuration names a version.
func (v *vmFacts) warnOfKeptMachineVersion(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	at, wanted, planned := settings.At("machine").AtName("type"), machineTypeIn(c.Config), machineTypeIn(c.Plan)
	if !settings.IsKnown(wanted) || wanted.Equal(planned) || !c.Applied.Has(at) {
		return
	}
	alternative := "To follow each upgrade of QEMU instead, set the machine's version to Latest in Proxmox VE."
	if startcheck.IsWindows(c.State.Text("os_type")) {
		if vmmodel.HasUnknownSource(c.State) && !v.namedMachine {
			return
		}
		alternative = "Proxmox VE always runs Windows with a fixed version."
	}
	f.AddAttributeWarning(at, "The VM keeps its pinned machine version",
		fmt.Sprintf("%s has the machine type %s, and %s matches any version. Configure that version or a newer one. %s", c.Kind.Describe(c.State), planned, wanted, alternative))
}

// checkInheritedVolumes warns of settings that count only when a volume is created, if a new VM copies that
// volume from its template or backup. PVE stores those of an EFI disk, but rejects another TPM version.
func checkInheritedVolumes(c *guestplan.Change, f *guestplan.Findings, source *guestconfig.Config) {
	c.EachChange(func(s *settings.Setting, at path.Path, _, inherited attr.Value) {
		if !s.Fixed || !settings.IsKnown(inherited) {
			return
		}
		detail := fmt.Sprintf("The VM gets a copy of the volume of %s, which was created with %s = %s. Remove the attribute, or use a source that has this value or no such volume.",
			origin(source), s.Name, inherited)
		if at.ParentPath().Equal(settings.At("tpm")) {
			f.AddAttributeError(at, "Cannot change the version of an inherited TPM", detail)
			return
		}
		f.AddAttributeWarning(at, fmt.Sprintf("%s does not change an inherited volume", at.String()), detail)
	})
}
