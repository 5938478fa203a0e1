package guestapply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// This file has the steps of an apply that need several parts, in the order of an update. Those that start or stop a
// guest are in steps_power.go.

// reachAllowedState fails unless the guest's condition, such as a lock, allows all planned steps. It then resumes a
// hibernated VM, if the plan does so.
func (a *Apply) reachAllowedState(ctx context.Context) error {
	if !a.Decided.Resumes {
		return a.Permission.checkGuestState(ctx, a.Decided.Steps)
	}
	if err := a.Permission.mark(ctx); err != nil {
		return err
	}
	if err := a.Permission.checkGuestState(ctx, a.Decided.Steps); err != nil {
		return err
	}
	if err := a.Power.setWith(ctx, a.Permission.Take(), lifecycle.PowerRunning); err != nil {
		return err
	}
	a.State.SetStatus(guests.PowerRunning)
	return nil
}

// Prepare prepares an existing guest for an update. It writes a missing ownership marker. If the plan stops the guest,
// Prepare stops it now, so that no change stays pending and a container's volumes can be moved.
func (a *Apply) Prepare(ctx context.Context) error {
	if err := a.Permission.mark(ctx); err != nil {
		return err
	}
	if err := a.Services.freeStaleNames(ctx); err != nil {
		return err
	}
	if guests.Stops(a.Plan, a.State) {
		if err := a.drift.checkStopShown(ctx); err != nil {
			return err
		}
		return a.Power.setWith(ctx, a.Permission.Take(), lifecycle.PowerStopped)
	}
	if a.State.Status() == guests.PowerStopped {
		return a.Volumes.attachIncoming(ctx)
	}
	return nil
}

// Relocate moves the guest to its planned pool and node. From a new guest, it first removes the devices in
// drop_inherited. After the move, it ends replication if the plan removes all jobs. It obtains a proof of ownership for
// the next change, and returns the PVE configuration that the ownership check has read. The argument storage is the
// target for volumes that must be copied; "" means the storage of the same name.
func (a *Apply) Relocate(ctx context.Context, storage string) (*guestconfig.Config, error) {
	a.Turn.join(ctx)
	if err := a.Volumes.dropInherited(ctx); err != nil {
		return nil, err
	}
	if err := a.Location.movePool(ctx); err != nil {
		return nil, err
	}
	if err := a.reachNode(ctx, storage); err != nil {
		return nil, err
	}
	if err := a.Services.removeAllJobs(ctx); err != nil {
		return nil, err
	}
	config, err := a.Permission.Obtain(ctx)
	if err != nil {
		return nil, err
	}
	a.Location.recordArrival()
	marker, _ := config.Marker()
	a.Power.recordMarker(marker)
	a.Undo.resume(marker)
	if marker.IsReopened() {
		a.RecordProvisioned()
	}
	return config, a.Volumes.checkRestored(ctx, config)
}

// reachNode migrates the guest, or waits for HA to do that. A restart that an earlier apply has begun comes first.
func (a *Apply) reachNode(ctx context.Context, storage string) error {
	if a.Unprovisioned && a.WasConfigured {
		config, err := a.Permission.Obtain(ctx)
		if err != nil {
			return err
		}
		marker, _ := config.Marker()
		if err := a.Undo.resumeAfterCrash(ctx, config); err != nil {
			return err
		}
		if a.Undo.resume(marker); a.Undo.isRetriedByHA(ctx) {
			a.Location.postponeMove()
			return nil
		}
	}
	if a.Moves() {
		if err := a.migrate(ctx, storage); err != nil {
			return err
		}
	}
	return a.Location.awaitMoveByHA(ctx)
}

// marksMigration reports whether the guest's marker has to record that its migration takes it down.
func (a *Apply) marksMigration(ctx context.Context) bool {
	isLeftToHA := !settings.IsNull(a.State.Values[guestschema.HA.Name])
	if !a.restartsToMigrate() || !a.isServing() || isLeftToHA {
		return false
	}
	// Any write gives the guest an identity, which an outdated node would reject.
	return a.Client.View.OutdatedTarget(ctx, a.Guest.Node, a.Plan.Node()) == nil
}

// migrate moves the guest to its planned node.
func (a *Apply) migrate(ctx context.Context, storage string) error {
	if a.restartsToMigrate() {
		if err := a.Turn.Take(ctx); err != nil {
			return err
		}
	}
	if a.marksMigration(ctx) {
		if err := a.Undo.begin(ctx); err != nil {
			return err
		}
	}
	before, err := a.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	target := a.Plan.Node()
	_, damage := lifecycle.Migrate(ctx, a.Client, a.Guest, a.Permission.Take(), target, a.Decided.StorageMap.Parameter(storage), a.Power.Options(ctx))
	if damage != nil && !proxmox.IsDamagedCopy(damage) {
		return damage
	}
	if a.Unprovisioned && a.IsAsCopied() {
		damage = a.Creation.recordDamage(ctx, damage)
	}
	a.recordNode(target)
	after, err := a.Permission.Obtain(ctx)
	if err != nil {
		return errors.Join(damage, err)
	}
	err = errors.Join(damage, a.Volumes.followMigration(ctx, before, after))
	if a.Guest.Jobs == "" {
		return err
	}
	// PVE may have reversed the direction of a replication job.
	return errors.Join(err, a.Services.recordJobs(ctx, guests.ReplicaTargets(a.State)))
}

// isServing reports whether the apply changes a finished guest that is up, and keeps its system.
func (a *Apply) isServing() bool {
	return a.State.Provisioned() && !a.Decided.Rebuild.Runs() && a.Power.Status() != guests.PowerStopped
}

// RemoveVolumes removes the devices whose volumes the plan deletes, before the guest's settings are written. If the guest
// may restart, that write only detaches them, because it may not come up without them: see [Apply.deletePostponed].
func (a *Apply) RemoveVolumes(ctx context.Context) error {
	if err := a.Volumes.unprotect(ctx); err != nil {
		return err
	}
	if mayRestart := a.Undo.owesStart || (a.Decided.Restarts && a.isServing()); mayRestart {
		a.Volumes.postponeDeletions()
		return nil
	}
	return a.Volumes.deleteRemoved(ctx)
}

// deletePostponed deletes the volumes that [Apply.RemoveVolumes] has kept, unless the update fails. It gets the update's
// error, which may be nil, and returns it or its own.
func (a *Apply) deletePostponed(update context.Context, cause error) error {
	if !a.Volumes.hasPostponed() {
		return cause
	}
	if cause != nil && !a.ending(cause).toleratesWait() {
		a.Volumes.warnOfUndeleted(update)
		return cause
	}
	ctx, cancel := a.Deadline.Afterwards(update)
	defer cancel()
	config, err := a.Permission.Obtain(ctx)
	if err == nil {
		err = a.Config.WithoutProtection(ctx, config, func() error { return a.Volumes.deleteRemoved(ctx) })
	}
	if err == nil {
		err = a.Permission.readLatest(ctx)
	}
	return cmp.Or(err, cause)
}

// BeforeWrite runs before the guest's settings are written. It first frees the names of deleted volumes on the
// replication targets. If the write disconnects a member of a rolling update group or needs a reboot, it then takes the
// member's turn, so that no change is left pending on a member that never gets its turn.
func (a *Apply) BeforeWrite(ctx context.Context) error {
	if err := a.Services.freeDeletedNames(ctx); err != nil {
		return err
	}
	if !a.Decided.NeedsRestart && !a.Decided.Disconnects {
		return nil
	}
	return a.Turn.Take(ctx)
}

// Writer returns a [settings.Writer] that has compared the Terraform configuration's values with the guest's values in
// PVE. For a slot that the guest does not have yet, the function create supplies the initial property string.
func (a *Apply) Writer(config *guestconfig.Config, create func(g *settings.Group, slot string, planned map[string]attr.Value) (string, error)) (*settings.Writer, error) {
	actual := guests.EffectiveValues(config)
	w := &settings.Writer{Applied: a.Decided.Removed, Actual: actual, Desired: maps.Clone(actual), Create: func(g *settings.Group, slot string, planned attr.Value) (string, error) {
		if device := a.Decided.TakenBack[slot]; device != "" {
			return a.Volumes.withCurrentID(device), nil
		}
		return create(g, slot, settings.Fields(planned))
	}}
	for slot, device := range a.Decided.TakenBack {
		wasRequested := codec.RequestsVolume(guests.DevicesIn(a.State)[slot])
		if wasRequested && codec.VolumeIn(actual[slot]) != codec.VolumeIn(device) {
			delete(w.Desired, slot) // The former volume replaces the new one.
		}
	}
	w.IsNew, w.Baseline, w.Running = a.AwaitsSettings(), a.Decided.Baseline, predict.Of(config, predict.Maybe).Running()
	w.Storages, w.IsOnARMNode = a.Decided.DiskStorages, a.Decided.IsARMNode(config.Node)
	w.Unchanged = a.Config.leftPaths()
	w.Guest(a.Kind.Table, a.Managed.Object(), a.Plan.Object())
	a.drift.keepLateTags(w)
	return w, errors.Join(w.Problems...)
}

// ConfigUpdate turns the differences that w has found into one update for PVE. It keeps the ownership marker in the
// description, and the group tags in the tags.
func (a *Apply) ConfigUpdate(w *settings.Writer, config *guestconfig.Config, marker records.Marker) (proxmox.ConfigUpdate, error) {
	description, err := records.JoinDescription(w.Desired["description"], marker.Succeeding(config.Description()))
	if err != nil {
		return proxmox.ConfigUpdate{}, err
	}
	hasItsTags := a.State.Exists() && !a.Unprovisioned && !a.Decided.Rebuild.Restores()
	if hasItsTags && values.Equal(a.State.Values[guests.TagsName], a.Plan.Values[guests.TagsName]) {
		w.Desired[guests.TagsName] = w.Actual[guests.TagsName] // PVE may have converted the tags to lower case.
	}
	w.Desired["description"], w.Actual["description"] = description, strings.TrimRight(config.Description(), "\n")
	if config.Pending["description"] != "" { // A failed request has left other notes for the next start.
		w.Actual["description"] = ""
	}
	a.Turn.writeGroupTags(w, config)
	return w.Update(), nil
}

// Complete records in a new guest's ownership marker that the guest is fully provisioned. It must be the last API call,
// so that a run that is killed earlier leaves a guest that the next run finds as unfinished.
func (a *Apply) Complete(ctx context.Context) error {
	a.Readiness.readAddressesNow(ctx)
	before, err := a.Client.CompleteWith(ctx, a.Guest, a.Permission.completion, a.Notes.ending())
	if err != nil {
		return &lastWriteError{a.Kind.Kind, err}
	}
	a.recordIdentity(before)
	a.RecordLatest(before)
	return nil
}
