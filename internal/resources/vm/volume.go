package vm

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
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
	for _, g := range vmmodel.VolumeGroups {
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

// move is a volume that needs a different storage or format. An empty field means no change.
type move struct{ slot, storage, format string }

// moves returns the volumes whose storage or format differs from the configuration.
func (a *vmApply) moves(config *guestconfig.Config) []move {
	actual := guests.EffectiveValues(config)
	var moves []move
	for _, v := range a.volumes() {
		disk, err := codec.ParseDisk(actual[v.slot])
		if err != nil || disk.Storage() == "" {
			continue
		}
		m := move{slot: v.slot}
		if storage := settings.TextOf(v.managed["storage"]); storage != disk.Storage() && !a.Config.Leaves(v.at.AtName("storage")) {
			m.storage = storage
		}
		if format := settings.TextOf(v.managed["format"]); format != disk.VolumeFormat() && !a.Config.Leaves(v.at.AtName("format")) {
			m.format = format
		}
		if settings.IsNull(v.managed["format"]) && vmmodel.IsRawWithoutFile(disk, a.Decided.FileStorages) {
			m.format = formatOfNew(a.Job, v.slot, m.storage)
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
		if guests.IsOutgoing(config, m.slot) {
			continue
		}
		if err := a.Volumes.Move(ctx, m.slot, m.storage, m.format); err != nil {
			return err
		}
	}
	return nil
}

// newVolume returns the value that creates the volume of a device whose size PVE determines.
func (a *vmApply) newVolume(config *guestconfig.Config, slot string, planned map[string]attr.Value) (string, error) {
	storage := settings.TextOf(planned["storage"])
	if storage == "" {
		storage = storageOfNew(a.Job, config)
	}
	if storage == "" {
		return "", fmt.Errorf("the new volume %s needs a storage", slot)
	}
	return newDrive(storage, "1", "", cmp.Or(settings.TextOf(planned["format"]), formatOfNew(a.Job, slot, storage)))
}

// formatOfNew returns the format of a new volume that configures none, or "" for the storage's default. That is raw on a
// file storage, and one raw file keeps the whole VM from taking snapshots.
func formatOfNew(job *guestapply.Job, slot, storage string) string {
	needsRaw := slot == vmsettings.TPMGroup.Device && job.Decided.NeedsRawTPM
	if needsRaw || !slices.Contains(job.Decided.FileStorages, storage) {
		return ""
	}
	return "qcow2"
}
