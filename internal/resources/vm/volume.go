package vm

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// volume is a configured device that has a volume: a disk, the EFI variables or the TPM state.
type volume struct {
	slot    string
	at      path.Path
	managed map[string]attr.Value
}

// volumes returns the configured volumes, sorted by slot.
func (a *vmApply) volumes() []volume {
	var all []volume
	for slot, config := range settings.Entries(a.Managed.Values[vmsettings.DisksGroup.Name]) {
		all = append(all, volume{slot, settings.At(vmsettings.DisksGroup.Name).AtMapKey(slot), settings.Fields(config)})
	}
	for _, g := range volumeGroups {
		if config := a.Managed.Values[g.Name]; !settings.IsNull(config) {
			all = append(all, volume{g.Device, settings.At(g.Name), settings.Fields(config)})
		}
	}
	slices.SortFunc(all, func(a, b volume) int {
		if a.slot < b.slot {
			return -1
		}
		return 1
	})
	return all
}

// volumeGroups are the devices other than disks that have a volume.
var volumeGroups = []*settings.Group{vmsettings.EFIGroup, vmsettings.TPMGroup}

// move is a volume that needs a different storage or format. An empty field means no change.
type move struct{ slot, storage, format string }

// moves returns the volumes whose storage or format differs from the configuration.
func (a *vmApply) moves(config *guestconfig.Config) []move {
	real := guests.EffectiveValues(config)
	var moves []move
	for _, v := range a.volumes() {
		disk, err := codec.ParseDisk(real[v.slot])
		if err != nil || disk.Storage() == "" {
			continue
		}
		m := move{slot: v.slot}
		if storage := settings.TextOf(v.managed["storage"]); storage != disk.Storage() && !a.Leaves(v.at.AtName("storage")) {
			m.storage = storage
		}
		if format := settings.TextOf(v.managed["format"]); format != disk.VolumeFormat() && !a.Leaves(v.at.AtName("format")) {
			m.format = format
		}
		if m.storage != "" || m.format != "" {
			moves = append(moves, m)
		}
	}
	return moves
}

// moveVolumes moves volumes to their configured storages.
func (a *vmApply) moveVolumes(ctx context.Context, config *guestconfig.Config) error {
	for _, m := range a.moves(config) {
		if err := a.Move(ctx, m.slot, m.storage, m.format); err != nil {
			return err
		}
	}
	return nil
}

// newVolume returns the value that creates the volume of a device whose size PVE determines.
func (a *vmApply) newVolume(config *guestconfig.Config, slot string, planned map[string]attr.Value) (string, error) {
	storage := settings.TextOf(planned["storage"])
	if storage == "" {
		storage = a.storage(config)
	}
	if storage == "" {
		return "", fmt.Errorf("the new volume %s needs a storage", slot)
	}
	return newDrive(storage, "1", "", settings.TextOf(planned["format"]))
}

// destroyedSlots returns the devices that are no longer configured and whose volumes are deleted
// with them. Another guest's volume and a host device are only detached.
func (a *vmApply) destroyedSlots() []string {
	held := settings.Entries(a.State.Values[vmsettings.DisksGroup.Name])
	return slices.DeleteFunc(removedVolumes(a.Decided.Removed, a.Managed), func(slot string) bool {
		state := held[slot]
		for _, g := range volumeGroups {
			if g.Device == slot {
				state = a.State.Values[g.Name]
			}
		}
		device := settings.TextOf(settings.Entries(a.State.Values["devices"])[slot])
		return !guests.DestroysOnRemoval(state) || vmsettings.IsHostDevice(device) || codec.IsForeign(codec.VolumeIn(device), a.Guest.VMID)
	})
}

// destroyVolumes removes disks together with their volumes. This needs a separate call, because the
// parameter that deletes volumes would apply to every deleted key. It runs before the main write,
// which may protect the VM, and after a write that disables protection.
func (a *vmApply) destroyVolumes(ctx context.Context) error {
	if a.liftsProtection() {
		if _, err := lifecycle.Configure(ctx, a.Client, a.Guest, a.TakePermission(), func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
			update := proxmox.ConfigUpdate{}
			if config.Wanted("protection") != "" {
				update.Delete = []string{"protection"}
			}
			return update, nil
		}); err != nil {
			return fmt.Errorf("disable protection: %w", err)
		}
	}
	slots := a.destroyedSlots()
	if len(slots) == 0 {
		return nil
	}
	return lifecycle.DeleteVolumes(ctx, a.Client, a.Guest, a.TakePermission(), func(config *guestconfig.Config) []string {
		return slices.DeleteFunc(slices.Clone(slots), func(slot string) bool { return config.Get(slot) == "" })
	})
}

// liftsProtection reports whether the change both disables the VM's protection and removes drives.
// PVE checks protection before it applies the change.
func (a *vmApply) liftsProtection() bool {
	if !settings.IsTrue(a.State.Values["protection"]) || settings.IsTrue(a.Plan.Values["protection"]) {
		return false
	}
	return len(removedDrives(a.Decided.Removed, a.Managed, a.State)) > 0
}

// removedDrives returns the removed volumes and CD-ROM drives. PVE removes neither from a protected
// VM.
func removedDrives(applied settings.Applied, config, state settings.Document) []string {
	slots := append(removedVolumes(applied, config), guests.Removed(vmsettings.CDROMGroup.Name, applied, config)...)
	if movesCloudInitDrive(config, state) {
		slots = append(slots, driveInState(state).slot)
	}
	return slots
}

// removedVolumes returns the slots of volumes that were applied and are no longer configured, in
// order.
func removedVolumes(applied settings.Applied, config settings.Document) []string {
	slots := guests.Removed(vmsettings.DisksGroup.Name, applied, config)
	for _, g := range volumeGroups {
		if settings.IsNull(config.Values[g.Name]) && applied.Has(settings.At(g.Name)) {
			slots = append(slots, g.Device)
		}
	}
	return slots
}
