package container

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctsetup"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// allowForSetup gives an apply that may run a setup script the time for it. A timeout before the script has succeeded is an
// error, because dependent resources would go on after a warning.
func (a *containerApply) allowForSetup() {
	isRestore := (!a.State.Exists() && guests.IsRestored(a.Plan)) || a.Decided.Backup != ""
	hasNewSystem := a.Unprovisioned || a.Decided.ReplacesVolumes
	if ctmodel.HasSetup(a.Plan) && hasNewSystem && !isRestore {
		a.Extend(ctmodel.SetupTimeout(a.Plan))
		a.FailsOnTimeout = true
	}
}

// script returns the setup script, or false if there is none.
func (a *containerApply) script() (ctsetup.Script, bool) {
	setup := settings.Fields(a.Managed.Values[ctmodel.SetupName])
	if private := setup["script_wo"]; settings.IsKnown(private) {
		return ctsetup.Script{Text: settings.TextOf(private), IsPrivate: true}, true
	}
	return ctsetup.Script{Text: settings.TextOf(setup["script"])}, settings.IsKnown(setup["script"])
}

// sshKeys returns root's keys for a new root volume, with the key that carries a write-only script.
func (a *containerApply) sshKeys() []string {
	script, _ := a.script()
	return slices.Concat(settings.KeyList.Items(a.Plan.Values["ssh_keys"]), script.SSHKeys())
}

// checkScript returns an error if ignore_changes has kept a write-only script that the configuration no longer has.
func (a *containerApply) checkScript() error {
	if _, hasScript := a.script(); ctmodel.HasSetup(a.Plan) && !hasScript {
		return errors.New("setup has no script, because the state does not store script_wo: set script_wo again, or remove setup from ignore_changes")
	}
	return nil
}

// resumeSetup waits for a script that an earlier run has started, before a change can interrupt it. It reports whether
// the container's first start is still to come.
func (a *containerApply) resumeSetup(ctx context.Context) (isNew bool, _ error) {
	config, err := a.Permission.Obtain(ctx)
	if err != nil {
		return false, err
	}
	switch ctmodel.SetupStageOf(config) {
	case "":
		return false, nil
	case ctmodel.SetupDue:
		if a.Decided.StopsToMove { // Somebody has started it.
			return true, a.Power.Set(ctx, lifecycle.PowerStopped)
		}
		return true, nil
	default:
		return true, a.setUp(ctx, config)
	}
}

// setUp runs the setup script if the container's configuration shows that it is due. The container is then stopped.
func (a *containerApply) setUp(ctx context.Context, config *guestconfig.Config) error {
	stage := ctmodel.SetupStageOf(config)
	ctmodel.PrivateSetup.SetOrDrop(ctx, a.Private, stage, a.Diags)
	var err error
	switch {
	case stage.HasFailed():
		err = a.failedSetup(&ctsetup.FailedError{Cause: "its setup script has failed in an earlier apply"}, nil)
	case stage == ctmodel.SetupBegun, stage == ctmodel.SetupDue && ctmodel.HasSetup(a.Plan):
		err = a.runScript(ctx, config)
	case config.SetupUID != "":
		err = a.leaveStopped(func() error { return a.setup(ctx).Discard(ctx) })
	}
	if err == nil {
		a.FailsOnTimeout = false
	}
	return err
}

// runScript runs the script, or goes on waiting for it, and then removes it from Proxmox VE.
func (a *containerApply) runScript(ctx context.Context, config *guestconfig.Config) error {
	if err := a.checkScript(); err != nil && !ctsetup.HasBegun(config) {
		return err
	}
	tfbase.LogInfo(ctx, fmt.Sprintf("waiting for the setup script of container %d, whose output goes to %s", a.Guest.VMID, ctsetup.Log))
	a.BeforeFirstBoot()
	a.startsScript = !ctsetup.HasBegun(config)
	ctmodel.PrivateSetup.Set(ctx, a.Private, ctmodel.SetupBegun, a.Diags)
	setup := a.setup(ctx)
	result := setup.Run(ctx, config)
	if result != nil && errors.Is(ctx.Err(), context.Canceled) {
		return result // The script goes on, and the next apply waits for it.
	}
	ctx, cancel := a.Afterwards(ctx)
	defer cancel()
	err := a.leaveStopped(func() error { return setup.End(ctx, result) })
	failed, hasFailed := errors.AsType[*ctsetup.FailedError](result)
	switch {
	case err != nil:
	case hasFailed:
		ctmodel.PrivateSetup.Set(ctx, a.Private, ctmodel.FailedStageOf(config), a.Diags)
	case result == nil:
		ctmodel.PrivateSetup.Drop(ctx, a.Private, a.Diags)
	}
	if hasFailed {
		return a.failedSetup(failed, err)
	}
	return errors.Join(result, err)
}

// saveScript puts the script that a failed update has started into its state, so that the next plan shows only a later edit.
func (a *containerApply) saveScript(_ context.Context, state settings.Document, _ *guestconfig.Config) {
	if a.startsScript {
		state.Values[ctmodel.SetupName] = a.Plan.Values[ctmodel.SetupName]
	}
}

// leaveStopped runs a step of package ctsetup that changes the container and stops it.
func (a *containerApply) leaveStopped(step func() error) error {
	a.Permission.Forget()
	if err := step(); err != nil {
		return err
	}
	a.Power.Record(lifecycle.PowerStopped)
	return nil
}

func (a *containerApply) setup(ctx context.Context) ctsetup.Setup {
	script, _ := a.script()
	return ctsetup.Setup{
		Client: a.Client, Guest: a.Guest, Script: script, Timeout: ctmodel.SetupTimeout(a.Plan), Power: a.Power.DiscardOptions(ctx),
		Network: networkOf,
	}
}

// networkOf returns the addresses that a container's script waits for.
func networkOf(config *guestconfig.Config) (network ctsetup.Network) {
	for _, given := range ctmodel.Addressing(config) {
		network.HasAddress = true
		if given.Leases4 || slices.ContainsFunc(given.Static, netip.Addr.Is4) {
			network.IPv4++
		}
	}
	return network
}

// failedSetup returns the error of a script that has failed. unremoved is why it may still be in Proxmox VE, or nil.
func (a *containerApply) failedSetup(failed *ctsetup.FailedError, unremoved error) error {
	next := "The next apply replaces the container, and runs the script on a new root volume."
	if a.State.Exists() && !settings.IsNull(a.Plan.Values["reinstall"]) {
		next = "The next apply reinstalls the container with its kept volumes, and runs the script on a new root volume."
	}
	remedy := fmt.Sprintf("To read the script's output, run this on node %s:\n\n  pct start %d; pct exec %[2]d -- cat %s\n\n%s",
		a.Guest.Node, a.Guest.VMID, ctsetup.Log, strings.TrimSpace(failed.Hint+" "+next))
	if unremoved != nil {
		remedy += "\n\nThe script may stay in the container's configuration until the next apply, which may report this failure once more: " + unremoved.Error()
	}
	return &guestapply.DiscardedError{Cause: failed.Cause, Remedy: remedy}
}
