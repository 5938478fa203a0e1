package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Start sets a new guest's initial power state, then configures HA and replication.
func (a *Apply) Start(ctx context.Context) error {
	a.recordCreatedVolumes()
	if err := a.startWithServices(ctx); err != nil {
		return err
	}
	if err := a.Turn.expectReady(ctx); err != nil {
		return err
	}
	if mayReboot := !a.State.Provisioned() && a.Decided.Restarts; !mayReboot && len(a.remainingSizes()) == 0 {
		return nil
	}
	a.Permission.Forget() // An earlier run has started the guest, and a reboot outdates what was read.
	if _, err := a.rebootIfPending(ctx); err != nil {
		return err
	}
	return a.growRemaining(ctx)
}

func (a *Apply) startWithServices(ctx context.Context) error {
	if err := a.start(ctx); err != nil {
		return err
	}
	if err := a.Services.apply(ctx); err != nil {
		return err
	}
	return a.returnToNode(ctx)
}

// start sets a new guest's initial power state. A newly created guest is stopped; one left by an
// earlier run may be in any state.
func (a *Apply) start(ctx context.Context) error {
	want := lifecycle.PowerState(a.Plan.Power())
	wasStopped := a.staysStopped && (want == "" || !guests.ChangesPower(a.Plan, a.State))
	switch {
	case wasStopped, want == "" && guests.HAPower(a.Plan) == guests.PowerStopped, want == lifecycle.PowerStopped && !a.State.Exists():
		a.reached = guests.PowerStopped
		return nil
	case want == "", a.Decided.ReplacesVolumes && a.State.Provisioned() && !guests.ChangesPower(a.Plan, a.State): // It was running.
		want = lifecycle.PowerRunning
	}
	if want != lifecycle.PowerRunning {
		return a.Power(ctx, want)
	}
	return a.boot(ctx)
}

// boot starts a guest that is marked as unfinished.
func (a *Apply) boot(ctx context.Context) error {
	completion, err := lifecycle.StartNew(ctx, a.Client, a.Guest, nil, a.PowerOptions(ctx))
	if err != nil {
		return fmt.Errorf("start it: %w", err)
	}
	a.Permission.completion = completion
	a.Latest, a.reached, a.Started = completion.Config(), guests.PowerRunning, true
	return nil
}

// RunsAfterReinstall reports whether a container is to run again, even if the reinstall finds it
// stopped: because the plan starts it, or because HA or an earlier run may have stopped it.
func (a *Apply) RunsAfterReinstall() bool {
	starts := guests.ChangesPower(a.Plan, a.State) && a.Plan.Power() == guests.PowerRunning
	othersMayStop := a.Unprovisioned || !settings.IsNull(a.State.Values[guestschema.HA.Name])
	mayBeInterrupted := a.State.Status() == guests.PowerRunning && othersMayStop
	return starts || mayBeInterrupted
}

// ChangeStopped stops a running guest, calls change, and starts the guest again even if change fails
// or times out. The guest is marked as unfinished in the meantime, so that the next run starts it if this
// one is killed.
func (a *Apply) ChangeStopped(ctx context.Context, change func(context.Context) error) error {
	err := a.whileStopped(ctx, change, a.startWithServices)
	if guests.Waits(a.Plan) {
		a.found = nil // The guest reports its addresses only after the wait.
	}
	return err
}

func (a *Apply) whileStopped(ctx context.Context, change, start func(context.Context) error) error {
	if err := a.Turn.Take(ctx); err != nil {
		return err
	}
	if err := a.Replicas.end(ctx); err != nil { // That takes up to a minute.
		return err
	}
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return lifecycle.Reopen(a.Guest, config)
	})
	if err != nil {
		return err
	}
	if err = a.Power(ctx, lifecycle.PowerStopped); err == nil {
		a.cloudInit = guests.PendingCloudInit{}
		err = change(ctx)
	} else if ctx.Err() != nil {
		return err // The shutdown may still succeed, so the marker has to stay.
	}
	if err != nil {
		var cancel context.CancelFunc
		ctx, cancel = a.Afterwards(ctx)
		defer cancel()
	}
	if again := start(ctx); again != nil {
		return errors.Join(err, again)
	}
	return cmp.Or(err, a.Complete(ctx))
}

// warnIfLeftStopped warns if a failed update has stopped a guest that should run, and has not started it again.
func (a *Apply) warnIfLeftStopped(expired context.Context) {
	writes := slices.DeleteFunc(a.writes(), func(w proxmox.Write) bool { return w.Op != proxmox.OpStop && w.Op != proxmox.OpStart })
	if !writes.Has(proxmox.OpStop) || !guests.WasSeenUp(a.State) || !guests.ShouldRun(a.Plan) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(expired), readBackTimeout)
	defer cancel()
	status, err := a.Client.Status(ctx, a.Kind.Kind, a.Guest.Node, a.Guest.VMID)
	mayStillStop := expired.Err() != nil && !a.Started && writes[len(writes)-1].Op == proxmox.OpStop
	const remedy = "Fix the cause and apply again. If the guest is still stopped after that, start it in Proxmox VE."
	switch {
	case err == nil && !status.Running():
		a.Diags.AddWarning("The guest is left stopped",
			fmt.Sprintf("%s was shut down for the update, which ended before the guest was started again. %s", a.Kind.Describe(a.State), remedy))
	case err != nil && !a.Started, mayStillStop:
		a.Diags.AddWarning("The guest may be left stopped",
			fmt.Sprintf("%s was asked to shut down for the update, which ended before the guest was seen running again. %s", a.Kind.Describe(a.State), remedy))
	}
}

// Prepare readies an existing guest for an update. It writes a missing marker. If the plan stops
// the guest, it does so first, so that no change stays pending and a container's volumes can be
// moved.
func (a *Apply) Prepare(ctx context.Context) error {
	if err := a.mark(ctx); err != nil {
		return err
	}
	if err := a.Replicas.freeStaleNames(ctx); err != nil {
		return err
	}
	if guests.Stops(a.Plan, a.State) {
		if err := a.drift.checkStopShown(ctx); err != nil {
			return err
		}
		return a.powerWith(ctx, a.Permission.Take(), lifecycle.PowerStopped)
	}
	if a.State.Status() == guests.PowerStopped {
		return a.attachIncoming(ctx)
	}
	return nil
}

// BringUp applies any planned power state other than stopped to an updated guest, then configures
// HA and replication. If changes are pending, it reboots the guest if the plan allows that, and
// otherwise warns about them. Volumes that were pending get their sizes. PVE does not reboot a paused VM, so a
// running one is paused last.
func (a *Apply) BringUp(ctx context.Context) (restarted bool, err error) {
	want, changesPower := a.Plan.Power(), guests.ChangesPower(a.Plan, a.State)
	pausesLast := changesPower && want == guests.PowerPaused && a.Decided.Restarts
	if changesPower && want != guests.PowerStopped && !pausesLast {
		if err := a.Power(ctx, lifecycle.PowerState(want)); err != nil {
			return false, err
		}
	}
	if err := a.Services.apply(ctx); err != nil {
		return false, err
	}
	if err := a.returnToNode(ctx); err != nil {
		return false, err
	}
	if restarted, err = a.rebootIfPending(ctx); err != nil {
		return restarted, err
	}
	if err := a.growRemaining(ctx); err != nil || !pausesLast {
		return restarted, err
	}
	return restarted, a.Power(ctx, lifecycle.PowerPaused)
}

func (a *Apply) rebootIfPending(ctx context.Context) (restarted bool, err error) {
	if err := a.read(ctx); err != nil {
		return false, err
	}
	waiting := append(a.Latest.PendingKeys(), a.cloudInit.SortedKeys()...)
	if !slices.ContainsFunc(a.Kind.RebootsFor(a.Plan, waiting), a.restartsFor) {
		a.warnOfPending(waiting)
		return false, nil
	}
	if err := a.Turn.takeToReboot(ctx); err != nil {
		return false, err
	}
	if err := a.restart(ctx); err != nil {
		return false, err
	}
	a.Started, a.cloudInit = true, guests.PendingCloudInit{}
	if err := a.read(ctx); err != nil {
		return true, err
	}
	return true, stillPending(waiting, a.Latest)
}

// restartsFor reports whether the plan has announced a reboot for a pending key.
func (a *Apply) restartsFor(key string) bool {
	return a.Decided.Restarts && (a.Decided.RunsReinstall || a.Kind.IsCloudInitKey(key) || slices.Contains(a.Decided.RestartsFor, key))
}

// warnOfPending warns of the pending keys of which neither the plan nor the prior state has told.
func (a *Apply) warnOfPending(waiting []string) {
	if status := a.Status(); !a.Decided.WarnsOfPending && (status == guests.PowerRunning || status == guests.PowerPaused) {
		added := slices.DeleteFunc(slices.Clone(waiting), func(key string) bool { return slices.Contains(a.State.RebootRequired(), key) })
		a.Kind.PendingChanges(a.State, status, added).Warn(a.Diags, a.Kind.Kind, "")
	}
}

// restart reboots the guest. Incoming volumes grow while it is down, so that it boots with their full size,
// unless its marker has to keep the record of an unfinished create or reinstall.
func (a *Apply) restart(ctx context.Context) error {
	if len(a.remainingSizes()) == 0 || !a.State.Provisioned() || a.Decided.RunsReinstall {
		return lifecycle.Restart(ctx, a.Client, a.Guest, a.PowerOptions(ctx))
	}
	err := a.whileStopped(ctx, a.growRemaining, a.boot)
	a.found = nil // The guest has no addresses yet.
	if unwritten := new(lastWriteError); errors.As(err, &unwritten) {
		return errors.New(err.Error()) // No mere warning, because the plan has provisioned = true.
	}
	return err
}

// stillPending returns an error if a reboot has left changes pending. PVE only logs those that fail.
func stillPending(before []string, after *guestconfig.Config) error {
	left := slices.DeleteFunc(after.PendingKeys(), func(key string) bool { return !slices.Contains(before, key) })
	if len(left) == 0 {
		return nil
	}
	return fmt.Errorf("it was rebooted, but Proxmox VE could not apply the pending change of %s: the log of its start task has the cause", strings.Join(left, ", "))
}

// Power changes the guest's power state.
func (a *Apply) Power(ctx context.Context, want lifecycle.PowerState) error {
	return a.powerWith(ctx, nil, want)
}

// powerWith is [Apply.Power] with a permission for its first request, which may be nil.
func (a *Apply) powerWith(ctx context.Context, own *proxmox.Owned, want lifecycle.PowerState) error {
	a.Permission.Take() // Stopping applies pending changes.
	before, err := lifecycle.Power(ctx, a.Client, a.Guest, own, want, a.PowerOptions(ctx))
	if err != nil {
		return fmt.Errorf("set its power state to %s: %w", want, err)
	}
	a.Latest, a.reached = before, string(want)
	a.Started = want == lifecycle.PowerRunning && a.State.Status() != guests.PowerPaused
	return nil
}

// PowerOptions returns the planned options for power changes.
func (a *Apply) PowerOptions(ctx context.Context) lifecycle.PowerOptions {
	options := lifecycle.PowerOptions{Progress: progress(ctx), Located: func(node string) { a.Guest.Node = node }}
	options.ShutdownTimeout, options.ForceStop = StopOptions(a.Plan)
	return options
}

// Status returns the guest's last known power state.
func (a *Apply) Status() string {
	return cmp.Or(a.reached, a.State.Status())
}

// StopOptions returns the guest's shutdown timeout, and whether to force a stop after it.
func StopOptions(d settings.Document) (timeout time.Duration, force bool) {
	attributes := settings.Fields(d.Values["stop"])
	// The value is already validated. It is missing after an import, where the default is fine.
	timeout, err := time.ParseDuration(settings.TextOf(attributes["shutdown_timeout"]))
	if err != nil {
		timeout = time.Minute
	}
	flag, known := attributes["force"].(types.Bool)
	return timeout, !known || flag.IsNull() || flag.ValueBool()
}

// warn reports the warnings of a task, if it has any. heading names the guest.
func warn(diags *diag.Diagnostics, summary, heading string, warnings []string) {
	if len(warnings) > 0 {
		diags.AddWarning(summary, heading+":\n"+strings.Join(warnings, "\n"))
	}
}

// RecordPower records that the guest is running or stopped, if that differs from its last known state.
func (a *Apply) RecordPower(power lifecycle.PowerState) {
	if power != "" && (power == lifecycle.PowerStopped) != (a.Status() == guests.PowerStopped) {
		a.reached, a.Started = string(power), power == lifecycle.PowerRunning
	}
}
