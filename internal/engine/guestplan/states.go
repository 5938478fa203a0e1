package guestplan

import (
	"cmp"
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// deferredReboot reports whether the guest's current condition makes the apply postpone a reboot, and returns the
// reason.
func (c *Change) deferredReboot() (_ gueststate.Judgment, isDeferred bool) {
	if c.states == (gueststate.States{}) {
		return gueststate.Judgment{}, false
	}
	stop := c.stopOptions()
	judged := c.Kind.Found(c.State, c.states).Judge(stop.Steps(append(c.powerOperations(), stop.RestartOperation(c.Kind.Kind))...))
	return judged, judged.Verdict == gueststate.Pending
}

// checkStates rejects an update that the guest's current condition, such as a lock, does not allow. It returns the
// update's steps, which the apply checks again. An unfinished guest gets no steps, because its apply first waits for
// the task of the earlier run.
func (c *Change) checkStates(ctx context.Context, f *Findings) gueststate.Steps {
	if !c.UpdatesInPlace() || c.IsLost() {
		return gueststate.Steps{}
	}
	if c.rejectForcedStop(ctx, f); c.Unfinished() || c.Decided.ClearsHAError {
		return gueststate.Steps{}
	}
	steps := c.stopOptions().Steps(c.operations()...)
	judged := judge(ctx, c.Client, c.Kind.Found(c.State, c.states), steps, c.WasRead())
	switch refused := judged.Refusal(); {
	case refused != nil:
		verb := map[gueststate.Operation]string{gueststate.Migrate: "migrate", gueststate.Reinstall: "reinstall"}[judged.Operation]
		if c.Decided.Rebuild.Restores() && judged.Operation == gueststate.Reinstall {
			verb = "restore"
		}
		f.AddError(fmt.Sprintf("Cannot %s %s: %s", cmp.Or(verb, "update"), c.who(), refused.Cause), refused.Remedy+" Then plan again.")
	case judged.Verdict == gueststate.Undone && guests.ChangesPower(c.Plan, c.State) && !c.HAChangesPower():
		f.AddAttributeWarning(settings.At("power"), "HA undoes a change of power once it is armed",
			fmt.Sprintf("%s returns to its requested HA state then. To prevent that, change ha.state too. %s.", consequences.Capitalized(c.who()), judged.Cause))
	}
	return steps
}

// judge returns whether the guest's condition at the last refresh, such as a lock, allows the update's steps. The
// refresh may be outdated unless isFresh is set, so a rejection is then checked again with the cluster's current lists.
func judge(ctx context.Context, client *proxmox.Client, found gueststate.Found, steps gueststate.Steps, isFresh bool) gueststate.Judgment {
	judged := found.Judge(steps)
	if judged.Refusal() == nil || isFresh {
		return judged
	}
	found.States = guests.ListedStates(ctx, client, found.VMID)
	return found.Judge(steps)
}

// destroyRefusals returns the reasons why the guest's condition at the last refresh, such as a lock, does not allow its
// destroy.
func destroyRefusals(ctx context.Context, r *guests.Resource, state settings.Document, states gueststate.States) []guests.Refusal {
	client := r.Data.Client
	_, isFresh := client.View.CachedConfig(r.Kind.Kind, state.Node(), state.VMID())
	refused := judge(ctx, client, r.Kind.Found(state, states), guests.DestroyStopOptions(state).Steps(gueststate.Destroy), isFresh).Refusal()
	if refused == nil {
		return nil
	}
	return []guests.Refusal{{Cause: refused.Cause, Remedy: refused.Remedy}}
}
