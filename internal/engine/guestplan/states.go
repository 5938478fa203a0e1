package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// planResume decides that the apply first resumes a hibernated VM, if the plan starts the VM. The rest of the plan then
// sees the running VM that the apply will change.
func (d *Draft) planResume() {
	isToRun := d.Config.Power() == guests.PowerRunning && guests.ChangesPower(d.Config, d.State)
	startsHibernatedVM := d.states.Lock == gueststate.Hibernated && isToRun
	if startsHibernatedVM && d.State.Provisioned() && !d.IsGone() {
		d.Decided.Resumes, d.forcesUpdate = true, true
		d.State.SetStatus(guests.PowerRunning)
	}
}

// stopOptions returns how the update shuts its guest down.
func (c *Change) stopOptions() lifecycle.PowerOptions {
	if c.Decided.Rebuild.Runs() && c.Reinstall.Happens != predict.No {
		return guests.DiscardOptions(c.Config)
	}
	return guests.StopOptions(c.Config)
}

// describePowerCut returns a sentence, with a leading space, if a consequence can cut the guest's power.
func (c *Change) describePowerCut(of consequences.Consequence) string {
	stop, configured := c.stopOptions(), c.Config.Values["stop"]
	switch {
	case !guests.WasSeenUp(c.State), guests.HasUnknownStop(c.Config):
	case of == consequences.Shutdown && !guests.Stops(c.Plan, c.State): // HA stops it, with a timeout of its own.
	case stop.ShutdownTimeout == 0:
		return fmt.Sprintf(" Its power is cut without a shutdown, because stop.shutdown_timeout is %q.", settings.TextOf(settings.Field(configured, "shutdown_timeout")))
	case stop.ForceStop:
		return " Its power is cut if it does not shut down in time."
	}
	return ""
}

// rejectForcedStop fails an update that has HA shut a VM down, unless the configuration allows cutting its power.
func (c *Change) rejectForcedStop(ctx context.Context, f *Findings) {
	if c.Kind.Kind != guestconfig.KindVM || !guests.WasSeenUp(c.State) || c.stopOptions().ForceStop {
		return
	}
	if shutsDown := c.Decided.StopsToMove || c.After().ShutsDown == predict.Yes; !shutsDown || !c.isStoppedByHA(ctx) {
		return
	}
	remedy := `To shut it down without HA, first change its HA state to "ignored", as ha.state does.`
	if !guests.HasHAFailover(c.State) && c.HAChangesPower() {
		remedy = `To shut it down without HA, set power = "stopped" too.`
	}
	f.RejectLoss(c, settings.At("stop").AtName("force"), "HA would cut the power of a VM that does not shut down in time",
		fmt.Sprintf("HA carries out the shutdown of %s, and always forces it after a timeout. To accept that, set stop.force = true. %s", c.who(), remedy))
}

// isStoppedByHA reports whether HA carries out the update's shutdown. The guest's HA resource need not be configured here.
func (c *Change) isStoppedByHA(ctx context.Context) bool {
	if guests.HasHAFailover(c.State) || (c.HAChangesPower() && !guests.Stops(c.Plan, c.State)) {
		return true
	}
	if !settings.IsNull(c.State.Values[guestschema.HA.Name]) { // The cluster's list follows a new state only later.
		return false
	}
	listed, _, _ := c.Client.View.Guest(ctx, c.State.VMID()) // The check of the quorum has reported any error.
	return listed.HAState != "" && listed.HAState != proxmox.HAIgnored
}

// operations returns what an update is certain to do to its guest, in the order of the apply.
func (c *Change) operations() []gueststate.Operation {
	var all []gueststate.Operation
	add := func(holds bool, operations ...gueststate.Operation) {
		if holds {
			all = append(all, operations...)
		}
	}
	stop := c.stopOptions()
	after := c.After()
	add(c.Decided.Resumes, gueststate.Start)
	add(guests.Stops(c.Plan, c.State) && !c.Recreates(), stop.StopOperation())
	add(c.Decided.Rebuild.Runs() && c.Reinstall.Happens == predict.Yes, gueststate.Reinstall)
	add(c.isCertainToMove(), gueststate.Migrate)
	add(slices.ContainsFunc(after.Wanted.Changed(c.Before().Wanted), func(key string) bool {
		wanted := after.Wanted.Get(key)
		return wanted.IsKnown() || (wanted.Exists() != predict.Maybe && c.Config.IsFullyKnown())
	}), gueststate.Edit)
	add(c.Decided.StopsToMove, stop.StopOperation(), gueststate.Start)
	all = append(all, c.powerOperations()...)
	add(after.Reboots == predict.Yes, stop.RestartOperation(c.Kind.Kind))
	return all
}

// powerOperations returns the start and the HA operation that an update performs after its writes and before its
// reboot.
func (c *Change) powerOperations() (all []gueststate.Operation) {
	if guests.ChangesPower(c.Plan, c.State) && c.Plan.Power() != guests.PowerStopped && c.State.Status() != guests.PowerRunning {
		all = append(all, gueststate.Start)
	}
	if !c.ServiceChanged(guestschema.HA) {
		return all
	}
	ha := c.Plan.Values[guestschema.HA.Name]
	switch state := settings.TextOf(settings.Field(ha, "state")); {
	case settings.IsNull(ha), state == proxmox.HAIgnored:
		return append(all, gueststate.LeaveHA)
	case !c.HAChangesPower():
		return all
	case state == proxmox.HAStarted:
		return append(all, gueststate.StartByHA)
	case state == proxmox.HADisabled:
		return append(all, gueststate.DisableHA)
	}
	return append(all, gueststate.StopByHA)
}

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
	if c.rejectForcedStop(ctx, f); c.Unfinished() {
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
