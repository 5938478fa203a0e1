package container

import (
	"context"
	"errors"
	"fmt"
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

// setupWork runs the container's setup script.
type setupWork struct {
	*guestapply.Shared
	Deadline   *guestapply.Deadline
	Permission *guestapply.Permission
	Power      *guestapply.Power
	Creation   *guestapply.Creation

	// startsScript is set once the apply has begun to start the planned setup script.
	startsScript bool
}

// allowTime gives an apply that may run a setup script the time for it. A timeout before the script has succeeded is an
// error, because dependent resources would go on after a warning.
func (s *setupWork) allowTime() {
	isRestore := (!s.State.Exists() && guests.IsRestored(s.Plan)) || s.Decided.Rebuild.Backup != ""
	hasNewSystem := s.Unprovisioned || s.Decided.Rebuild.Exchanges()
	if ctmodel.HasSetup(s.Plan) && hasNewSystem && !isRestore {
		s.Deadline.Extend(ctmodel.SetupTimeout(s.Plan))
		s.Deadline.FailOnTimeout(true)
	}
}

// script returns the setup script, or false if there is none.
func (s *setupWork) script() (ctsetup.Script, bool) {
	setup := settings.Fields(s.Managed.Values[ctmodel.SetupName])
	if private := setup["script_wo"]; settings.IsKnown(private) {
		return ctsetup.Script{Text: settings.TextOf(private), IsPrivate: true}, true
	}
	return ctsetup.Script{Text: settings.TextOf(setup["script"])}, settings.IsKnown(setup["script"])
}

// sshKeys returns root's keys for a new root volume, with the key that carries a write-only script.
func (s *setupWork) sshKeys() []string {
	script, _ := s.script()
	return slices.Concat(settings.KeyList.Items(s.Plan.Values["ssh_keys"]), script.SSHKeys())
}

// checkScript returns an error if ignore_changes has kept a write-only script that the configuration no longer has.
func (s *setupWork) checkScript() error {
	if _, hasScript := s.script(); ctmodel.HasSetup(s.Plan) && !hasScript {
		return errors.New("setup has no script, because the state does not store script_wo: set script_wo again, or remove setup from ignore_changes")
	}
	return nil
}

// resume waits for a script that an earlier run has started, before a change can interrupt it. It reports whether
// the container's first start is still to come.
func (s *setupWork) resume(ctx context.Context) (isNew bool, _ error) {
	config, err := s.Permission.Obtain(ctx)
	if err != nil {
		return false, err
	}
	switch ctmodel.SetupStageOf(config) {
	case "":
		return false, nil
	case ctmodel.SetupDue:
		if s.Decided.StopsToMove { // Somebody has started it.
			return true, s.Power.Set(ctx, lifecycle.PowerStopped)
		}
		return true, nil
	default:
		return true, s.runIfDue(ctx, config)
	}
}

// runIfDue runs the setup script if the container's configuration shows that it is due. The container is then stopped.
func (s *setupWork) runIfDue(ctx context.Context, config *guestconfig.Config) error {
	stage := ctmodel.SetupStageOf(config)
	ctmodel.PrivateSetup.SetOrDrop(ctx, s.Private, stage, s.Diags)
	var err error
	switch {
	case stage.HasFailed():
		err = s.failedSetup(&ctsetup.FailedError{Cause: "its setup script has failed in an earlier apply"}, nil)
	case stage == ctmodel.SetupBegun, stage == ctmodel.SetupDue && ctmodel.HasSetup(s.Plan):
		err = s.runScript(ctx, config)
	case config.SetupUID != "":
		err = s.leaveStopped(func() error { return s.steps(ctx).Discard(ctx) })
	}
	if err == nil {
		s.Deadline.FailOnTimeout(false)
	}
	return err
}

// runScript runs the script, or goes on waiting for it, and then removes it from Proxmox VE.
func (s *setupWork) runScript(ctx context.Context, config *guestconfig.Config) error {
	if err := s.checkScript(); err != nil && !ctsetup.HasBegun(config) {
		return err
	}
	tfbase.LogInfo(ctx, fmt.Sprintf("waiting for the setup script of container %d, whose output goes to %s", s.Guest.VMID, ctsetup.Log))
	s.Creation.BeforeFirstBoot()
	s.startsScript = !ctsetup.HasBegun(config)
	ctmodel.PrivateSetup.Set(ctx, s.Private, ctmodel.SetupBegun, s.Diags)
	setup := s.steps(ctx)
	result := setup.Run(ctx, config)
	if result != nil && errors.Is(ctx.Err(), context.Canceled) {
		return result // The script goes on, and the next apply waits for it.
	}
	ctx, cancel := s.Deadline.Afterwards(ctx)
	defer cancel()
	err := s.leaveStopped(func() error { return setup.End(ctx, result) })
	failed, hasFailed := errors.AsType[*ctsetup.FailedError](result)
	switch {
	case err != nil:
	case hasFailed:
		ctmodel.PrivateSetup.Set(ctx, s.Private, ctmodel.FailedStageOf(config), s.Diags)
	case result == nil:
		ctmodel.PrivateSetup.Drop(ctx, s.Private, s.Diags)
	}
	if hasFailed {
		return s.failedSetup(failed, err)
	}
	return errors.Join(result, err)
}

// saveScript puts the script that a failed update has started into its state, so that the next plan shows only a later edit.
func (s *setupWork) saveScript(_ context.Context, state settings.Document, _ *guestconfig.Config) {
	if s.startsScript {
		state.Values[ctmodel.SetupName] = s.Plan.Values[ctmodel.SetupName]
	}
}

// leaveStopped runs a step of package ctsetup that changes the container and stops it.
func (s *setupWork) leaveStopped(step func() error) error {
	s.Permission.Forget()
	if err := step(); err != nil {
		return err
	}
	s.Power.Record(lifecycle.PowerStopped)
	return nil
}

func (s *setupWork) steps(ctx context.Context) ctsetup.Setup {
	script, _ := s.script()
	return ctsetup.Setup{
		Client: s.Client, Guest: s.Guest, Script: script, Timeout: ctmodel.SetupTimeout(s.Plan), Power: s.Power.DiscardOptions(ctx),
		Network: networkOf,
	}
}

// networkOf returns the addresses that a container's script waits for.
func networkOf(config *guestconfig.Config) (network ctsetup.Network) {
	for _, given := range ctmodel.Expected(config).Given {
		network.HasAddress = true
		if given.HasIPv4() {
			network.IPv4++
		}
	}
	return network
}

// failedSetup returns the error of a script that has failed. unremoved is why it may still be in Proxmox VE, or nil.
func (s *setupWork) failedSetup(failed *ctsetup.FailedError, unremoved error) error {
	next := "The next apply replaces the container, and runs the script on a new root volume."
	if s.State.Exists() && !settings.IsNull(s.Plan.Values["reinstall"]) {
		next = "The next apply reinstalls the container with its kept volumes, and runs the script on a new root volume."
	}
	remedy := fmt.Sprintf("To read the script's output, run this on node %s:\n\n  pct start %d; pct exec %[2]d -- cat %s\n\n%s",
		s.Guest.Node, s.Guest.VMID, ctsetup.Log, strings.TrimSpace(failed.Hint+" "+next))
	if unremoved != nil {
		remedy += "\n\nThe script may stay in the container's configuration until the next apply, which may report this failure once more: " + unremoved.Error()
	}
	return &guestapply.DiscardedError{Cause: failed.Cause, Remedy: remedy}
}
