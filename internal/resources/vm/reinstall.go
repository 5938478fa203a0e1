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

// reinstallWork stages the new disks of a reinstall, and looks after the old ones. [vmApply.reinstallDisks] has the order.
type reinstallWork struct {
	*guestapply.Shared
	Deadline   *guestapply.Deadline
	Permission *guestapply.Permission
	Power      *guestapply.Power
	Config     *guestapply.Config
	Volumes    *guestapply.Volumes
	DiskSwap   *guestapply.DiskSwap

	// keepsOldDisks is set if a reinstall has ended before the VM was ready.
	keepsOldDisks bool
	// hasProvenOldDisks is set once the record of a reinstall names no unused disk but its own.
	hasProvenOldDisks bool
	// unproven are the old disks that an earlier run has left without a fingerprint.
	unproven []string
}

// awaitTasks waits for the tasks that change the VM's volumes, and returns its configuration afterwards.
func (r *reinstallWork) awaitTasks(ctx context.Context) (*guestconfig.Config, error) {
	r.Permission.Forget()
	if _, err := lifecycle.AwaitVolumeTasks(ctx, r.Client, r.Guest); err != nil {
		return nil, err
	}
	return r.Permission.Obtain(ctx)
}

// keepOldDisks records that the reinstall ends before the VM is ready.
func (r *reinstallWork) keepOldDisks() { r.keepsOldDisks = true }

// listedDisks returns the slots that keep an added disk if the VM gets its old disks back.
func (r *reinstallWork) listedDisks() []string { return vmmodel.ListedDisks(r.Managed, r.Applied) }

func (r *reinstallWork) finishSwap(ctx context.Context) error {
	if err := r.DiskSwap.Finish(ctx, r.currentIDs(slices.Concat(r.Decided.SparedDisks, r.unproven))); err != nil {
		return err
	}
	vmmodel.PrivateReinstall.Drop(ctx, r.Private, r.Diags)
	return nil
}

// stage discards the disks of an abandoned reinstall, and then creates the new disks. It returns those that replace none.
func (r *reinstallWork) stage(ctx context.Context, config *guestconfig.Config) (vmreinstall.Additions, error) {
	fresh := vmreinstall.Swap{Source: r.Decided.Rebuild.Digest, From: vmmodel.SourceDigest(r.State), Stopped: r.isStopped()}
	own, err := vmreinstall.DiscardStaged(ctx, r.Client, r.Guest, r.Permission.Take(), fresh.Source, r.slotsOfNewDisks()...)
	if err != nil {
		return nil, fmt.Errorf("cannot discard the disks of an unfinished reinstall: %w", err)
	}
	if !r.Decided.Rebuild.Exchanges() || r.Decided.Rebuild.Returns() {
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
			ctx, cancel := r.Deadline.Afterwards(ctx)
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
	ctx, cancel := r.Deadline.Afterwards(expired)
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
