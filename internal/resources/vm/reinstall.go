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
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// reinstall replaces the VM's disks in place, or finishes a reinstall that an earlier run started.
// The VM is down only from the swap until its start. All other planned changes are written in
// between.
func (a *vmApply) reinstall(ctx context.Context) error {
	if err := a.Prepare(ctx); err != nil {
		return err
	}
	if err := a.Unprotect(ctx); err != nil {
		return err
	}
	config, err := a.moveToTarget(ctx)
	if err != nil {
		return err
	}
	begun, resumed := vmreinstall.SwapOf(config)
	if begun.Copies {
		if err := destroyLeftCopies(ctx, a.Client, a.Guest, begun.Swapped(config), a.Diags); err != nil {
			return err
		}
	}
	added := begun.AddedSlots(config)
	additions, err := a.stage(ctx, config, slices.Concat(a.Volumes.Known, added))
	if err != nil {
		return err
	}
	swap, err := a.DiskSwap.SwapIn(ctx, resumed && begun.Phase != records.SwapKept, additions, a.listedDisks())
	if err != nil {
		wasSwapped := begun.Again || begun.Swapped(config)
		wasStoppedForSwap := a.Power.Status() == guests.PowerStopped && a.State.Status() == guests.PowerRunning && !swap.Stopped && a.Plan.Power() != guests.PowerStopped
		return a.unstageIfHalted(ctx, err, resumed && wasSwapped, wasStoppedForSwap)
	}
	if err := a.serve(ctx, swap); err != nil {
		return a.goBack(ctx, swap, err)
	}
	if !a.Decided.RestoresOldDisks {
		a.Volumes.Known = slices.AppendSeq(slices.Concat(a.Volumes.Known, added), maps.Keys(additions))
	}
	return a.settleOldDisks(ctx)
}

// listedDisks returns the slots that keep an added disk if the VM gets its old disks back.
func (a *vmApply) listedDisks() []string { return vmmodel.ListedDisks(a.Managed, a.Applied) }

// serve configures and starts the VM with its new disks, and waits until it is ready.
func (a *vmApply) serve(ctx context.Context, swap vmreinstall.Swap) error {
	if err := a.configure(ctx); err != nil {
		return err
	}
	if err := a.boot(ctx, swap); err != nil {
		return err
	}
	if err := a.wait(ctx); err != nil {
		return err
	}
	if a.Decided.OldDisks == guests.DeleteOldDisksOnceReady {
		return a.Turn.ProveReady(ctx)
	}
	return a.Turn.AwaitReady(ctx)
}

func (a *vmApply) finishSwap(ctx context.Context) error {
	if err := a.DiskSwap.Finish(ctx); err != nil {
		return err
	}
	vmmodel.PrivateReinstall.Drop(ctx, a.Private, a.Diags)
	return nil
}

// boot starts the VM with its new disks. If an earlier run already started it, boot applies the
// changes as in any update, and the VM is waited for again.
func (a *vmApply) boot(ctx context.Context, swap vmreinstall.Swap) error {
	if a.Power.Status() == guests.PowerStopped {
		return a.DiskSwap.Start(ctx, swap)
	}
	err := a.bringUp(ctx)
	a.Power.Started = true
	return err
}

// stage discards the disks of an abandoned reinstall, and then creates the new disks. It returns those that replace none.
// known is as in [vmmodel.DiskSources].
func (a *vmApply) stage(ctx context.Context, config *guestconfig.Config, known []string) (vmreinstall.Additions, error) {
	fresh := vmreinstall.Swap{Swap: records.Swap{Source: a.Decided.SourceDigest, From: vmmodel.SourceDigest(a.State)}, Stopped: a.State.Status() == string(lifecycle.PowerStopped)}
	own, err := vmreinstall.DiscardStaged(ctx, a.Client, a.Guest, a.Permission.Take(), fresh.Source, a.slotsOfNewDisks()...)
	if err != nil {
		return nil, fmt.Errorf("cannot discard the disks of an unfinished reinstall: %w", err)
	}
	if !a.Decided.ReplacesVolumes || a.Decided.RestoresOldDisks {
		return nil, nil
	}
	tfbase.LogInfo(ctx, fmt.Sprintf("copying the new disks of VM %d", a.Guest.VMID))
	additions, err := a.stageFromSource(ctx, own, fresh, config, known)
	if err != nil {
		return nil, fmt.Errorf("cannot create the new disks: %w", err)
	}
	return additions, nil
}

func (a *vmApply) stageFromSource(ctx context.Context, own *proxmox.Owned, fresh vmreinstall.Swap, config *guestconfig.Config, known []string) (vmreinstall.Additions, error) {
	template, err := vmmodel.ReinstallTemplate(ctx, a.Client, a.Managed, a.Plan)
	if err != nil {
		return nil, err
	}
	disks, additions, err := a.newDisks(config, template, known)
	switch {
	case err != nil:
		return nil, err
	case template != nil && template.Node != config.Node:
		return additions, a.stageFromElsewhere(ctx, own, fresh, disks, config, template, known)
	}
	return additions, vmreinstall.StageDisks(ctx, a.Client, a.Guest, own, fresh, disks, a.configuredSlots())
}

// configuredSlots returns the slots of the configured drives. If the apply fails with a staged disk in one of
// them, the next plan finds that slot in use.
func (a *vmApply) configuredSlots() []string {
	slots := []string{vmmodel.DriveLocationIn(a.Managed).Slot, settings.TextOf(a.Plan.Seed()["slot"])}
	slots = slices.AppendSeq(slots, maps.Keys(a.Managed.Disks()))
	return slices.AppendSeq(slots, maps.Keys(a.Managed.CDROMs()))
}

// slotsOfNewDisks returns the slots whose disks the plan replaces or adds.
func (a *vmApply) slotsOfNewDisks() (slots []string) {
	for slot, effect := range settings.Entries(a.Plan.Values[vmmodel.ReinstallationName]) {
		if text := settings.TextOf(effect); a.Decided.ReplacesVolumes && (text == vmmodel.DiskReplaced || text == vmmodel.DiskAdded) {
			slots = append(slots, slot)
		}
	}
	return slots
}

// newDisks returns, by slot, the value that creates a volume for each disk that the plan replaces or adds, and the
// template's disks for the latter. Storage and format default to those of the old disk.
func (a *vmApply) newDisks(config, template *guestconfig.Config, known []string) (map[string]string, vmreinstall.Additions, error) {
	sources, disks, slots := vmmodel.DiskSources(a.Managed, a.Plan, known, config, template), map[string]string{}, a.slotsOfNewDisks()
	additions, _ := vmmodel.ExtraDisks(a.Managed, a.Plan, sources, config, template)
	maps.DeleteFunc(additions, func(slot string, _ codec.Disk) bool { return !slices.Contains(slots, slot) })
	for slot, disk := range additions {
		sources[slot] = disk.Volume
	}
	for _, slot := range slots {
		source, found := sources[slot]
		if !found {
			return nil, nil, fmt.Errorf("%s or its source has changed since the plan: plan again", slot)
		}
		given, old := settings.Fields(a.Managed.Disks()[slot]), config.Disks()[slot]
		storage, format := cmp.Or(settings.TextOf(given["storage"]), old.Storage(), a.storage(config)), settings.TextOf(given["format"])
		if format == "" && storage == old.Storage() {
			format = old.VolumeFormat()
		}
		size := "0"
		if source == "" {
			size = strconv.FormatFloat(settings.InGiB(settings.BytesOf(given["size_gib"])), 'f', -1, 64)
		}
		disk, err := newDrive(storage, size, source, format)
		if err != nil {
			return nil, nil, err
		}
		disks[slot] = disk
	}
	return disks, additions, nil
}
