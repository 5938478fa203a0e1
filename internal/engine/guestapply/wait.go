package guestapply

import (
	"context"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/tfbase"
)

// Wait waits for the condition in wait_for, if the apply has started the guest. what names it.
func (a *Apply) Wait(ctx context.Context, what string) error {
	if !guests.Waits(a.Plan) || !a.Started || a.Status() != guests.PowerRunning {
		return nil
	}
	if a.isExpectedBack() {
		limited, done := a.turn.member.LimitWait(ctx)
		defer done()
		ctx = limited
	}
	config := *a.Latest
	config.Node = a.Guest.Node
	return a.poll(ctx, what, func() (bool, error) { return a.Kind.Awaited(ctx, a.Client, &config, a.Plan, a.Plan.WaitFor()) })
}

// pollInterval is the polling interval while waiting for a guest.
const pollInterval = time.Second

// poll calls ask until it returns true, and keeps waiting while the guest or its agent is
// unavailable. A permission error or a command that the agent rejects ends the wait with a
// [WaitError], which keeps the guest.
func (a *Apply) poll(ctx context.Context, what string, ask func() (bool, error)) error {
	last := ""
	for {
		done, err := ask()
		switch {
		case err == nil && done:
			return nil
		case ctx.Err() != nil:
			return &WaitError{What: what, Err: ctx.Err(), last: last, limit: a.waitLimit()} // The request that it ended is not the cause.
		case apierrors.IsPermission(err), apierrors.IsAgentRefusal(err):
			return &WaitError{What: what, Err: err}
		case err != nil && !apierrors.IsAgentUnavailable(err) && !apierrors.IsUnavailable(err):
			return err
		}
		if result := rolling.WaitResult(a.Plan.WaitFor(), err); result != last {
			last = result
			tfbase.LogInfo(ctx, fmt.Sprintf("%s %d is not ready: %s", a.Kind, a.Guest.VMID, result))
		}
		if err := a.Client.Clock.Sleep(ctx, pollInterval); err != nil {
			return &WaitError{What: what, Err: err, last: last, limit: a.waitLimit()}
		}
	}
}
