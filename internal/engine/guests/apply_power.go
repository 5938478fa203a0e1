package guests

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Start brings a new guest to its first power, and then under HA and replication.
func (a *Apply) Start(ctx context.Context) error {
	if err := a.start(ctx); err != nil {
		return err
	}
	return a.surround(ctx)
}

// start brings a new guest to its first power. A new one is stopped; what an earlier run left
// may be anything.
func (a *Apply) start(ctx context.Context) error {
	want := lifecycle.PowerState(a.Plan.Text("power"))
	switch {
	case want == "" && (a.rests || haPower(a.Plan) == PowerStopped), want == lifecycle.PowerStopped && !a.State.Exists():
		a.reached = PowerStopped
		return nil
	case want == "":
		want = lifecycle.PowerRunning
	}
	if want != lifecycle.PowerRunning {
		return a.Power(ctx, want)
	}
	completion, err := lifecycle.StartNew(ctx, a.Client, a.Guest, nil, a.PowerOptions(ctx))
	if err != nil {
		return fmt.Errorf("start it: %w", err)
	}
	a.completion = completion
	a.Latest, a.reached, a.Started = completion.Config(), PowerRunning, true
	return nil
}

// ChangeStopped stops a guest that runs, changes it and starts it again, also where the
// change fails. It says of itself meanwhile that it is unfinished: a run that is killed
// leaves a guest that the next one starts.
func (a *Apply) ChangeStopped(ctx context.Context, change func(context.Context) error) error {
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		marker := codec.Marker{UID: a.Guest.UID, VMID: a.Guest.VMID, Creating: true, Source: lifecycle.Reopened}
		description, err := codec.JoinDescription(codec.SplitDescription(config.Description()), marker)
		return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
	})
	if err != nil {
		return err
	}
	if err = a.Power(ctx, lifecycle.PowerStopped); err == nil {
		err = change(ctx)
	}
	if again := a.Start(ctx); again != nil {
		return errors.Join(err, again)
	}
	return errors.Join(err, a.Complete(ctx))
}

// Prepare makes a finished guest ready for a change. It writes a marker that is missing.
// What is to stop does so first: then nothing has to wait for its next start, and a
// container's volumes can move.
func (a *Apply) Prepare(ctx context.Context) error {
	if err := a.mark(ctx); err != nil {
		return err
	}
	if powers(a.Plan, a.State) && a.Plan.Text("power") == PowerStopped {
		return a.Power(ctx, lifecycle.PowerStopped)
	}
	return nil
}

// BringUp brings a guest that was changed to any other power that is planned, and under HA
// and replication. Where changes wait for its next start, it restarts the guest if the plan
// says so, and reports that; otherwise it tells what waits.
func (a *Apply) BringUp(ctx context.Context) (restarted bool, err error) {
	if want := a.Plan.Text("power"); powers(a.Plan, a.State) && want != PowerStopped {
		if err := a.Power(ctx, lifecycle.PowerState(want)); err != nil {
			return false, err
		}
	}
	if err := a.surround(ctx); err != nil {
		return false, err
	}
	if err := a.read(ctx); err != nil {
		return false, err
	}
	waiting := a.Latest.PendingKeys()
	if len(waiting) == 0 || !a.Kind.Restarts(a.Plan, a.State) {
		if a.Status() == PowerRunning {
			a.Kind.warnWaiting(a.Diags, a.Guest.VMID, waiting)
		}
		return false, nil
	}
	if _, err := lifecycle.Reboot(ctx, a.Client, a.Guest, nil, a.PowerOptions(ctx)); err != nil {
		return false, err
	}
	a.Started = true
	return true, a.read(ctx)
}

// Power brings the guest to another power.
func (a *Apply) Power(ctx context.Context, want lifecycle.PowerState) error {
	before, err := lifecycle.Power(ctx, a.Client, a.Guest, nil, want, a.PowerOptions(ctx))
	if err != nil {
		return fmt.Errorf("set its power state to %s: %w", want, err)
	}
	a.Latest, a.reached = before, string(want)
	a.Started = want == lifecycle.PowerRunning && a.State.Text("status") != PowerPaused
	return nil
}

// PowerOptions is how to change the guest's power.
func (a *Apply) PowerOptions(ctx context.Context) lifecycle.PowerOptions {
	options := lifecycle.PowerOptions{Progress: progress(ctx)}
	options.ShutdownTimeout, options.ForceStop = Stopping(a.Plan)
	return options
}

// Status is the power that the guest has as far as the apply knows.
func (a *Apply) Status() string {
	return cmp.Or(a.reached, a.State.Text("status"))
}
