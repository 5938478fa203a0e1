package container

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// containerRebuild is the [guestapply.Rebuilder] of a container, which is destroyed and created again while its holder has
// the kept volumes: see package ctreinstall.
type containerRebuild struct{ *containerApply }

// recreation is the part of an apply that remembers a container's rebuild.
type recreation struct {
	*guestapply.Shared

	// steps is nil until the rebuild is described.
	steps *ctreinstall.Reinstallation
	spec  ctreinstall.ReinstallSpec
	// old identifies the container before its destroy.
	old proxmox.Guest
}

func (r *recreation) begin(spec ctreinstall.ReinstallSpec) {
	r.steps, r.spec, r.old = ctreinstall.New(r.Client, spec), spec, r.Guest
}

// Progress undoes an earlier run's attempt whose holder proves nothing about the source of this one, so that this source
// is tried before the old container is destroyed. No container goes back from a new system, so that is not looked for.
func (a containerRebuild) Progress(ctx context.Context) (hasNewSystem bool, _ error) {
	rebuild := a.Decided.Rebuild
	if !rebuild.Restores() {
		if err := a.setup.checkScript(); err != nil || !a.Unprovisioned {
			return false, err
		}
	}
	holders, err := ctreinstall.Holders(ctx, a.Client, a.Guest)
	if err != nil {
		return false, err
	}
	if len(holders) > 0 && holders[0].Backup.VolID != "" && !rebuild.Restores() && !rebuild.Exchanges() {
		return false, guests.NewChangedError([]string{"it has an unfinished restore, which the plan did not show"})
	}
	holders = slices.DeleteFunc(holders, func(holder ctreinstall.Holder) bool { return holder.Backup.VolID == rebuild.Backup })
	if len(holders) == 0 {
		return false, nil
	}
	if isIntact, err := ctreinstall.CanUndoReinstall(ctx, a.Client, a.Guest, holders[0]); !isIntact {
		return false, err
	}
	if err := a.takeBackVolumes(ctx, holders); err != nil {
		return false, err
	}
	return false, a.finishUndo(ctx, holders, true)
}

// Stage creates the holder from the new source.
func (a containerRebuild) Stage(ctx context.Context) error {
	describe := a.describeReinstall
	if a.Decided.Rebuild.Restores() {
		describe = a.describeRestore
	}
	spec, err := describe(ctx)
	if err != nil {
		return err
	}
	a.recreation.begin(spec)
	if err := a.recreation.steps.Stage(ctx); err != nil {
		return a.Creation.Record(a.recreation.steps.Created(), err)
	}
	return nil
}

// Exchange destroys the container, creates it from the new source, and gives it its kept volumes.
func (a containerRebuild) Exchange(ctx context.Context) error {
	steps, spec := a.recreation.steps, a.recreation.spec
	err := steps.Exchange(ctx)
	if err := a.Creation.Record(steps.Created(), err); err != nil {
		return err
	}
	if a.Decided.Rebuild.Restores() {
		restored := slices.DeleteFunc(slices.Sorted(maps.Keys(spec.New.Settings)), func(key string) bool { return !ctmodel.MountGroup.Has(key) })
		a.Volumes.AddKnown(restored...)
		a.Config.RewriteAll()
		return a.deleteUnwantedCopies(ctx, restored)
	}
	ctmodel.PrivateInstalledKeys.Set(ctx, a.Private, ctmodel.SSHKeys(a.Plan), a.Diags)
	if !a.Unprovisioned { // An earlier run may have renamed the volumes already.
		a.Volumes.FollowReinstall(ctx, spec.OldConfig)
	}
	a.resetImageSettings()
	return nil
}

// Serve treats the container as a new one.
func (a containerRebuild) Serve(ctx context.Context) error { return a.serve(ctx) }

// Commit marks the container as finished.
func (a containerRebuild) Commit(ctx context.Context) error { return a.complete(ctx) }

// Abort moves the kept volumes back into the old container.
func (a containerRebuild) Abort(ctx context.Context, failed guestapply.Phase) (aborted guestapply.Aborted, _ error) {
	if failed > guestapply.Exchanging {
		return aborted, guestapply.ErrNoReturn
	}
	steps := a.recreation.steps
	if steps != nil && steps.HasDestroyed() {
		return aborted, guestapply.ErrNoReturn
	}
	if steps != nil {
		a.RecordGuest(a.recreation.old)
	}
	holders, err := ctreinstall.Holders(ctx, a.Client, a.Guest)
	if err != nil {
		return aborted, err
	}
	var holder ctreinstall.Holder
	if len(holders) > 0 {
		holder = holders[0]
	}
	isIntact, err := ctreinstall.CanUndoReinstall(ctx, a.Client, a.Guest, holder)
	if err != nil {
		return aborted, err
	}
	if isSavedAsRebuilt := holder.OldSource != "" && holder.OldSource != ctmodel.SourceDigest(a.State); isSavedAsRebuilt || !isIntact {
		return aborted, guestapply.ErrNoReturn
	}
	aborted.OwesStart = steps.OwesStart() || (a.Unprovisioned && holder.WasRunning)
	aborted.Close = func(ctx context.Context) error { return a.finishUndo(ctx, holders, false) }
	return aborted, a.takeBackVolumes(ctx, holders)
}
