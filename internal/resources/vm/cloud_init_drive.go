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
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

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

// leavesCloudInitDrive reports whether the plan found the drive where it belongs, and changes nothing
// that the drive carries. If someone has removed or moved it since, that stays for the next plan.
func (a *vmApply) leavesCloudInitDrive() bool {
	inPlace := vmmodel.DriveInState(a.State).Slot != "" && !vmmodel.MovesCloudInitDrive(a.Managed, a.State)
	return inPlace && a.LeavesAttribute(vmsettings.CloudInitGroup.Name)
}

// removeMisplacedDrive deletes a cloud-init drive that is not where it is configured, so that the
// next write recreates it. The drive contains only what PVE generates from the configuration.
func (a *vmApply) removeMisplacedDrive(ctx context.Context, config *guestconfig.Config) error {
	actual := vmmodel.DriveLocationOf(config)
	if actual.Slot == "" || !vmmodel.DriveLocationIn(a.Managed).DiffersFrom(actual) || a.leavesCloudInitDrive() {
		return nil
	}
	a.movedDrive = actual
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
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

// restoreDriveInBootOrder gives a moved cloud-init drive the place in the boot order that it had in before. Proxmox VE
// has taken it out when the drive was deleted.
func (a *vmApply) restoreDriveInBootOrder(ctx context.Context, before *guestconfig.Config) error {
	former, attribute := bootDevices(before), settings.At("boot_order")
	place := slices.Index(former, a.movedDrive.Slot)
	if a.movedDrive.Slot == "" || place < 0 {
		return nil
	}
	if !settings.IsNull(a.Managed.Values["boot_order"]) || a.Decided.Removed.Has(attribute) {
		a.Rewrite(attribute)
		return a.Configure(ctx, a.compare)
	}
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		order, slot := bootDevices(config), vmmodel.DriveLocationOf(config).Slot
		if slot == "" || slices.Contains(order, slot) {
			return proxmox.ConfigUpdate{}, nil
		}
		earlier := slices.DeleteFunc(slices.Clone(former[:place]), func(device string) bool { return !slices.Contains(order, device) })
		return proxmox.ConfigUpdate{Set: map[string]string{bootKey: "order=" + strings.Join(slices.Insert(order, len(earlier), slot), ";")}}, nil
	})
	if apierrors.IsPermission(err) { // The VM boots without it.
		explain.AddWarning(a.Diags, "put the cloud-init drive back into the boot order", err)
		return nil
	}
	return err
}

// addCloudInitDrive adds the drive through which PVE passes cloud-init data, if cloud_init is
// configured and the VM has no such drive.
func (a *vmApply) addCloudInitDrive(config *guestconfig.Config, values map[string]string) (err error) {
	if settings.IsNull(a.Managed.Values[vmsettings.CloudInitGroup.Name]) || vmmodel.DriveLocationOf(config).Slot != "" || a.leavesCloudInitDrive() {
		return nil
	}
	slot, err := vmmodel.SlotForDrive(a.Managed, a.movedDrive.Slot, values)
	if err != nil {
		return err
	}
	values[slot], err = codec.NewVolume(cmp.Or(vmmodel.DriveLocationIn(a.Managed).Storage, a.movedDrive.Storage, a.storage(config)), "cloudinit")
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

// regenerateImage regenerates the cloud-init image of a guest that kept running. PVE otherwise does
// so only when it starts the guest, so a guest that reboots itself would read the old image.
// Nothing is restarted. If the run is killed before this call, the image is regenerated at the next
// start.
func (a *vmApply) regenerateImage(ctx context.Context) error {
	before := a.State.Status()
	if !a.outdatesImage || before == "" || before == guests.PowerStopped || a.Power.Status() == guests.PowerStopped {
		return nil
	}
	err := lifecycle.RegenerateCloudInit(ctx, a.Client, a.Guest, nil)
	if apierrors.IsPermission(err) {
		explain.AddWarning(a.Diags, "regenerate the cloud-init drive, which keeps its old content until the VM's next start", err)
		return nil
	}
	return err
}
