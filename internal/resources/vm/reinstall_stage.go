package vm

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// stage discards the disks of an abandoned reinstall, and then creates the new disks.
func (r *reinstallWork) stage(ctx context.Context) error {
	fresh := vmreinstall.Swap{Source: r.Decided.Rebuild.Digest, From: vmmodel.SourceDigest(r.State), Stopped: r.isStopped()}
	own, err := vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, r.Permission.Take(), fresh.Source, r.slotsOfNewDisks()...)
	if err != nil {
		return fmt.Errorf("cannot discard the disks of an unfinished reinstall: %w", err)
	}
	if !r.Decided.Rebuild.Exchanges() || r.Decided.Rebuild.Returns() {
		return nil
	}
	tfbase.LogInfo(ctx, fmt.Sprintf("copying the new disks of VM %d", r.Guest.VMID))
	if r.additions, err = r.stageFromSource(ctx, own, fresh, r.found); err != nil {
		return fmt.Errorf("cannot create the new disks: %w", err)
	}
	return nil
}

// isStopped reports whether the reinstall finds the VM stopped, and leaves it so. One that is not provisioned has yet to start.
func (r *reinstallWork) isStopped() bool {
	if !r.State.Provisioned() {
		return r.Plan.Power() == guests.PowerStopped
	}
	return r.State.Status() == guests.PowerStopped
}

func (r *reinstallWork) stageFromSource(ctx context.Context, own *proxmox.Owned, fresh vmreinstall.Swap, config *guestconfig.Config) (vmreinstall.Additions, error) {
	template, err := vmmodel.ReinstallTemplate(ctx, r.Client, r.Managed, r.Plan)
	if err != nil {
		return nil, err
	}
	disks, additions, err := r.newDisks(config, template)
	if err != nil {
		return nil, err
	}
	claim, err := vmreinstall.ClaimStaging(ctx, r.Client, config, template, disks, r.Deadline.Suspend)
	if err != nil {
		return nil, err
	}
	defer claim.Release()
	if template != nil && template.Node != config.Node {
		return additions, r.stageFromElsewhere(ctx, own, fresh, disks, config, template)
	}
	return additions, vmreinstall.StageDisks(ctx, r.Client, r.Guest, own, fresh, disks, r.configuredSlots())
}

// configuredSlots returns the slots of the configured drives. If the apply fails with a staged disk in one of
// them, the next plan finds that slot in use.
func (r *reinstallWork) configuredSlots() []string {
	slots := []string{vmmodel.DriveLocationIn(r.Managed).Slot, settings.TextOf(r.Plan.Seed()["slot"])}
	slots = slices.AppendSeq(slots, maps.Keys(r.Managed.Disks()))
	return slices.AppendSeq(slots, maps.Keys(r.Managed.CDROMs()))
}

// slotsOfNewDisks returns the slots whose disks the plan replaces or adds.
func (r *reinstallWork) slotsOfNewDisks() (slots []string) {
	for slot, effect := range settings.Entries(r.Plan.Values[vmmodel.ReinstallationName]) {
		if r.Decided.Rebuild.Exchanges() && (vmmodel.IsReplaced(effect) || settings.TextOf(effect) == vmmodel.DiskAdded) {
			slots = append(slots, slot)
		}
	}
	return slots
}

// newDisks returns, by slot, the value that creates a volume for each disk that the plan replaces or adds, and the
// template's disks for the latter. Storage and format default to those of the old disk.
func (r *reinstallWork) newDisks(config, template *guestconfig.Config) (map[string]string, vmreinstall.Additions, error) {
	sources, disks, slots := vmmodel.DiskSources(r.Managed, r.Plan, config, template), map[string]string{}, r.slotsOfNewDisks()
	maps.DeleteFunc(sources, func(slot, _ string) bool { return !slices.Contains(slots, slot) })
	additions, _ := vmmodel.ExtraDisks(r.Managed, r.Plan, sources, config, template)
	maps.DeleteFunc(additions, func(slot string, _ codec.Disk) bool { return !slices.Contains(slots, slot) })
	for slot, disk := range additions {
		sources[slot] = disk.Volume
	}
	for _, slot := range slots {
		source, found := sources[slot]
		if !found {
			return nil, nil, fmt.Errorf("%s or its source has changed since the plan: plan again", slot)
		}
		given, old := settings.Fields(r.Managed.Disks()[slot]), config.Disks()[slot]
		storage, format := cmp.Or(settings.TextOf(given["storage"]), old.Storage(), storageOfNew(r.Job, config)), settings.TextOf(given["format"])
		if format == "" && storage == old.Storage() {
			format = old.VolumeFormat()
		}
		size := "0"
		if source == "" {
			size = strconv.FormatFloat(settings.InGiB(cmp.Or(settings.BytesOf(given["size_gib"]), guestconfig.SizeIn(config.Get(slot)))), 'f', -1, 64)
		}
		disk, err := newDrive(storage, size, source, cmp.Or(format, formatOfNew(r.Job, slot, storage)))
		if err != nil {
			return nil, nil, err
		}
		disks[slot] = disk
	}
	return disks, additions, nil
}
