package vmplan

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// warnOfEditsWithoutEffect names the edits that an update records, although they do not change what the VM has.
func (d *vmDraft) warnOfEditsWithoutEffect() {
	if !d.State.Provisioned() || len(d.Replaces) > 0 {
		return
	}
	d.WarnOfUnusedSource("template", "linked_clone")
	if settings.IsKnown(d.Plan.Values["storage"]) && d.Differs("storage") {
		d.warnOfUnmovedVolumes()
	}
	if d.Imported || d.RunsReinstall {
		return
	}
	for slot, disk := range d.Elements("disks") {
		isAdded := settings.IsKnown(disk["import_from"]) && settings.IsNull(vmmodel.ImageOf(d.State, slot))
		if isAdded && d.State.Disks()[slot] != nil {
			d.Diags.AddAttributeWarning(settings.At("disks").AtMapKey(slot).AtName("import_from"), "Adding import_from does not change an existing disk",
				fmt.Sprintf("%s of %s keeps its contents. To get a disk with the image, use a free slot, or recreate the VM with -replace.", slot, vmmodel.Kind.Describe(d.State)))
		}
	}
}

// warnOfUnmovedVolumes names the disks and the cloud-init drive that do not follow a change of storage.
func (d *vmDraft) warnOfUnmovedVolumes() {
	volumes := d.volumesElsewhere(vmmodel.Kind.AllSettings(guests.EffectiveValues(d.devicesAsConfig())))
	remedy := "Only new disks are created on the new storage."
	if len(volumes) > 0 {
		remedy += " To move a disk, set its own storage attribute."
	}
	drive, cloudInit := vmmodel.DriveInState(d.State), d.Config.Values[vmsettings.CloudInitGroup.Name]
	hasOwnStorage := settings.IsUnknown(cloudInit) || !settings.IsNull(settings.Fields(cloudInit)[vmsettings.DriveStorageName])
	stays := drive.Slot != "" && settings.IsNull(d.Config.Values["seed"]) // A VM with a seed cannot configure the drive.
	if stays && !hasOwnStorage && drive.Storage != d.Plan.Text("storage") {
		volumes = append(volumes, fmt.Sprintf("its cloud-init drive %s on %s", drive.Slot, drive.Storage))
		remedy += ` To move the cloud-init drive, set cloud_init.drive_storage, with power = "stopped" for that apply.`
	}
	d.warnOfVolumesElsewhere(volumes, remedy)
}

// warnOfUnsentSeed warns of write-only files that have changed, if the VM keeps its seed's image.
func (d *vmDraft) warnOfUnsentSeed(ctx context.Context) {
	if d.seedDraft != nil && len(d.Replaces) == 0 && settings.IsKnown(d.Plan.Seed()["volume_id"]) {
		d.seedDraft.WarnOfUnsentFiles(ctx, "the seed of "+vmmodel.Kind.Describe(d.State), d.Diags)
	}
}

// privateNamedMachine marks an imported VM that was applied with a machine version in its configuration. A
// plan writes it for later plans.
const privateNamedMachine tfbase.PrivateKey[bool] = "named_machine"

// trackNamedMachine loads [privateNamedMachine], and sets it for the apply to save.
func (p vmPlanner) trackNamedMachine(ctx context.Context) {
	if !vmmodel.HasUnknownSource(p.State) {
		return
	}
	p.namedMachine = privateNamedMachine.Get(ctx, p.req.Private, p.Diags)
	if hasVersion := strings.Contains(settings.TextOf(machineTypeIn(p.Config)), "."); hasVersion {
		privateNamedMachine.Set(ctx, p.resp.Private, true, p.Diags)
	}
}

func machineTypeIn(d settings.Document) attr.Value {
	return settings.Fields(d.Values["machine"])["type"]
}

// warnOfKeptMachineVersion warns that a machine type without a version does not unpin a VM. The plan shows
// no change then. PVE pins every Windows VM, so an imported one is exempt until its configuration names a version.
func (d *vmDraft) warnOfKeptMachineVersion() {
	at, wanted, planned := settings.At("machine").AtName("type"), machineTypeIn(d.Config), machineTypeIn(d.Plan)
	if !settings.IsKnown(wanted) || wanted.Equal(planned) || len(d.Replaces) > 0 || !d.Applied.Has(at) {
		return
	}
	alternative := "To follow each upgrade of QEMU instead, set the machine's version to Latest in Proxmox VE."
	if startcheck.IsWindows(d.State.Text("os_type")) {
		if vmmodel.HasUnknownSource(d.State) && !d.namedMachine {
			return
		}
		alternative = "Proxmox VE always runs Windows with a fixed version."
	}
	d.Diags.AddAttributeWarning(at, "The VM keeps its pinned machine version",
		fmt.Sprintf("%s has the machine type %s, and %s matches any version. Configure that version or a newer one. %s", d.Kind.Describe(d.State), planned, wanted, alternative))
}

// warnOfInheritedVolumes warns of settings that count only when a volume is created, if a new VM copies that
// volume from its template or backup.
func (d *vmDraft) warnOfInheritedVolumes(source *guestconfig.Config) {
	d.EachChange(func(s *settings.Setting, at path.Path, _, inherited attr.Value) {
		if s.Fixed && settings.IsKnown(inherited) {
			d.Diags.AddAttributeWarning(at, fmt.Sprintf("%s does not change an inherited volume", at.String()),
				fmt.Sprintf("The VM gets a copy of the volume of %s, which was created with %s = %s. Remove the attribute, or use a source that has this value or no such volume.",
					origin(source), s.Name, inherited))
		}
	})
}
