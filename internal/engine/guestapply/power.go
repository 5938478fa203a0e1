package guestapply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Power is the part of an apply that starts, stops and reboots a guest.
type Power struct {
	*Shared
	Permission *Permission

	// Started is set once the apply has started or restarted the guest.
	Started bool

	// reached is the power state that the apply has brought the guest to, or "" if the apply has not changed the power
	// state.
	reached string
	// staysStopped is set if a recreated guest stays stopped, because its ownership marker records that it was not
	// running before.
	staysStopped bool
	// isUndoable is set while a failed start would be followed by an undo.
	isUndoable bool
}

// expectUndo records whether a failed start would be followed by an undo.
func (p *Power) expectUndo(isExpected bool) { p.isUndoable = isExpected }

// start sets a new guest's initial power state. A newly created guest is stopped, but a guest that an earlier run has
// left unfinished may be in any state.
func (p *Power) start(ctx context.Context) error {
	want := lifecycle.PowerState(p.Plan.Power())
	wasStopped := p.staysStopped && (want == "" || !guests.ChangesPower(p.Plan, p.State))
	switch {
	case wasStopped, want == "" && guests.HAPower(p.Plan) == guests.PowerStopped, want == lifecycle.PowerStopped && !p.State.Exists():
		p.reached = guests.PowerStopped
		return nil
	case want == "": // Without the attribute power, a new guest is started.
		want = lifecycle.PowerRunning
	case p.Decided.Rebuild.Exchanges() && p.State.Provisioned() && !guests.ChangesPower(p.Plan, p.State):
		// An unchanged power is not enforced, so a reinstalled guest returns to the state that it had. One that was
		// stopped has ended in the first case, so this one was running.
		want = lifecycle.PowerRunning
	}
	if want != lifecycle.PowerRunning {
		return p.Set(ctx, want)
	}
	return p.boot(ctx)
}

// boot starts a guest whose ownership marker shows it as unfinished.
func (p *Power) boot(ctx context.Context) error { return p.bootWith(ctx, nil) }

func (p *Power) bootWith(ctx context.Context, own *proxmox.Owned) error {
	completion, err := lifecycle.StartNew(ctx, p.Client, p.Guest, own, p.Options(ctx))
	if err != nil {
		return fmt.Errorf("start it: %w", err)
	}
	p.Permission.holdCompletion(completion)
	p.RecordLatest(completion.Config())
	p.reached, p.Started = guests.PowerRunning, true
	return nil
}

// RunsAfterReinstall reports whether a container is to be started after its reinstall, even if the reinstall finds it
// stopped. That is the case if the plan starts the container, or if HA or an earlier run may have stopped it.
func (p *Power) RunsAfterReinstall() bool {
	starts := guests.ChangesPower(p.Plan, p.State) && p.Plan.Power() == guests.PowerRunning
	othersMayStop := p.Unprovisioned || !settings.IsNull(p.State.Values[guestschema.HA.Name])
	mayBeInterrupted := p.State.Status() == guests.PowerRunning && othersMayStop
	return starts || mayBeInterrupted
}

// warnIfLeftDown warns if a failed update has stopped a guest that should run, and has not started it again. It also
// warns if the guest no longer exists.
func (p *Power) warnIfLeftDown(expired context.Context) {
	writes := slices.DeleteFunc(p.writes(), func(w proxmox.Write) bool { return w.Op != proxmox.OpStop && w.Op != proxmox.OpStart })
	wasShutDown := writes.Has(proxmox.OpStop) && guests.WasSeenUp(p.State) && guests.ShouldRun(p.Plan)
	wasDestroyed := p.writes().Has(proxmox.OpDestroy)
	wasReinstalled := wasDestroyed && p.Decided.Rebuild.Runs()
	if !wasShutDown && !wasReinstalled {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(expired), readBackTimeout)
	defer cancel()
	status, err := p.Client.Status(ctx, p.Kind.Kind, p.Guest.Node, p.Guest.VMID)
	isBeingDestroyed := expired.Err() != nil && p.writes()[len(p.writes())-1].Op == proxmox.OpDestroy
	mayBeGone := (err != nil || isBeingDestroyed) && p.warnIfGone(ctx, wasDestroyed)
	if mayBeGone || !wasShutDown {
		return
	}
	mayStillStop := expired.Err() != nil && !p.Started && writes[len(writes)-1].Op == proxmox.OpStop
	const remedy = `Fix the cause and apply again, which starts the guest. If the token lacks VM.Config.Options, that needs power = "running".`
	switch {
	case err == nil && !status.Running():
		p.Diags.AddWarning("The guest is left stopped",
			fmt.Sprintf("%s was shut down for the update, which ended before the guest was started again. %s", p.Kind.Describe(p.State), remedy))
	case err != nil && !p.Started, mayStillStop:
		p.Diags.AddWarning("The guest may be left stopped",
			fmt.Sprintf("%s was asked to shut down for the update, which ended before the guest was seen running again. %s", p.Kind.Describe(p.State), remedy))
	}
}

// warnIfGone warns if the guest no longer exists, or may no longer exist. It reports whether it has warned.
func (p *Power) warnIfGone(ctx context.Context, wasDestroyed bool) bool {
	switch isFree, _ := p.Client.Cluster.VMIDFree(ctx, p.Guest.VMID); {
	case isFree:
		p.Diags.AddWarning("The guest is gone",
			p.Kind.Describe(p.State)+" was destroyed during the update, and no longer exists. Fix the cause and apply again to create it.")
	case wasDestroyed && !p.Started:
		p.Diags.AddWarning("The guest may be gone",
			p.Kind.Describe(p.State)+" was to be destroyed and created again, and the result is unknown. If it exists, it may be left stopped. Fix the cause and apply again.")
	default:
		return false
	}
	return true
}

// restartsFor reports whether the plan has announced a reboot for the pending change of a PVE key.
func (p *Power) restartsFor(key string) bool {
	if !p.Decided.Restarts {
		return false
	}
	return p.Decided.Rebuild.Runs() || p.Kind.IsCloudInitKey(key) || slices.Contains(slices.Concat(p.Decided.RestartsFor, p.Decided.DeletedSlots), key)
}

// warnOfPending warns of pending changes that neither the plan nor the prior state has shown.
func (p *Power) warnOfPending(waiting []string) {
	if status := p.Status(); !p.Decided.WarnsOfPending && (status == guests.PowerRunning || status == guests.PowerPaused) {
		added := slices.DeleteFunc(slices.Clone(waiting), func(key string) bool { return slices.Contains(p.State.RebootRequired(), key) })
		p.Kind.PendingChanges(p.State, status, added).Warn(p.Diags, p.Kind.Kind, "")
	}
}

// Set changes the guest's power state.
func (p *Power) Set(ctx context.Context, want lifecycle.PowerState) error {
	return p.setWith(ctx, nil, want)
}

// setWith is like [Power.Set], but takes a proof of ownership for its first request. The proof may be nil.
func (p *Power) setWith(ctx context.Context, own *proxmox.Owned, want lifecycle.PowerState) error {
	p.Permission.Take() // Drop the unused proof of ownership: a stop applies pending changes, which outdates it.
	before, err := lifecycle.Power(ctx, p.Client, p.Guest, own, want, p.Options(ctx))
	if err != nil {
		return fmt.Errorf("set its power state to %s: %w", want, err)
	}
	if p.Decided.Resumes || p.State.Status() == guests.PowerPaused {
		// The guest's condition in the private state, such as paused or hibernated, is now outdated. Drop it here,
		// because the next plan may run without a refresh.
		guests.PrivateStates.Drop(ctx, p.Private, p.Diags)
	}
	p.RecordLatest(before)
	p.reached = string(want)
	p.Started = want == lifecycle.PowerRunning && p.State.Status() != guests.PowerPaused
	return nil
}

// forceOff stops a guest that may be too broken to shut down.
func (p *Power) forceOff(ctx context.Context) error {
	options := p.Options(ctx)
	options.ForceStop, options.AsksTwice = true, false
	if _, err := lifecycle.Power(ctx, p.Client, p.Guest, nil, lifecycle.PowerStopped, options); err != nil {
		return fmt.Errorf("stop it: %w", err)
	}
	p.reached = guests.PowerStopped
	return nil
}

// Options returns the planned options for power changes. Until a reinstall has started the new system, they are the
// [Power.DiscardOptions].
func (p *Power) Options(ctx context.Context) lifecycle.PowerOptions {
	if p.Decided.Rebuild.Exchanges() && !p.Started {
		return p.DiscardOptions(ctx)
	}
	return p.reporting(ctx, guests.StopOptions(p.Managed))
}

// DiscardOptions returns the options for stopping a system that is discarded: see [guests.DiscardOptions].
func (p *Power) DiscardOptions(ctx context.Context) lifecycle.PowerOptions {
	return p.reporting(ctx, guests.DiscardOptions(p.Managed))
}

// reporting connects the options' callbacks to the apply.
func (p *Power) reporting(ctx context.Context, options lifecycle.PowerOptions) lifecycle.PowerOptions {
	options.Progress, options.Located, options.EndsBeforeHAError = progress(ctx), p.recordNode, p.isUndoable
	options.Forced = func() {
		warnOfPowerCut(p.Diags, proxmox.NameGuest(p.Kind.Kind, p.Guest.VMID, p.Plan.Text(p.Kind.NameAttribute), ""))
	}
	return options
}

// warnOfPowerCut reports that the apply has forced a guest to stop.
func warnOfPowerCut(diags *diag.Diagnostics, who string) {
	diags.AddWarning("A guest was powered off, because it did not shut down",
		consequences.Capitalized(who)+" may have lost what it had not yet written to its volumes. To give it more time, increase stop.shutdown_timeout. "+
			"To let the apply fail instead, set stop.force = false.")
}

// Status returns the guest's last known power state.
func (p *Power) Status() string {
	return cmp.Or(p.reached, p.State.Status())
}

// warn reports the warnings of a PVE task, if it has any. The argument heading names the guest.
func warn(diags *diag.Diagnostics, summary, heading string, warnings []string) {
	if len(warnings) > 0 {
		diags.AddWarning(summary, heading+":\n"+strings.Join(warnings, "\n"))
	}
}

// recordReached records the power state that a step has brought the guest to, without [Power.Set].
func (p *Power) recordReached(power string) { p.reached = power }

// RecordStarted records that the guest has been started or restarted, so that the apply waits for it.
func (p *Power) RecordStarted() { p.Started = true }

// recordMarker takes from a guest's ownership marker whether the guest stays stopped.
func (p *Power) recordMarker(marker records.Marker) { p.staysStopped = marker.Stopped }

// keepStopped makes [Power.start] leave the guest stopped, unless the plan changes its power.
func (p *Power) keepStopped() { p.staysStopped = true }

// Record records that the guest is running or stopped, if that differs from its last known state.
func (p *Power) Record(power lifecycle.PowerState) {
	if power != "" && (power == lifecycle.PowerStopped) != (p.Status() == guests.PowerStopped) {
		p.reached, p.Started = string(power), power == lifecycle.PowerRunning
	}
}

// entrypointAdvice returns advice for a container that did not start and has a configured entrypoint. The advice omits
// the entrypoint's value, which may contain secrets.
func (p *Power) entrypointAdvice(err error) []string {
	if !apierrors.IsFailedContainerStart(err) || p.Plan.Text("entrypoint") == "" {
		return nil
	}
	return []string{"The container has an entrypoint, which LXC runs in place of /sbin/init. Check that the template contains that program, " +
		"and that it is executable. Otherwise correct entrypoint, or remove it."}
}
