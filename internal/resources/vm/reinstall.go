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
	"terraform-provider-proxmox/internal/tfbase"
)

// reinstallWork stages the new disks of a reinstall, and looks after the old ones. [vmRebuild] calls it.
type reinstallWork struct {
	*guestapply.Shared
	Deadline   *guestapply.Deadline
	Permission *guestapply.Permission
	Power      *guestapply.Power
	Config     *guestapply.Config
	Volumes    *guestapply.Volumes
	DiskSwap   *guestapply.DiskSwap

	// found is the VM as the rebuild has found it.
	found *guestconfig.Config
	// wasLeftStopped is set if the VM is to run although it may be stopped, because an earlier run has not started it.
	wasLeftStopped bool
	// additions are the staged disks that get their options from the source.
	additions vmreinstall.Additions
	// mayHaveLeftClone is set if the temporary clone of a template on another node was not seen destroyed.
	mayHaveLeftClone bool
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

// recordOwedStart takes from an earlier run's record whether the VM ran before.
func (r *reinstallWork) recordOwedStart(config *guestconfig.Config) {
	begun, isResumed := vmreinstall.SwapOf(config)
	wasRunning := isResumed && !begun.Stopped && begun.Phase != records.SwapKept
	r.wasLeftStopped = wasRunning || !r.State.Provisioned()
}

func (r *reinstallWork) recordFound(config *guestconfig.Config) { r.found = config }

func (r *reinstallWork) recordAdditions(additions vmreinstall.Additions) { r.additions = additions }

// hadNewDisks reports whether an earlier run has swapped other disks in.
func (r *reinstallWork) hadNewDisks() bool {
	begun, _ := vmreinstall.SwapOf(r.found)
	return begun.Again || begun.Swapped(r.found)
}

// addedSlots returns the slots with new disks that a destroy may delete from now on.
func (r *reinstallWork) addedSlots() []string {
	switch begun, _ := vmreinstall.SwapOf(r.found); r.Decided.Rebuild.Source {
	case guests.FromBackup:
		return r.slotsOfNewDisks()
	case guests.FromImage:
		return slices.AppendSeq(begun.AddedSlots(r.found), maps.Keys(r.additions))
	default:
		return nil
	}
}

func (r *reinstallWork) swapIn(ctx context.Context) error {
	return r.DiskSwap.SwapIn(ctx, r.wasLeftStopped, r.additions, r.listedDisks())
}

// listedDisks returns the slots that keep an added disk if the VM gets its old disks back.
func (r *reinstallWork) listedDisks() []string {
	if r.Decided.Rebuild.Restores() {
		return nil
	}
	return vmmodel.ListedDisks(r.Managed, r.Applied)
}

func (r *reinstallWork) finishSwap(ctx context.Context) error {
	if err := r.DiskSwap.Finish(ctx, r.currentIDs(slices.Concat(r.Decided.SparedDisks, r.unproven))); err != nil {
		return err
	}
	vmmodel.PrivateReinstall.Drop(ctx, r.Private, r.Diags)
	return nil
}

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
	r.mayHaveLeftClone = true
	listed, _, _ := r.Client.View.Guest(ctx, r.Guest.VMID) // Without it, the clone goes into the default pool.
	clone, copied, err := vmreinstall.CopyTemplate(ctx, r.Client, r.Guest, lifecycle.CloneSpec{
		TemplateNode: template.Node, Template: template.VMID, Node: way.Node, Storage: way.Storage, Format: way.Format, Linked: way.Linked,
		Pool: cmp.Or(listed.Pool, r.Defaults.Pool), Progress: r.Progress(ctx),
	}, way.Landing)
	if clone.VMID != 0 {
		defer func() {
			ctx, cancel := r.Deadline.Afterwards(ctx)
			defer cancel()
			left := vmreinstall.DestroyCopy(ctx, r.Client, clone)
			r.mayHaveLeftClone, err = left != nil, errors.Join(err, left)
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
