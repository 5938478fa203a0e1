package guestapply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// DiskSwap is the part of an apply that stops a VM during its reinstall, replaces its disks, and starts it again.
type DiskSwap struct {
	*Shared
	Deadline   *Deadline
	Permission *Permission
	Power      *Power
	Notes      *Notes
	Services   *Services
	Volumes    *Volumes
	Turn       *Turn

	// staged are the new disks that the reinstall has created in spare slots. The reinstall is allowed to delete them
	// again.
	staged []string
	// HasProvisionalFingerprints is set if better fingerprints of the old disks may be available once the VM runs
	// again: see [vmreinstall.Outgoing.IsProvisional].
	HasProvisionalFingerprints bool
	// Room is the storage space that is reserved for growing the new disks, or nil.
	Room *proxmox.RoomClaim
	// backup is set if the new disks come from a backup, whose settings the swap writes too.
	backup *vmreinstall.Backup
	// OwesStart is set once the swap has begun to stop a VM that is to run afterwards.
	OwesStart bool
	// wasStopped is set if the VM did not run before the rebuild.
	wasStopped bool
}

// TakeFromBackup records that the new disks come from a backup.
func (s *DiskSwap) TakeFromBackup(backup *vmreinstall.Backup) { s.backup = backup }

// SwapIn stops a VM whose new disks are prepared, and attaches them in place of the old disks. The argument resumed is set
// if an earlier run started the rebuild, and so may have stopped the VM. The other arguments are passed to
// [vmreinstall.SwapDisks] and [vmreinstall.SwapBack].
func (s *DiskSwap) SwapIn(ctx context.Context, resumed bool, additions vmreinstall.Additions, staying []string) error {
	config, err := s.ReadStaged(ctx)
	if err != nil {
		return err
	}
	swap, _ := vmreinstall.SwapOf(config)
	// A VM that is stopped as configured stays stopped, even if an earlier attempt found it running.
	isStoppedAsConfigured := s.Plan.Power() == guests.PowerStopped && s.State.Status() == guests.PowerStopped
	s.wasStopped = swap.Stopped || isStoppedAsConfigured || s.mustStayStopped()
	if !vmreinstall.HasStaged(config) && !s.Decided.Rebuild.Returns() {
		return nil
	}
	if !s.Decided.Rebuild.Exchanges() {
		return guests.NewChangedError([]string{"a task of an earlier run has given it a new disk, which the plan does not swap in"})
	}
	if err := vmreinstall.CheckOldDisks(config, additions); err != nil {
		return err
	}
	outgoing := s.readOutgoing(ctx, config, s.Decided.Rebuild.Returns())
	if err := s.Turn.takeIf(ctx, func() error { return s.reserveRoom(ctx, config) }); err != nil {
		return err
	}
	// Copying the new disks may have taken a long time. A VM that was stopped or fenced in the meantime is not started.
	wasUp, err := vmreinstall.StopIfUp(ctx, s.Client, s.Guest, s.Permission.Take(), s.Power.DiscardOptions(ctx))
	if s.OwesStart = wasUp; err != nil {
		return fmt.Errorf("stop the VM to attach its new disks: %w", err)
	}
	stoppedByEarlierRun := resumed && !s.wasStopped
	wasAlreadyStopped := !wasUp && !stoppedByEarlierRun
	s.wasStopped = wasAlreadyStopped || s.mustStayStopped()
	s.Power.recordReached(guests.PowerStopped)
	s.OwesStart = !s.wasStopped
	if s.wasStopped && s.Decided.ChecksNewDisks {
		return guests.NewChangedError([]string{"it was running, and is stopped now, so its old disks would be deleted without the planned check of the new system"})
	}
	fingerprints := outgoing.AfterStop(ctx)
	s.HasProvisionalFingerprints = outgoing.IsProvisional
	return s.exchange(ctx, config, fingerprints, additions, staying, s.wasStopped)
}

// exchange gives the stopped VM its other disks.
func (s *DiskSwap) exchange(ctx context.Context, config *guestconfig.Config, fingerprints map[string]string, additions vmreinstall.Additions, staying []string, stopped bool) error {
	if s.Decided.Rebuild.Returns() {
		if err := vmreinstall.SwapBack(ctx, s.Client, s.Guest, fingerprints, staying, stopped); err != nil {
			return fmt.Errorf("attach the VM's old disks again: %w", err)
		}
		return nil
	}
	if s.backup != nil {
		if err := s.backup.Swap(ctx, s.Client, s.Guest, fingerprints, stopped); err != nil {
			return fmt.Errorf("give the VM the disks and settings of the backup: %w", err)
		}
		return nil
	}
	if s.Decided.CopiesEFIDisk {
		if err := vmreinstall.UnlinkEFIDisk(ctx, s.Client, s.Guest, config, fingerprints, stopped); err != nil {
			return fmt.Errorf("copy the EFI disk: %w", err)
		}
	}
	if err := vmreinstall.SwapDisks(ctx, s.Client, s.Guest, fingerprints, additions, stopped); err != nil {
		return fmt.Errorf("replace the VM's old disks with the new ones: %w", err)
	}
	return nil
}

// readOutgoing reads the disks that the swap will detach, and runs before the shutdown. It drops the unused proof of
// ownership, because it may have to list a storage, which can be slow.
func (s *DiskSwap) readOutgoing(ctx context.Context, config *guestconfig.Config, back bool) *vmreinstall.Outgoing {
	slots := vmreinstall.OutgoingSlots(config, back)
	if s.Decided.CopiesEFIDisk && !back {
		slots = append(slots, vmreinstall.EFISlot)
	}
	if swap, _ := vmreinstall.SwapOf(config); back {
		slots = append(slots, swap.ImportedSlots()...)
	} else if s.backup != nil {
		slots = slices.AppendSeq(slots, maps.Keys(s.backup.Imports))
	}
	s.Permission.Take()
	return vmreinstall.ReadOutgoing(ctx, s.Client, config, slots)
}

// reserveRoom reserves the storage space that the new disks need to grow to their configured sizes after the swap. It
// fails if there is not enough.
func (s *DiskSwap) reserveRoom(ctx context.Context, config *guestconfig.Config) (err error) {
	growth := vmreinstall.GrowthOf(ctx, s.Client, config, func(slot string) codec.Size {
		return settings.BytesOf(settings.Fields(s.Managed.Disks()[slot])["size_gib"])
	})
	if len(growth) > 0 && !s.IgnoresRoom {
		s.Permission.Take()
		s.Room, err = vmreinstall.ClaimGrowth(ctx, s.Client, config.Node, growth, s.Deadline.Suspend)
	}
	return err
}

// mustStayStopped reports whether the plan found the VM stopped, and enforce_power or ha.state requires it to stay
// stopped.
func (s *DiskSwap) mustStayStopped() bool {
	isEnforced := s.Plan.Power() == guests.PowerStopped && settings.IsTrue(s.Plan.Values["enforce_power"])
	return s.State.Status() == guests.PowerStopped && (isEnforced || guests.HAPower(s.Plan) == guests.PowerStopped)
}

// Start brings a reinstalled VM to the planned power state, or else to its power state from before the reinstall.
func (s *DiskSwap) Start(ctx context.Context) error {
	want := s.Plan.Power()
	switch {
	case guests.ChangesPower(s.Plan, s.State):
	case s.wasStopped:
		want = s.Power.Status()
	case want != guests.PowerPaused:
		want = guests.PowerRunning
	}
	switch {
	case want == guests.PowerRunning:
		if err := s.Power.bootWith(ctx, s.Permission.unspent); err != nil {
			return err
		}
	case want != s.Power.Status():
		if err := s.Power.Set(ctx, lifecycle.PowerState(want)); err != nil {
			return err
		}
	}
	return s.Services.apply(ctx)
}

// SwapBack attaches the disks that a VM had before its rebuild again. The other arguments are passed to
// [vmreinstall.SwapBack].
func (s *DiskSwap) SwapBack(ctx context.Context, staying []string, staysStopped bool) error {
	before, options := s.lastRead(), s.Power.DiscardOptions(ctx)
	options.ForceStop = true // The new system may be too broken to shut down.
	s.Permission.Forget()
	outgoing := s.readOutgoing(ctx, before, true)
	if _, err := vmreinstall.StopIfUp(ctx, s.Client, s.Guest, nil, options); err != nil {
		return fmt.Errorf("stop it: %w", err)
	}
	s.Power.recordReached(guests.PowerStopped)
	if err := vmreinstall.SwapBack(ctx, s.Client, s.Guest, outgoing.AfterStop(ctx), staying, staysStopped); err != nil {
		return fmt.Errorf("attach its old disks: %w", err)
	}
	swap, _ := vmreinstall.SwapOf(before)
	for _, slot := range swap.ImportedSlots() { // The swap has created these volumes.
		s.staged = append(s.staged, codec.VolumeIn(before.Get(slot)))
	}
	return nil
}

// Finish deletes the disks that a reinstall has replaced, except those in the argument spared. It is the last API call
// of the apply.
func (s *DiskSwap) Finish(ctx context.Context, spared []string) error {
	config, err := vmreinstall.FinishSwap(ctx, s.Client, s.Guest, s.Permission.completion, append(proxmox.AsUnused(s.staged...), s.Volumes.Deletes...), spared, s.Notes.ending())
	if err != nil {
		return fmt.Errorf("delete the old disks: %w", err)
	}
	s.RecordLatest(config)
	return nil
}

// ReadStaged reads the VM, and records the new disks that are prepared for it, so that [DiskSwap.Finish] may delete
// them.
func (s *DiskSwap) ReadStaged(ctx context.Context) (*guestconfig.Config, error) {
	config, err := s.Permission.Obtain(ctx)
	if err == nil {
		s.staged = vmreinstall.StagedVolumes(config)
	}
	return config, err
}
