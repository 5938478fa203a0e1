package guestapply

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Creation is the part of an apply that tracks a new guest, which may be the replacement of an old guest: see package
// successor.
type Creation struct {
	*Shared
	Permission  *Permission
	Inheritance *Inheritance
	Volumes     *Volumes

	// task is the PVE task that creates the guest. It may still be running.
	task codec.UPID
	// created is set once the guest exists.
	created bool
	// hasNamesake is set if another managed guest had the new guest's name. The new guest may replace that guest.
	hasNamesake bool
	// namesakes is the number of managed guests with the new guest's name. It is set only in the run that creates the
	// guest.
	namesakes int
	// failedToStart is set if the guest is fully configured, but its first start has failed.
	failedToStart bool
	// isNameReleased is set once [Creation.releaseName] has recorded in the ownership marker that the guest is
	// finished.
	isNameReleased bool
	// damagedOn is the storage that ran full while the guest was copied to it, or "": see [privateDamaged].
	damagedOn string
	// room is the storage space that is claimed for the clone, or nil.
	room *proxmox.RoomClaim
}

// load reads what an earlier apply has recorded about an unfinished creation.
func (c *Creation) load(ctx context.Context, private tfbase.PrivateReader) {
	if !c.Unprovisioned {
		return
	}
	c.task, c.damagedOn = loadTask(ctx, private, c.Diags), privateDamaged.Get(ctx, private, c.Diags)
	c.hasNamesake = privateNamesake.Get(ctx, private, c.Diags) && !c.Decided.Rebuild.Runs()
}

// savePrivate writes what the next apply needs to finish the creation.
func (c *Creation) savePrivate(ctx context.Context, state settings.Document) {
	if c.hasTask() {
		guests.PrivateTask.Set(ctx, c.Private, c.task.String(), c.Diags)
	} else {
		guests.PrivateTask.Drop(ctx, c.Private, c.Diags)
	}
	successor.Forget(ctx, c.Private, c.Diags)
	privateNamesake.SetOrDrop(ctx, c.Private, c.hasNamesake && !state.Provisioned(), c.Diags)
	if state.Provisioned() {
		privateDamaged.Drop(ctx, c.Private, c.Diags)
	}
}

// hasTask reports whether the task that creates the guest may still be running.
func (c *Creation) hasTask() bool { return !c.task.IsZero() }

// CopyFrom records that the new guest gets the volumes and settings of a template, container or backup.
func (c *Creation) CopyFrom(source *guestconfig.Config) {
	c.Volumes.expectFrom(source)
	c.Inheritance.copyFrom(source)
}

// Record records a guest that was fully or partly created, and returns err unchanged.
func (c *Creation) Record(created lifecycle.Created, err error) error {
	if created.Guest.VMID != 0 {
		created.Guest.Jobs = c.Guest.Jobs // A reinstall restores the guest's replication jobs.
		c.RecordGuest(created.Guest)
	}
	c.Permission.hold(created.Own)
	if created.Own != nil && !c.State.Exists() {
		c.Volumes.expectFrom(created.Own.Config())
		c.Inheritance.recordCopy(created.Own.Config())
	}
	if !c.State.Exists() {
		c.placements().RecordCreated(c.Guest.VMID)
	}
	interrupted, isInterrupted := errors.AsType[*apierrors.InterruptedError](err)
	switch {
	case isInterrupted && created.Guest.VMID != 0:
		// If there is no guest, the interrupted task is one that deletes what a failed creation has left.
		c.task = interrupted.UPID
	case err == nil:
		c.task, c.created = codec.UPID{}, true
		c.room.RecordTaken()
	}
	summary, heading := fmt.Sprintf("The %s was created with warnings", c.Kind), fmt.Sprintf("%s %d was created with warnings", c.Kind.Title(), c.Guest.VMID)
	if err != nil {
		summary, heading = fmt.Sprintf("Proxmox VE reported warnings while creating the %s", c.Kind), "While trying to "+c.action
	}
	warn(c.Diags, summary, heading, created.Warnings)
	guests.WarnOfUnlistedBackups(c.Diags, created.Guest.VMID, created.UnlistedBackups)
	c.recordNamesakes(created.SameName)
	return err
}

// ForgetTask forgets the task at which a reinstall was interrupted. After its undo, a later apply must not take that task
// for the guest's creation.
func (c *Creation) ForgetTask() { c.task = codec.UPID{} }

// Resume waits for a creation that an earlier run started, and for the task that writes a new VM's settings.
func (c *Creation) Resume(ctx context.Context) error {
	mayBeWriting := c.task.IsZero() && c.IsAsCopied() && c.Kind.Kind == guestconfig.KindVM
	if err := c.Record(lifecycle.ResumeClone(ctx, c.Client, c.Guest, c.task)); err != nil {
		return err
	}
	if mayBeWriting {
		err := c.Permission.Wait(func() error {
			_, err := lifecycle.AwaitVolumeTasks(ctx, c.Client, c.Guest)
			return err
		})
		if err != nil {
			return err
		}
	}
	return c.checkResumedCopy(ctx)
}

// recordStart records the result of the first start of a fully configured guest.
func (c *Creation) recordStart(err error) { c.failedToStart = err != nil }

// AwaitRoom waits until the node of the template or guest to be cloned has enough storage space for a full clone, in
// addition to what the other guests of the run count on.
func (c *Creation) AwaitRoom(ctx context.Context, source *guestconfig.Config, storage string) (err error) {
	c.room, err = c.Client.ClaimClone(ctx, source, storage, c.Plan.Node() != "" && c.Plan.Node() != source.Node)
	return err
}

// releaseRoom lets the other guests of the run proceed that wait for this clone's storage space.
func (c *Creation) releaseRoom() { c.room.Release() }

// BeforeFirstBoot records that a new guest has all of its volumes. Call it if the guest has to boot before
// [Apply.StartConfigured].
func (c *Creation) BeforeFirstBoot() {
	c.releaseRoom()
	c.Volumes.recordCreated()
}

// privateNamesake is a key of the private state. It is set for an unfinished guest that was created while another
// managed guest had the same name, so that the later apply that finishes the guest knows this.
const privateNamesake tfbase.PrivateKey[bool] = "namesake"

// releaseName marks a new guest as finished in its ownership marker if only its start, or the wait for it, has failed.
// The state still has provisioned = false. Without this, a later replacement with create_before_destroy would be
// blocked, because it would take the guest for one that a killed run has left. After an interrupt the guest may never
// reach the state, so it then stays marked as unfinished, unless it may be replacing a guest of the same name.
func (c *Creation) releaseName(expired context.Context, err error) {
	reachesState := c.created && !c.State.Exists() && !errors.Is(expired.Err(), context.Canceled)
	releasesAfterWait := errors.As(err, new(*WaitError)) && (c.hasNamesake || reachesState)
	releasesAfterStart := c.failedToStart && reachesState
	if releasesAfterWait || releasesAfterStart {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(expired), readBackTimeout)
		defer cancel()
		_, err = c.Client.Complete(ctx, c.Guest, nil)
		c.isNameReleased = err == nil
	}
}

// predecessorAdvice returns advice for the error of a new guest that may replace an old guest.
func (c *Creation) predecessorAdvice(isLeftNotReady bool) []string {
	switch {
	case c.hasNamesake:
		return []string{"If this guest replaces another with create_before_destroy, the old guest is kept. " + successor.DeposedRemedy("<old VMID>")}
	case isLeftNotReady: // A replacement with another name looks like any group member that was left not ready.
		return []string{"If the plan shows a deposed object of this resource, this guest replaces it. " + successor.KeepRemedy("<old VMID>")}
	}
	return nil
}

// recordNamesakes records how many other guests have the new guest's name. The apply does not warn of them, because
// with create_before_destroy any of them may be the guest that is being replaced. Only the plan warns.
func (c *Creation) recordNamesakes(found []string) {
	if len(found) > 0 {
		c.hasNamesake, c.namesakes = !c.State.Exists(), len(found)
	}
}

// loadTask returns the PVE task that creates the guest from the private state, or the zero value if no task is known.
func loadTask(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) codec.UPID {
	text, ok := guests.PrivateTask.Lookup(ctx, from, diags)
	if !ok {
		return codec.UPID{}
	}
	upid, err := codec.ParseUPID(text)
	explain.AddWarning(diags, "read the task that created the guest", err)
	return upid
}

// untaintAdvice returns advice on how to keep a new guest whose apply failed after it was created.
func (c *Creation) untaintAdvice() []string {
	mayExist := c.created || !c.task.IsZero()
	if !mayExist || c.State.Exists() || c.damagedOn != "" {
		return nil
	}
	advice := fmt.Sprintf("%[1]s %[2]d was created and is kept. Terraform has marked it as tainted, so the next apply would destroy and recreate it. "+
		"To keep it instead, fix the cause, run `terraform untaint` with the resource's address, and apply again.", c.Kind.Title(), c.Guest.VMID)
	if !c.isNameReleased {
		advice += " With create_before_destroy, do that or destroy it in Proxmox VE first, because no guest is created beside an unfinished one of the same name."
	}
	return []string{advice}
}
