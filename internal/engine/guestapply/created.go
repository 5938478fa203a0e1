package guestapply

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateNamesake marks an unfinished guest that was created beside a managed guest of the same name. The
// apply that creates it writes the key for the one that finishes it.
const privateNamesake tfbase.PrivateKey[bool] = "namesake"

// expectReady makes a started member pass its checks if it replaces one of the same name. Other new
// members may get their service from a later step of the run.
func (a *Apply) expectReady(ctx context.Context) error {
	if !a.hasNamesake || a.turn.member == nil {
		return nil
	}
	if replaces, err := a.turn.member.HasNamesake(ctx); err != nil || !replaces {
		return err
	}
	return a.tagNotReady(ctx)
}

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
	hasRecovered := a.turn.served && !a.turn.taken
	if a.State.Provisioned() && (!hasRecovered || a.Diags.HasError()) {
		return
	}
	c := &successor.Candidate{
		Guest: successor.Guest{VMID: a.Guest.VMID, UID: a.Guest.UID, Name: a.Plan.Text(a.Kind.NameAttribute), WaitFor: a.Plan.WaitFor()},
		Kind:  a.Kind, Group: guests.PolicyOf(a.Plan).Group, Unfinished: describeFailure(err), HasFailed: a.Diags.HasError(), Namesakes: a.namesakes,
		IsStopped: err == nil && a.Status() != guests.PowerRunning && !a.Kind.IsTemplate(a.Plan), WasToRun: a.State.Exists() && guests.ShouldRun(a.State),
	}
	if err == nil && a.turn.member != nil && !a.turn.served && a.Status() == guests.PowerRunning {
		c.Check = a.lateCheck()
	}
	successor.RecordCreated(a.facts, c)
}

// lateCheck returns a function that waits for a member's checks after its apply, once for all callers. If
// they fail, the member stays tagged as not ready, so the next run plans an update that waits again.
func (a *Apply) lateCheck() func(context.Context) string {
	late := &Apply{
		Approved: a.Approved, Kind: a.Kind, Client: a.Client, Diags: new(diag.Diagnostics),
		Outcome: Outcome{Guest: a.Guest, Unprovisioned: true, reached: guests.PowerRunning, turn: turn{run: a.turn.run}},
	}
	var isBegun atomic.Bool // A caller that waits in a sync.Once would stop the clock of testing/synctest.
	var err error
	done := make(chan struct{})
	return func(ctx context.Context) string {
		if !isBegun.Swap(true) {
			late.interrupted = ctx.Done()
			bounded, cancel := late.withDeadline(ctx)
			defer cancel()
			err = late.inGroup(bounded, late.tagNotReady)
			close(done)
		}
		<-done
		return describeFailure(err)
	}
}

// predecessorAdvice returns advice for the error of a new guest that may replace another.
func (a *Apply) predecessorAdvice() []string {
	switch {
	case a.hasNamesake:
		return []string{"If this guest replaces another with create_before_destroy, the old guest is kept. " + successor.DeposedRemedy("<old VMID>")}
	case a.turn.notReady && !a.turn.taken: // A successor with another name looks like any member that was left not ready.
		return []string{"If the plan shows a deposed object of this resource, this guest replaces it. " + successor.KeepRemedy("<old VMID>")}
	}
	return nil
}
