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

// createdGuest is a new guest as a possible successor: see package successor.
type createdGuest struct {
	*Apply
	// hasNamesake is set if another managed guest had the name of a new one, which may be its successor.
	hasNamesake bool
	// namesakes is their number, in the run that creates it.
	namesakes int
	// failedToStart is set if it is fully configured, and its first start has failed.
	failedToStart bool
	// isNameReleased is set once [createdGuest.releaseName] has completed its marker.
	isNameReleased bool
	// damagedOn is the value of [privateDamaged].
	damagedOn string
	// roomDone is the result of [proxmox.Client.AwaitRoom], or nil.
	roomDone func()
}

// AwaitRoom waits until a full clone fits on its source's node, beside the other clones of the run.
func (a *Apply) AwaitRoom(ctx context.Context, source *guestconfig.Config, storage string) (err error) {
	a.createdGuest.roomDone, err = a.Client.AwaitRoom(ctx, source, storage, a.Plan.Node() != "" && a.Plan.Node() != source.Node)
	return err
}

// releaseRoom lets the clones go on that wait for this one.
func (c *createdGuest) releaseRoom() {
	if c.roomDone != nil {
		c.roomDone()
	}
}

// BeforeFirstBoot records that a new guest has all of its volumes, for a boot that precedes [Apply.StartConfigured].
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

// privateNamesake marks an unfinished guest that was created beside a managed guest of the same name. The
// apply that creates it writes the key for the one that finishes it.
const privateNamesake tfbase.PrivateKey[bool] = "namesake"

// releaseName completes the marker of a new guest that only failed its start or its wait. The state keeps it as not provisioned. With
// create_before_destroy, its successor would otherwise mistake it for the leftover of a killed run. An interrupted run
// may be just that.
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

// recordCandidate tells the destroys of the run how the provisioning of a guest has ended, since it may replace theirs.
func (c *createdGuest) recordCandidate(err error) {
	if c.State.Provisioned() && (!c.Turn.hasRecovered() || c.Diags.HasError()) {
		return
	}
	candidate := &successor.Candidate{
		Guest: successor.Guest{VMID: c.Guest.VMID, UID: c.Guest.UID, Name: c.Plan.Text(c.Kind.NameAttribute), WaitFor: c.Plan.WaitFor()},
		Kind:  c.Kind, Group: guests.PolicyOf(c.Plan).Group, Unfinished: describeFailure(err), HasFailed: c.Diags.HasError(), Namesakes: c.namesakes,
		IsStopped: err == nil && c.Power.Status() != guests.PowerRunning && !c.Kind.IsTemplate(c.Plan), WasToRun: c.State.Exists() && guests.ShouldRun(c.State),
	}
	if err == nil {
		candidate.Check = c.Turn.lateCheck()
	}
	successor.RecordCreated(c.facts, candidate)
}

// predecessorAdvice returns advice for the error of a new guest that may replace another.
func (c *createdGuest) predecessorAdvice() []string {
	switch {
	case c.hasNamesake:
		return []string{"If this guest replaces another with create_before_destroy, the old guest is kept. " + successor.DeposedRemedy("<old VMID>")}
	case c.Turn.isLeftNotReady(): // A successor with another name looks like any member that was left not ready.
		return []string{"If the plan shows a deposed object of this resource, this guest replaces it. " + successor.KeepRemedy("<old VMID>")}
	}
	return nil
}

// recordNamesakes records the number of guests with the new one's name. With create_before_destroy, any of them may be
// the guest that the new one replaces, so only the plan warns of them.
func (c *createdGuest) recordNamesakes(found []string) {
	if len(found) > 0 {
		c.hasNamesake, c.namesakes = !c.State.Exists(), len(found)
	}
}

// DescriptionFrom returns the description of a guest that is cloned or restored from source: the
// configured one, or else the source's without its marker.
func (a *Apply) DescriptionFrom(source *guestconfig.Config) string {
	if settings.IsNull(a.Managed.Values["description"]) {
		return records.SplitDescription(source.Description())
	}
	return a.Plan.Text("description")
}

// loadTask returns the creation task, or zero if none is known.
func loadTask(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) codec.UPID {
	text, ok := guests.PrivateTask.Lookup(ctx, from, diags)
	if !ok {
		return codec.UPID{}
	}
	upid, err := codec.ParseUPID(text)
	explain.AddWarning(diags, "read the task that created the guest", err)
	return upid
}
