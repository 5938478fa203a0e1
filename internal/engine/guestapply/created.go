package guestapply

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateNamesake marks an unfinished guest that was created beside a managed guest of the same name. The
// apply that creates it writes the key for the one that finishes it.
const privateNamesake tfbase.PrivateKey[bool] = "namesake"

// releaseName completes the marker of a new guest that only failed its wait. The state keeps it as not provisioned. With
// create_before_destroy, its successor would otherwise mistake it for the leftover of a killed run. An interrupted run
// may be just that.
func (a *Apply) releaseName(expired context.Context, err error) {
	reachesState := a.created && !a.State.Exists() && !errors.Is(expired.Err(), context.Canceled)
	if errors.As(err, new(*WaitError)) && (a.hasNamesake || reachesState) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(expired), readBackTimeout)
		defer cancel()
		_, _ = a.Client.Complete(ctx, a.Guest, nil) // If it fails, the error of that create has a remedy.
	}
}

// recordCandidate tells the destroys of the run how the provisioning of a guest has ended, since it may replace theirs.
func (a *Apply) recordCandidate(err error) {
	if a.State.Provisioned() && (!a.Turn.hasRecovered() || a.Diags.HasError()) {
		return
	}
	c := &successor.Candidate{
		Guest: successor.Guest{VMID: a.Guest.VMID, UID: a.Guest.UID, Name: a.Plan.Text(a.Kind.NameAttribute), WaitFor: a.Plan.WaitFor()},
		Kind:  a.Kind, Group: guests.PolicyOf(a.Plan).Group, Unfinished: describeFailure(err), HasFailed: a.Diags.HasError(), Namesakes: a.namesakes,
		IsStopped: err == nil && a.Power.Status() != guests.PowerRunning && !a.Kind.IsTemplate(a.Plan), WasToRun: a.State.Exists() && guests.ShouldRun(a.State),
	}
	if err == nil {
		c.Check = a.Turn.lateCheck()
	}
	successor.RecordCreated(a.facts, c)
}

// predecessorAdvice returns advice for the error of a new guest that may replace another.
func (a *Apply) predecessorAdvice() []string {
	switch {
	case a.hasNamesake:
		return []string{"If this guest replaces another with create_before_destroy, the old guest is kept. " + successor.DeposedRemedy("<old VMID>")}
	case a.Turn.isLeftNotReady(): // A successor with another name looks like any member that was left not ready.
		return []string{"If the plan shows a deposed object of this resource, this guest replaces it. " + successor.KeepRemedy("<old VMID>")}
	}
	return nil
}
