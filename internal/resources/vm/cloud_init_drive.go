package vm

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// cloudInitSlots are the slots for a cloud-init drive, in PVE's order of preference.
var cloudInitSlots = []string{"ide2", "ide0", "ide1", "ide3"}

// driveLocation is the actual or configured location of a cloud-init drive. An empty field accepts any
// value. Both are empty for a VM without the drive.
type driveLocation struct{ slot, storage string }

func driveLocationIn(d settings.Document) driveLocation {
	cloudInit := settings.Fields(d.Values[vmsettings.CloudInitGroup.Name])
	return driveLocation{settings.TextOf(cloudInit[vmsettings.DriveSlotName]), settings.TextOf(cloudInit[vmsettings.DriveStorageName])}
}

// driveLocationOf finds a VM's cloud-init drive, including a pending one, which also keeps Proxmox VE
// from adding a second.
func driveLocationOf(config *guestconfig.Config) driveLocation {
	for _, values := range []map[string]string{config.Current, config.Pending} {
		for slot, value := range values {
			if drive, err := codec.ParseDisk(value); guestconfig.DiskSlots.Has(slot) && err == nil && drive.IsCloudInit() {
				return driveLocation{slot, drive.Storage()}
			}
		}
	}
	return driveLocation{}
}

// differsFrom reports whether a drive is not where p requires it.
func (p driveLocation) differsFrom(prior driveLocation) bool {
	otherSlot := p.slot != "" && p.slot != prior.slot
	otherStorage := p.storage != "" && p.storage != prior.storage
	return otherSlot || otherStorage
}

// driveInState returns the location of a VM's cloud-init drive according to its state.
func driveInState(state settings.Document) driveLocation {
	devices := state.Devices()
	slot := guests.CloudInitDrive(devices)
	return driveLocation{slot, codec.Disk{Volume: codec.VolumeIn(settings.TextOf(devices[slot]))}.Storage()}
}

// movesCloudInitDrive reports whether the drive of an existing VM is recreated elsewhere.
func movesCloudInitDrive(config, state settings.Document) bool {
	prior := driveInState(state)
	return prior.slot != "" && driveLocationIn(config).differsFrom(prior)
}

// hasUnknownDriveLocation reports whether the drive's slot or storage is known only at apply.
func hasUnknownDriveLocation(config settings.Document) bool {
	cloudInit := settings.Fields(config.Values[vmsettings.CloudInitGroup.Name])
	return settings.IsUnknown(cloudInit[vmsettings.DriveSlotName]) || settings.IsUnknown(cloudInit[vmsettings.DriveStorageName])
}

// checkCloudInitDrive rejects an occupied slot, and a move while the VM is running: PVE allows only
// one cloud-init drive, and cannot hot-unplug it.
func (d *vmDraft) checkCloudInitDrive() {
	slot, here := driveLocationIn(d.Config).slot, settings.At(vmsettings.CloudInitGroup.Name)
	if slot != "" && !d.isUnclaimed(slot) {
		d.Diags.AddAttributeError(here.AtName(vmsettings.DriveSlotName), slot+" is configured twice", "The cloud-init drive's slot is also in the disks or cdrom attribute. Choose a free slot for the cloud-init drive.")
		return
	}
	if len(d.Replaces) > 0 {
		return
	}
	d.checkDriveSlot(d.Device(slot))
	if movesCloudInitDrive(d.Config, d.State) && d.keepsRunning() {
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot move the cloud-init drive while VM %d is running", d.State.VMID()), d.howToMoveDrive())
	}
}

// warnOfUnmovedDrive warns that the plan of an imported VM is empty, although its drive is configured elsewhere.
func (d *vmDraft) warnOfUnmovedDrive() {
	if movesCloudInitDrive(d.Config, d.State) {
		d.Diags.AddAttributeWarning(settings.At(vmsettings.CloudInitGroup.Name), "The cloud-init drive of a running VM is not moved", d.howToMoveDrive())
	}
}

func (d *vmDraft) howToMoveDrive() string {
	drive := driveInState(d.State)
	return fmt.Sprintf("The drive is now %s on storage %s. Set power = \"stopped\" for this apply, or configure that slot and storage.", drive.slot, drive.storage)
}

// checkDriveSlot rejects any device other than the cloud-init drive that the VM or its template has
// in the configured slot.
func (d *vmDraft) checkDriveSlot(device string) {
	if drive, err := codec.ParseDisk(device); device != "" && err == nil && !drive.IsCloudInit() {
		d.Diags.AddAttributeError(settings.At(vmsettings.CloudInitGroup.Name).AtName(vmsettings.DriveSlotName), driveLocationIn(d.Config).slot+" is in use",
			"It contains "+device+". Choose a free slot for the cloud-init drive.")
	}
}

// readCloudInitDrive refreshes the drive's slot and storage, if they are configured.
func readCloudInitDrive(state settings.Document, config *guestconfig.Config) {
	configured, actual := driveLocationIn(state), driveLocationOf(config)
	if !configured.differsFrom(actual) {
		return
	}
	cloudInit := settings.Fields(state.Values[vmsettings.CloudInitGroup.Name])
	for name, value := range map[string]string{vmsettings.DriveSlotName: actual.slot, vmsettings.DriveStorageName: actual.storage} {
		if !settings.IsNull(cloudInit[name]) {
			cloudInit[name] = types.StringValue(value)
		}
	}
	state.Values[vmsettings.CloudInitGroup.Name] = vmsettings.CloudInitGroup.Object(cloudInit)
}

// leavesCloudInitDrive reports whether the plan found the drive where it belongs, and changes nothing
// that the drive carries. If someone has removed or moved it since, that stays for the next plan.
func (a *vmApply) leavesCloudInitDrive() bool {
	inPlace := driveInState(a.State).slot != "" && !movesCloudInitDrive(a.Managed, a.State)
	return inPlace && a.LeavesAttribute(vmsettings.CloudInitGroup.Name)
}

// planCloudInitDrive records the slots that a move of the drive touches. PVE recreates the drive.
func (d *vmDraft) planCloudInitDrive() {
	if !movesCloudInitDrive(d.Config, d.State) {
		return
	}
	from := driveInState(d.State).slot
	d.Decided.NeedsUnprotected = append(d.Decided.NeedsUnprotected, from)
	d.Decided.Touches = append(d.Decided.Touches, from, cmp.Or(driveLocationIn(d.Config).slot, from))
}

// removeMisplacedDrive deletes a cloud-init drive that is not where it is configured, so that the
// next write recreates it. The drive contains only what PVE generates from the configuration.
func (a *vmApply) removeMisplacedDrive(ctx context.Context, config *guestconfig.Config) error {
	actual := driveLocationOf(config)
	if actual.slot == "" || !driveLocationIn(a.Managed).differsFrom(actual) || a.leavesCloudInitDrive() {
		return nil
	}
	a.movedDrive = actual
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if driveLocationOf(config) != actual {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Delete: []string{actual.slot}}, nil
	})
	if err != nil {
		return fmt.Errorf("cannot remove the cloud-init drive from %s: %w", actual.slot, err)
	}
	return nil
}

// addCloudInitDrive adds the drive through which PVE passes cloud-init data, if cloud_init is
// configured and the VM has no such drive.
func (a *vmApply) addCloudInitDrive(config *guestconfig.Config, values map[string]string) (err error) {
	if settings.IsNull(a.Managed.Values[vmsettings.CloudInitGroup.Name]) || driveLocationOf(config).slot != "" || a.leavesCloudInitDrive() {
		return nil
	}
	place, slots := driveLocationIn(a.Managed), driveSlotsOf(a.Managed)
	if slot := cmp.Or(place.slot, a.movedDrive.slot); slot != "" {
		slots = []string{slot}
	}
	i := slices.IndexFunc(slots, func(slot string) bool { return values[slot] == "" })
	if i < 0 {
		return fmt.Errorf("there is no free slot for the cloud-init drive among %s: set cloud_init.%s", strings.Join(slots, ", "), vmsettings.DriveSlotName)
	}
	values[slots[i]], err = codec.NewVolume(cmp.Or(place.storage, a.movedDrive.storage, a.storage(config)), "cloudinit")
	return err
}

// outdatesImage reports whether an update changes the contents of a guest's cloud-init image. For
// network devices, only the MAC address counts.
func outdatesImage(config *guestconfig.Config, update proxmox.ConfigUpdate) bool {
	if config.Get(driveLocationOf(config).slot) == "" {
		return false // PVE generates the image when it adds the drive.
	}
	return slices.ContainsFunc(append(slices.Collect(maps.Keys(update.Set)), update.Delete...), func(key string) bool {
		before, _ := vmsettings.NICMAC{}.Get(config.Wanted(key))
		after, _ := vmsettings.NICMAC{}.Get(update.Set[key])
		changesMAC := guestconfig.NetworkSlots.Has(key) && before != after
		return guests.CloudInitKey.MatchString(key) || changesMAC
	})
}

// regenerateImage regenerates the cloud-init image of a guest that kept running. PVE otherwise does
// so only when it starts the guest, so a guest that reboots itself would read the old image.
// Nothing is restarted. If the run is killed before this call, the image is regenerated at the next
// start.
func (a *vmApply) regenerateImage(ctx context.Context) error {
	before := a.State.Status()
	if !a.outdatesImage || before == "" || before == guests.PowerStopped || a.Status() == guests.PowerStopped {
		return nil
	}
	err := lifecycle.RegenerateCloudInit(ctx, a.Client, a.Guest, nil)
	if apierrors.IsPermission(err) {
		explain.AddWarning(a.Diags, "regenerate the cloud-init drive, which keeps its old content until the VM's next start", err)
		return nil
	}
	return err
}
