package guestapply

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// createdGuest is the part of an apply that tracks a new guest, which may be the replacement of an old guest: see
// package successor.
type createdGuest struct {
	*Apply
	// hasNamesake is set if another managed guest had the new guest's name. The new guest may replace that guest.
	hasNamesake bool
	// namesakes is the number of managed guests with the new guest's name. It is set only in the run that creates the
	// guest.
	namesakes int
	// failedToStart is set if the guest is fully configured, but its first start has failed.
	failedToStart bool
	// isNameReleased is set once [createdGuest.releaseName] has recorded in the ownership marker that the guest is
	// finished.
	isNameReleased bool
	// damagedOn is the storage that ran full while the guest was copied to it, or "": see [privateDamaged].
	damagedOn string
	// roomDone releases the storage space that [proxmox.Client.AwaitRoom] has reserved for the clone. It may be nil.
	roomDone func()
}

// AwaitRoom waits until the node of the template or guest to be cloned has enough storage space for a full clone, in
// addition to the other clones of the run.
func (a *Apply) AwaitRoom(ctx context.Context, source *guestconfig.Config, storage string) (err error) {
	a.createdGuest.roomDone, err = a.Client.AwaitRoom(ctx, source, storage, a.Plan.Node() != "" && a.Plan.Node() != source.Node)
	return err
}

// releaseRoom lets the other clones of the run proceed that wait for this clone's storage space.
func (c *createdGuest) releaseRoom() {
	if c.roomDone != nil {
		c.roomDone()
	}
}

// BeforeFirstBoot records that a new guest has all of its volumes. Call it if the guest has to boot before
// [Apply.StartConfigured].
func (a *Apply) BeforeFirstBoot() {
	a.createdGuest.releaseRoom()
	a.Volumes.recordCreated()
}

// StartConfigured starts a new guest that has all of its settings and volumes, if it is to run.
func (a *Apply) StartConfigured(ctx context.Context) error {
	a.createdGuest.releaseRoom()
	err := a.Power.StartNew(ctx)
	a.createdGuest.failedToStart = err != nil
	return err
}

// privateNamesake is a key of the private state. It is set for an unfinished guest that was created while another
// managed guest had the same name, so that the later apply that finishes the guest knows this.
const privateNamesake tfbase.PrivateKey[bool] = "namesake"

// releaseName marks a new guest as finished in its ownership marker if only its start, or the wait for it, has failed.
// The state still has provisioned = false. Without this, a later replacement with create_before_destroy would be
// blocked, because it would take the guest for one that a killed run has left. After an interrupt the guest may never
// reach the state, so it then stays marked as unfinished, unless it may be replacing a guest of the same name.
func (c *createdGuest) releaseName(expired context.Context, err error) {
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

// recordCandidate records, for the other resources of this run, how the guest's provisioning has ended. With
// create_before_destroy, this guest may be the replacement of a guest that the run is about to destroy, and that
// destroy checks the result.
func (c *createdGuest) recordCandidate(err error) {
	if c.State.Provisioned() && (!c.Turn.hasRecovered() || c.Diags.HasError()) {
		return
	}
	candidate := &successor.Candidate{
		VMID: c.Guest.VMID, UID: c.Guest.UID, Name: c.Plan.Text(c.Kind.NameAttribute), WaitFor: c.Plan.WaitFor(),
		Kind: c.Kind, Group: guests.PolicyOf(c.Plan).Group, Unfinished: describeFailure(err), HasFailed: c.Diags.HasError(), Namesakes: c.namesakes,
		IsStopped: err == nil && c.Power.Status() != guests.PowerRunning && !c.Kind.IsTemplate(c.Plan), WasToRun: c.State.Exists() && guests.ShouldRun(c.State),
	}
	if err == nil {
		candidate.Check = c.Turn.checkAfterApply()
	}
	successor.RecordCreated(c.facts, candidate)
}

// predecessorAdvice returns advice for the error of a new guest that may replace an old guest.
func (c *createdGuest) predecessorAdvice() []string {
	switch {
	case c.hasNamesake:
		return []string{"If this guest replaces another with create_before_destroy, the old guest is kept. " + successor.DeposedRemedy("<old VMID>")}
	case c.Turn.isLeftNotReady(): // A replacement with another name looks like any group member that was left not ready.
		return []string{"If the plan shows a deposed object of this resource, this guest replaces it. " + successor.KeepRemedy("<old VMID>")}
	}
	return nil
}

// recordNamesakes records how many other guests have the new guest's name. The apply does not warn of them, because
// with create_before_destroy any of them may be the guest that is being replaced. Only the plan warns.
func (c *createdGuest) recordNamesakes(found []string) {
	if len(found) > 0 {
		c.hasNamesake, c.namesakes = !c.State.Exists(), len(found)
	}
}

// DescriptionFrom returns the description for a guest that is cloned or restored from a template, container or backup.
// That is the description in the Terraform configuration, or else the original's description without its ownership
// marker.
func (a *Apply) DescriptionFrom(source *guestconfig.Config) string {
	if settings.IsNull(a.Managed.Values["description"]) {
		return records.SplitDescription(source.Description())
	}
	return a.Plan.Text("description")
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
