package guests

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/tfbase"
)

// turn is a guest's part in a rolling update.
type turn struct {
	run *rolling.Run
	// member is nil for a guest that is in no group, or does not exist yet.
	member *rolling.Member
	// deadline is the apply's context.
	deadline *rolling.Deadline
	// notReady is set while the guest is tagged as not ready, and served once it was seen ready again.
	notReady, served bool
	// taken is set once the guest has had its turn, or needed none.
	taken bool
}

// withDeadline returns the apply's context. A member's can be suspended.
func (a *Apply) withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if policyOf(a.Plan).Group == "" {
		return context.WithTimeout(ctx, a.timeout)
	}
	deadline, cancel := rolling.WithTimeout(ctx, a.timeout)
	a.turn.deadline = deadline
	return deadline, cancel
}

// Afterwards returns a context with a new timeout, to clean up after ctx has timed out. It still
// ends if the run is interrupted.
func (a *Apply) Afterwards(ctx context.Context) (context.Context, context.CancelFunc) {
	const least = 5 * time.Minute
	again, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(a.ReadyTimeout(), least))
	go func() {
		select {
		case <-a.interrupted:
			cancel()
		case <-again.Done():
		}
	}()
	return again, cancel
}

// inGroup calls work as a member of the guest's group, if it has one.
func (a *Apply) inGroup(ctx context.Context, work func(context.Context) error) error {
	if a.turn.deadline == nil {
		defer leaving(a.turn.run, a.Client, a.Kind, a.State)()
		return work(ctx)
	}
	a.join(ctx)
	err := a.loadNotReady(ctx)
	if err == nil {
		err = a.admit(ctx)
	}
	if err == nil {
		err = work(ctx)
	}
	if err == nil {
		err = a.AwaitReady(ctx)
	}
	if err == nil && a.turn.served {
		err = a.TagReady(ctx, "")
	}
	if m := a.turn.member; m != nil {
		var halted *rolling.HaltedError
		if err != nil && a.turn.notReady && !a.turn.served && !errors.As(err, &halted) {
			m.Fail("its update failed in this apply")
		}
		if err == nil && a.Started && !a.turn.served {
			m.Started(a.timeout)
		}
		m.Leave()
	}
	return err
}

// leaving lets the other members wait for a guest that is stopped for good or destroyed, which counts
// as unavailable while it still has the group's tag. The caller calls done afterwards.
func leaving(run *rolling.Run, client *proxmox.Client, kind *Kind, state settings.Document) (done func()) {
	policy := policyOf(state)
	if policy.Group == "" {
		return func() {}
	}
	return run.Join(client, policy, proxmox.Guest{Kind: kind.Kind, VMID: state.VMID()}, kind.Describe(state), nil).Leave
}

// loadNotReady finds out whether an earlier apply left the member not ready. The state does not tell
// if that apply also added rolling_update, or if a container is missing in its reinstall.
func (a *Apply) loadNotReady(ctx context.Context) (err error) {
	a.turn.notReady = settings.IsFalse(rollingFields(a.State)["ready"])
	if a.turn.notReady || a.turn.member == nil {
		return nil
	}
	if a.turn.notReady, err = a.turn.member.WasLeftNotReady(ctx); err != nil {
		return fmt.Errorf("list the members of its group: %w", err)
	}
	return nil
}

// join registers the apply with the guest's group, once the guest has a VMID.
func (a *Apply) join(ctx context.Context) {
	if a.turn.deadline == nil || a.turn.member != nil || a.Guest.VMID == 0 {
		return
	}
	policy := policyOf(a.Plan)
	policy.Checks.Wait = func(ctx context.Context, config *guestconfig.Config) (bool, error) {
		own := settings.Document{} // Another member's seed is not known.
		if config.VMID == a.Guest.VMID {
			own = a.Plan
		}
		return a.Kind.Awaited(ctx, a.Client, config, own, policy.Checks.WaitFor)
	}
	name := fmt.Sprintf("%s %d %q", a.Kind, a.Guest.VMID, a.Plan.Text(a.Kind.NameAttribute))
	a.turn.member = a.turn.run.Join(a.Client, policy, a.Guest, name, func(line string) { tfbase.LogInfo(ctx, line) })
	a.turn.member.Source, a.turn.member.Former = a.Decided.SourceDigest, policyOf(a.State).Group
}

// admit fails before the first change if the update needs a turn that it cannot get.
func (a *Apply) admit(ctx context.Context) error {
	goesDown := a.Decided.ReplacesVolumes || a.Decided.NeedsRestart || a.Decided.StopsToMove || a.restartsToMigrate()
	if a.Unprovisioned || !goesDown {
		return nil
	}
	defer a.turn.deadline.Suspend()()
	return a.turn.member.Admit(ctx)
}

func (a *Apply) restartsToMigrate() bool {
	return a.Kind.Kind == guestconfig.KindContainer && a.Moves()
}

// TakeTurn waits until a member may go down, and tags it as not ready. Whatever takes a guest down
// in an update calls it first.
func (a *Apply) TakeTurn(ctx context.Context) error {
	m := a.turn.member
	if m == nil || a.turn.taken || !a.State.Exists() {
		return nil
	}
	resume := a.turn.deadline.Suspend()
	taken, err := m.TakeTurn(ctx)
	resume()
	a.turn.taken = err == nil
	if !taken {
		return err
	}
	wasReady := !a.turn.notReady
	a.permission, a.turn.notReady = nil, true
	if err := a.retag(ctx, func(tags *records.FleetTags) { tags.NotReady = true }); err != nil {
		return fmt.Errorf("tag it as not ready: %w", err)
	}
	if err = m.Confirm(ctx); err != nil && wasReady {
		a.turn.notReady = false
		err = errors.Join(err, a.retag(ctx, func(tags *records.FleetTags) { tags.NotReady = false }))
	}
	return err
}

// BeforeWrite takes a member's turn if the configuration that is about to be written needs a
// reboot, so that no change is pending on a member that never gets its turn.
func (a *Apply) BeforeWrite(ctx context.Context) error {
	if !a.Decided.NeedsRestart {
		return nil
	}
	return a.TakeTurn(ctx)
}

// takeTurnToReboot is [Apply.TakeTurn] for changes that turned out to be pending. If the group is
// halted, it reverts them.
func (a *Apply) takeTurnToReboot(ctx context.Context) error {
	err := a.TakeTurn(ctx)
	if err != nil && ctx.Err() == nil && a.written.before != nil {
		a.Configured = false // What was applied before still is.
		err = errors.Join(err, lifecycle.RevertPending(ctx, a.Client, a.Guest, a.written.before, a.written.update))
	}
	return err
}

// AwaitReady waits until a running member that is tagged as not ready is ready, and ends its turn.
func (a *Apply) AwaitReady(ctx context.Context) error {
	m := a.turn.member
	if m == nil || !a.turn.notReady || a.turn.served || a.Status() != PowerRunning {
		return nil
	}
	a.turn.deadline.Extend(m.Pause)
	if err := m.AwaitReady(ctx); err != nil {
		return &WaitError{What: fmt.Sprintf("the %s to be ready", a.Kind), Err: err}
	}
	a.turn.served = true
	m.EndTurn()
	return nil
}

// HaltGroup keeps further members from going down, although this one may become ready again.
func (a *Apply) HaltGroup(reason string) {
	if a.turn.member != nil {
		a.turn.member.Fail(reason)
	}
}

// TagReady removes a member's not-ready tag once it is ready. rolledBack is the source of a reinstall
// that was rolled back, or "".
func (a *Apply) TagReady(ctx context.Context, rolledBack string) error {
	if a.turn.member == nil {
		return nil
	}
	err := a.retag(ctx, func(tags *records.FleetTags) {
		tags.NotReady, tags.RolledBack = tags.NotReady && !a.turn.served, rolledBack
	})
	if err != nil {
		return fmt.Errorf("remove its tag for not being ready: %w", err)
	}
	a.turn.notReady = !a.turn.served
	return nil
}

// retag writes the guest's planned fleet tags, with a change.
func (a *Apply) retag(ctx context.Context, change func(*records.FleetTags)) error {
	return a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return a.retagging(config, change), nil
	})
}

func (a *Apply) retagging(config *guestconfig.Config, change func(*records.FleetTags)) proxmox.ConfigUpdate {
	user, current := records.SplitTags(config.Wanted(tagsName))
	tags := a.fleetTags(current)
	change(&tags)
	if tags == current {
		return proxmox.ConfigUpdate{}
	}
	return proxmox.ConfigUpdate{Set: map[string]string{tagsName: tags.Join(user)}}
}

// TagSubstitute tags the holder of a member that is being reinstalled, or its new container, so that
// the group knows of the member while it is missing.
func (a *Apply) TagSubstitute(ctx context.Context, guest proxmox.Guest) error {
	if !a.turn.notReady {
		return nil
	}
	_, err := lifecycle.Configure(ctx, a.Client, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return a.retagging(config, func(tags *records.FleetTags) {
			tags.NotReady = true
			if guest.VMID != a.Guest.VMID {
				tags.StandsFor, tags.AntiAffinity = a.Guest.VMID, ""
			}
		}), nil
	})
	return err
}

// IsNotReady reports whether the guest is a member that is tagged as not ready.
func (a *Apply) IsNotReady() bool { return a.turn.notReady }

// fleetTags returns the tags for the guest's planned groups. current are those that it has.
func (a *Apply) fleetTags(current records.FleetTags) records.FleetTags {
	policy := policyOf(a.Plan)
	tags := records.FleetTags{AntiAffinity: a.Plan.Text(guestschema.AntiAffinityName)}
	if policy.Group == "" {
		return tags
	}
	tags.Group, tags.Checks = policy.Group, policy.Checks.Digest(a.Kind.Kind)
	if a.State.Exists() { // A new guest has those of its source.
		tags.NotReady, tags.RolledBack = current.NotReady, current.RolledBack
	}
	return tags
}

// writeFleetTags adds the guest's fleet tags to the comparison of its tags.
func (a *Apply) writeFleetTags(w *settings.Writer, config *guestconfig.Config) {
	_, current := records.SplitTags(config.Wanted(tagsName))
	tags := a.fleetTags(current)
	wouldKeepThem := current == records.FleetTags{} || w.Desired[tagsName] == w.Actual[tagsName]
	if tags == current && wouldKeepThem {
		return
	}
	w.Desired[tagsName], w.Actual[tagsName] = tags.Join(w.Desired[tagsName]), config.Wanted(tagsName)
}

// reportHalt adds the error of a member that was not taken down.
func (a *Apply) reportHalt(halted *rolling.HaltedError, err error) {
	a.Diags.AddError(fmt.Sprintf("Cannot %s: its rolling update group is halted", a.action),
		fmt.Sprintf("%s\n\nThis %s was not taken down. A member that is unavailable may always be changed: fix it, start it, or revert its configuration, and apply again. "+
			"To go on without it, remove it from the group %q, or destroy it.", err, a.Kind, halted.Group))
}

// ReadyTimeout returns the time that the guest gets to become ready: its timeout, and its group's pause.
func (a *Apply) ReadyTimeout() time.Duration { return a.timeout + policyOf(a.Plan).Pause }

// reportNotReady adds the error of a member that did not become ready.
func (a *Apply) reportNotReady(waited *WaitError) {
	a.Diags.AddError(fmt.Sprintf("Cannot %s: %s", a.action, waited.outcome()),
		fmt.Sprintf("The cause: %s.\n\nNo other member of the group %q is taken down until this one is ready. Fix it or revert its configuration, and apply again. "+
			"If it only needs more time, raise timeouts.update.", waited.cause(), policyOf(a.Plan).Group))
}
