package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/tfbase"
)

// reinstallWork replaces a VM's disks in place, and looks after the old ones.
type reinstallWork struct {
	*vmApply
	// keepsOldDisks is set if a reinstall has ended before the VM was ready.
	keepsOldDisks bool
	// hasProvenOldDisks is set once the record of a reinstall names no unused disk but its own.
	hasProvenOldDisks bool
	// unproven are the old disks that an earlier run has left without a fingerprint.
	unproven []string
}

// run replaces the VM's disks in place, or finishes a reinstall that an earlier run started.
// The VM is down only from the swap until its start. All other planned changes are written in
// between.
func (r *reinstallWork) run(ctx context.Context) error {
	config, err := r.begin(ctx)
	if err != nil {
		return err
	}
	begun, resumed := vmreinstall.SwapOf(config)
	added := begun.AddedSlots(config)
	additions, err := r.stage(ctx, config)
	if proxmox.IsDamagedCopy(err) {
		return r.discardDamaged(ctx, err, begun.Again || begun.Swapped(config))
	}
	if err != nil {
		return err
	}
	if err := r.seed.sendAhead(ctx, config.Node); err != nil {
		return err
	}
	wasLeftStopped := (resumed && begun.Phase != records.SwapKept) || !r.State.Provisioned()
	swap, err := r.DiskSwap.SwapIn(ctx, wasLeftStopped, additions, r.listedDisks())
	defer r.DiskSwap.Room.Release()
	if err != nil {
		r.seed.deleteAhead(ctx)
		wasSwapped := begun.Again || begun.Swapped(config)
		hasGoneDown := r.Power.Status() == guests.PowerStopped && r.State.Status() == guests.PowerRunning
		wasStoppedForSwap := hasGoneDown && !swap.Stopped && r.Plan.Power() != guests.PowerStopped
		return r.unstageIfHalted(ctx, err, resumed && wasSwapped, wasStoppedForSwap)
	}
	if err := r.serve(ctx, swap); err != nil {
		return r.goBack(ctx, swap, err)
	}
	if !r.Decided.RestoresOldDisks {
		r.Known.Slots = slices.AppendSeq(slices.Concat(r.Known.Slots, added), maps.Keys(additions))
	}
	return r.settleOldDisks(ctx)
}

// begin moves the VM to its node, and destroys the temporary VMs of earlier runs. It returns the VM's configuration.
func (r *reinstallWork) begin(ctx context.Context) (*guestconfig.Config, error) {
	if err := r.Prepare(ctx); err != nil {
		return nil, err
	}
	if err := r.Unprotect(ctx); err != nil {
		return nil, err
	}
	config, err := r.moveToTarget(ctx)
	if err != nil {
		return nil, err
	}
	begun, _ := vmreinstall.SwapOf(config)
	if records.IsBackupSource(begun.Source) { // The swap of a killed restore may still be copying from the temporary VM.
		if config, err = r.awaitTasks(ctx); err != nil {
			return nil, err
		}
		begun, _ = vmreinstall.SwapOf(config)
	}
	if r.Decided.RestoresOldDisks && !begun.CanUndo(config) {
		return nil, guests.NewChangedError([]string{vmreinstall.ErrCannotUndo.Error()})
	}
	if r.Decided.Restores || (r.Decided.RestoresOldDisks && records.IsBackupSource(begun.Source)) {
		r.DiskSwap.RewriteSettings()
	}
	if begun.Copies {
		err = destroyLeftCopies(ctx, r.Client, r.Guest, begun.Swapped(config), r.Diags)
	}
	return config, err
}

// awaitTasks waits for the tasks that change the VM's volumes, and returns its configuration afterwards.
func (r *reinstallWork) awaitTasks(ctx context.Context) (*guestconfig.Config, error) {
	r.Permission.Forget()
	if _, err := lifecycle.AwaitVolumeTasks(ctx, r.Client, r.Guest); err != nil {
		return nil, err
	}
	return r.Permission.Obtain(ctx)
}

// listedDisks returns the slots that keep an added disk if the VM gets its old disks back.
func (r *reinstallWork) listedDisks() []string { return vmmodel.ListedDisks(r.Managed, r.Applied) }

// serve configures and starts the VM with its new disks, and waits until it is ready.
func (r *reinstallWork) serve(ctx context.Context, swap vmreinstall.Swap) error {
	if err := r.configure(ctx); err != nil {
		return err
	}
	r.DiskSwap.Room.RecordGrown()
	if err := r.boot(ctx, swap); err != nil {
		return err
	}
	if waits := r.Decided.ChecksNewDisks || r.Decided.OldDisks == guests.DeleteOldDisksOnceReady; waits && r.DiskSwap.HasProvisionalFingerprints {
		r.renewFingerprints(ctx, listTimeout) // The VM boots meanwhile, and a run is most likely killed during the wait.
		r.Permission.Forget()
	}
	if err := r.wait(ctx); err != nil {
		return err
	}
	if r.Decided.OldDisks == guests.DeleteOldDisksOnceReady {
		return r.Turn.ProveReady(ctx)
	}
	return r.Turn.AwaitReady(ctx)
}

func (r *reinstallWork) finishSwap(ctx context.Context) error {
	if err := r.DiskSwap.Finish(ctx, r.currentIDs(slices.Concat(r.Decided.SparedDisks, r.unproven))); err != nil {
		return err
	}
	vmmodel.PrivateReinstall.Drop(ctx, r.Private, r.Diags)
	return nil
}

// boot starts the VM with its new disks. If an earlier run already started it, boot applies the
// changes as in any update, and the VM is waited for again.
func (r *reinstallWork) boot(ctx context.Context, swap vmreinstall.Swap) error {
	if r.Power.Status() == guests.PowerRunning { // The refresh may have seen a start that has failed since.
		status, err := lifecycle.AwaitStart(ctx, r.Client, r.Guest)
		if err != nil {
			return err
		}
		if !status.HasStarted() {
			r.Power.Record(lifecycle.PowerStopped)
		}
	}
	if r.Power.Status() == guests.PowerStopped {
		return r.DiskSwap.Start(ctx, swap)
	}
	err := r.bringUp(ctx)
	r.Power.Started = true
	return err
}

// stage discards the disks of an abandoned reinstall, and then creates the new disks. It returns those that replace none.
func (r *reinstallWork) stage(ctx context.Context, config *guestconfig.Config) (vmreinstall.Additions, error) {
	fresh := vmreinstall.Swap{Source: r.Decided.SourceDigest, From: vmmodel.SourceDigest(r.State), Stopped: r.isStopped()}
	own, err := vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, r.Permission.Take(), fresh.Source, r.slotsOfNewDisks()...)
	if err != nil {
		return nil, fmt.Errorf("cannot discard the disks of an unfinished reinstall: %w", err)
	}
	if !r.Decided.ReplacesVolumes || r.Decided.RestoresOldDisks {
		return nil, nil
	}
	tfbase.LogInfo(ctx, fmt.Sprintf("copying the new disks of VM %d", r.Guest.VMID))
	additions, err := r.stageFromSource(ctx, own, fresh, config)
	if err != nil {
		return nil, fmt.Errorf("cannot create the new disks: %w", err)
	}
	return additions, nil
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
	switch {
	case err != nil:
		return nil, err
	case template != nil && template.Node != config.Node:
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
		if r.Decided.ReplacesVolumes && (vmmodel.IsReplaced(effect) || settings.TextOf(effect) == vmmodel.DiskAdded) {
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
		storage, format := cmp.Or(settings.TextOf(given["storage"]), old.Storage(), r.storage(config)), settings.TextOf(given["format"])
		if format == "" && storage == old.Storage() {
			format = old.VolumeFormat()
		}
		size := "0"
		if source == "" {
			size = strconv.FormatFloat(settings.InGiB(cmp.Or(settings.BytesOf(given["size_gib"]), guestconfig.SizeIn(config.Get(slot)))), 'f', -1, 64)
		}
		disk, err := newDrive(storage, size, source, format)
		if err != nil {
			return nil, nil, err
		}
		disks[slot] = disk
	}
	return disks, additions, nil
}

// stageFromElsewhere stages the disks from a temporary clone of the template on the VM's node. disks
// are those that would be staged from the template itself.
func (r *reinstallWork) stageFromElsewhere(
	ctx context.Context, own *proxmox.Owned, fresh vmreinstall.Swap, disks map[string]string, config, template *guestconfig.Config,
) (err error) {
	way, err := vmmodel.FindCopyRoute(ctx, r.Client, template, config, config.Node)
	if err != nil {
		return err
	}
	needed, err := vmreinstall.RecordCopy(ctx, r.Client, r.Guest, own, fresh, disks)
	if err != nil {
		return err
	}
	if !needed {
		return vmreinstall.StageDisks(ctx, r.Client, r.Guest, nil, fresh, disks, r.configuredSlots()) // It only proves an earlier run's copies.
	}
	listed, _, _ := r.Client.View.Guest(ctx, r.Guest.VMID) // Without it, the clone goes into the default pool.
	clone, copied, err := vmreinstall.CopyTemplate(ctx, r.Client, r.Guest, lifecycle.CloneSpec{
		TemplateNode: template.Node, Template: template.VMID, Node: way.Node, Storage: way.Storage, Format: way.Format, Linked: way.Linked,
		Pool: cmp.Or(listed.Pool, r.Defaults.Pool), Progress: r.Progress(ctx),
	}, way.Landing)
	if clone.VMID != 0 {
		defer func() {
			ctx, cancel := r.Afterwards(ctx)
			defer cancel()
			err = errors.Join(err, vmreinstall.DestroyCopy(ctx, r.Client, clone))
		}()
	}
	if err != nil {
		return fmt.Errorf("clone template %d to %s: %w", template.VMID, config.Node, err)
	}
	if disks, _, err = r.newDisks(config, copied); err != nil {
		return err
	}
	return vmreinstall.StageDisks(ctx, r.Client, r.Guest, nil, fresh, disks, r.configuredSlots())
}

// destroyLeftCopies destroys the temporary clones of earlier runs, and warns if a silent node may have one. A reinstall
// that has swapped its disks in has destroyed its clone before.
func destroyLeftCopies(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, isSwapped bool, diags *diag.Diagnostics) error {
	unknown, err := vmreinstall.DestroyLeftCopies(ctx, client, guest)
	if len(unknown) == 0 || isSwapped {
		return err
	}
	var names []string
	for _, each := range unknown {
		names = append(names, each.Describe())
	}
	diags.AddWarning("The temporary clone of a reinstall may be left",
		fmt.Sprintf("An unfinished reinstall of VM %d may have left a temporary clone on a node that does not respond. "+
			"When the node is back, delete the VM named %s in Proxmox VE, if it is one of these:\n%s",
			guest.VMID, records.TemplateCopyName(guest.VMID), losses.Bullets(names)))
	return err
}

// unstageIfHalted deletes the new disks of a VM that gets no turn or no room, or has changed since the plan, so
// that it is as it was. It returns err.
// swapped is set if an earlier reinstall of the VM is unfinished, whose record has to stay.
func (r *reinstallWork) unstageIfHalted(ctx context.Context, err error, swapped, wasStoppedForSwap bool) error {
	changed := new(guests.ChangedError)
	isRefused := rolling.Halts(err) || errors.As(err, &changed) || errors.Is(err, vmreinstall.ErrNoRoom)
	if !isRefused || swapped {
		return err
	}
	ctx = proxmox.Recovering(ctx)
	config, unread := r.DiskSwap.ReadStaged(ctx)
	if unread != nil || (wasStoppedForSwap && !vmreinstall.HasStaged(config)) {
		return errors.Join(err, unread)
	}
	r.Permission.Take()
	if left := r.unstage(ctx); left != nil || !wasStoppedForSwap {
		return errors.Join(err, left)
	}
	return errors.Join(err, r.Power.Set(ctx, lifecycle.PowerRunning))
}

// discardDamaged deletes new disks that may be damaged, and returns the apply's error. swapped is as in [reinstallWork.unstageIfHalted].
func (r *reinstallWork) discardDamaged(expired context.Context, cause error, swapped bool) error {
	ctx, cancel := r.Afterwards(expired)
	defer cancel()
	ctx = proxmox.Recovering(ctx)
	if _, err := vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, nil, ""); err != nil {
		return fmt.Errorf("%w. The VM keeps its old disks. Remove the new ones in Proxmox VE before the next apply, because the provider could not: %w", cause, err)
	}
	cause = fmt.Errorf("%w. The new disks were deleted, and the VM keeps its old ones", cause)
	if swapped {
		return cause
	}
	return errors.Join(cause, r.finishSwap(ctx))
}

// unstageEarlier deletes the new disks that a killed apply has left on a VM that now gets no turn. A
// restart would attach them beside the old ones.
func (r *reinstallWork) unstageEarlier(ctx context.Context) error {
	config, err := r.DiskSwap.ReadStaged(ctx)
	if err != nil {
		return err
	}
	begun, _ := vmreinstall.SwapOf(config)
	if !vmreinstall.HasStaged(config) || begun.Again || begun.Swapped(config) {
		return nil
	}
	if begun.Copies {
		if err := destroyLeftCopies(ctx, r.Client, r.Guest, false, r.Diags); err != nil {
			return err
		}
	}
	return r.unstage(ctx)
}

func (r *reinstallWork) unstage(ctx context.Context) error {
	if _, err := vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, nil, ""); err != nil {
		return err
	}
	return r.finishSwap(ctx)
}

// goBack handles a VM that did not become ready with its new disks. It rolls the VM back if that is
// configured, and otherwise tells that the old disks are kept. It returns the apply's error.
func (r *reinstallWork) goBack(ctx context.Context, swap vmreinstall.Swap, cause error) error {
	r.keepsOldDisks = true
	switch {
	case r.Decided.RestoresOldDisks, swap.From == "": // The record of an earlier release does not name the old disks' slots.
		r.Diags.AddWarning("The VM's replaced disks are kept as unused disks",
			fmt.Sprintf("The replaced disks of VM %d are kept as unused disks. They are deleted once a later apply finishes the reinstall.", r.Guest.VMID))
		return cause
	case !vmmodel.RollsBack(r.Plan), !r.Decided.ReplacesVolumes, swap.Stopped, errors.Is(ctx.Err(), context.Canceled), rolling.Halts(cause):
		summary, detail := describeKeptDisks(r.Guest.VMID, r.Latest)
		r.Diags.AddWarning(summary, detail)
		return cause
	}
	r.Turn.HaltGroup("it did not become ready, and was rolled back")
	result := &guestapply.RolledBackError{Cause: cause}
	result.Err = r.rollBack(ctx, result)
	return result
}

// rollBack starts the VM with its old disks, waits until it is ready, and deletes the new ones. The
// apply has timed out, and the wait may time out too, so each part gets a timeout of its own.
func (r *reinstallWork) rollBack(expired context.Context, result *guestapply.RolledBackError) error {
	ctx, cancel := r.Afterwards(expired)
	defer cancel()
	before, err := r.DiskSwap.RollBack(ctx, r.listedDisks(), true)
	if err != nil {
		return err
	}
	// The old system may lack what the new configuration waits for, and is the one to keep anyway.
	patience, cancel := context.WithTimeout(ctx, r.Turn.RollbackTimeout())
	defer cancel()
	if result.OldSystemNotReady = r.wait(patience); result.OldSystemNotReady == nil {
		result.OldSystemNotReady = r.Turn.AwaitReady(patience)
	}
	ctx, cancel = r.Afterwards(expired)
	defer cancel()
	if err = r.finishSwap(ctx); err == nil {
		r.warnOfKeptByRollback(before)
	}
	return errors.Join(err, r.Turn.TagReady(ctx, r.Decided.SourceDigest))
}
