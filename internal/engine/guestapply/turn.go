package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
)

// Turn is the part of an apply that takes part in a rolling update. A guest in a rolling update group is a member, and
// its turn is its right to be down while the other members serve.
type Turn struct {
	*Shared
	Deadline   *Deadline
	Permission *Permission
	Power      *Power
	Config     *Config
	drift      *drift

	// onHalt is the function of [Turn.OnHalt], or nil.
	onHalt func(context.Context) error
	// departed ends the wait of the other members for a guest that leaves their group: see [leaveGroup].
	departed func()
	// member represents the guest in its rolling update group. It is nil if the guest is in no group, or does not exist
	// yet.
	member *rolling.Member
	// notReady is set while the guest has the tag that shows its rolling update group that it is not ready.
	// isSeenReady is set once the guest was seen ready again.
	notReady, isSeenReady bool
	// hasTakenTurn is set once the guest has got its turn in the rolling update, or has turned out to need none.
	hasTakenTurn bool
	// wasUp is set if the guest was running when it got its turn in the rolling update. It may have been started since
	// the plan.
	wasUp bool
	// tagsTurn is set if this apply was able to write the tag which shows that the guest has its turn in the rolling
	// update.
	tagsTurn bool
}

// OnHalt sets a function that is called if the rolling update is halted, so that this guest cannot get its turn to go
// down. That function undoes what an earlier apply has prepared for the turn.
func (t *Turn) OnHalt(undo func(context.Context) error) { t.onHalt = undo }

// enter joins the guest's rolling update group, if it has one, before the first change. Call [Turn.leave] at the end,
// also after an error.
func (t *Turn) enter(ctx context.Context) error {
	if guests.PolicyOf(t.Plan).Group == "" {
		t.departed = leaveGroup(runfacts.Of[rolling.Run](t.facts), t.Kind, t.State)
		return nil
	}
	t.join(ctx)
	if err := t.loadNotReady(ctx); err != nil {
		return err
	}
	return t.checkTurnIsPossible(ctx)
}

// finish waits until a member is ready after the last change, and then removes its tag for not being ready.
func (t *Turn) finish(ctx context.Context) error {
	if err := t.AwaitReady(ctx); err != nil || !t.isSeenReady || !t.notReady {
		return err
	}
	return t.TagReady(ctx, "")
}

// leave records for the other members how the apply has ended. It gets the apply's error, which may be nil, and returns
// it with its cause in the group.
func (t *Turn) leave(ctx context.Context, err error) error {
	if t.departed != nil {
		t.departed()
	}
	m := t.member
	if m == nil {
		return err
	}
	defer m.Leave()
	if err != nil {
		return t.recordFailure(ctx, m.Cause(err))
	}
	if t.Power.Started && !t.isSeenReady {
		m.Started(cmp.Or(m.ReadyTimeout, t.Deadline.timeout))
	}
	return nil
}

// recordFailure records the result of a failed update of a guest in a rolling update group, both for the other members
// and in the guest's tags for later applies. It returns err.
func (t *Turn) recordFailure(expired context.Context, err error) error {
	if !t.notReady {
		return err
	}
	m := t.member
	if !t.isSeenReady && !errors.As(err, new(*rolling.HaltedError)) {
		m.Fail("its update failed in this apply")
	}
	ctx, cancel := t.Deadline.Afterwards(expired)
	defer cancel()
	// If removing a tag fails, the next update of this guest removes it.
	var waited *WaitError
	t.Permission.Take()
	switch {
	case t.isSeenReady:
		_ = t.retag(ctx, func(tags *records.GroupTags) { tags.NotReady, tags.InTurn = false, false })
	case errors.As(err, &waited) && !m.Hooks.Exist():
		// The guest has been down during its turn in the rolling update, so its readiness checks now show whether it is
		// back.
		_ = t.retag(ctx, func(tags *records.GroupTags) { tags.InTurn = false })
	}
	return err
}

// leaveGroup makes the other members of a rolling update group wait for a guest that is permanently stopped or
// destroyed. Such a guest counts as unavailable while it still has the group's tag. The caller calls the returned
// function done afterwards.
func leaveGroup(run *rolling.Run, kind *guests.Kind, state settings.Document) (done func()) {
	policy := guests.PolicyOf(state)
	policy.Name = state.Text(kind.NameAttribute)
	if policy.Group == "" {
		return func() {}
	}
	return run.Depart(policy, proxmox.Guest{Kind: kind.Kind, VMID: state.VMID()})
}

// loadNotReady finds out whether an earlier apply left the guest not ready in its rolling update group. Besides the
// state, it checks the group's members in PVE. The state does not show it if that same apply added rolling_update, or
// if a container is missing during its reinstall.
func (t *Turn) loadNotReady(ctx context.Context) (err error) {
	t.notReady = settings.IsFalse(guests.RollingFields(t.State)["ready"])
	if t.notReady || t.member == nil {
		return nil
	}
	if t.notReady, err = t.member.WasLeftNotReady(ctx); err != nil {
		return fmt.Errorf("list the members of its group: %w", err)
	}
	return nil
}

// join registers the apply with the guest's rolling update group, once the guest has a VMID.
func (t *Turn) join(ctx context.Context) {
	canJoin := t.Deadline.suspendable != nil && t.member == nil && t.Guest.VMID != 0
	if !canJoin || guests.PolicyOf(t.Plan).Group == "" {
		return
	}
	policy := guests.PolicyOf(t.Plan)
	policy.Checks.Wait = func(ctx context.Context, config *guestconfig.Config) (string, error) {
		own := settings.Document{} // The cloud-init seed image of another group member is unknown.
		if config.VMID == t.Guest.VMID {
			own = t.expected()
		}
		return t.Kind.Awaited(ctx, t.Client, config, own, policy.Checks.WaitFor)
	}
	policy.Name, policy.Hooks.Timeout, policy.Checks.ClientKey = t.Plan.Text(t.Kind.NameAttribute), t.Deadline.timeout, guests.ClientKeyOf(t.Managed)
	restarts := t.Decided.NeedsRestart || t.Decided.StopsToMove || t.restartsToMigrate()
	goesDown := t.Decided.Rebuild.Exchanges() || t.Decided.Disconnects || restarts
	policy.NeedsTurn = goesDown && !t.Unprovisioned
	t.member = runfacts.Of[rolling.Run](t.facts).Join(t.Client, policy, t.Guest, t.Deadline.suspendable, func(line string) { tfbase.LogInfo(ctx, line) })
	t.Deadline.watchNodeOf(t.member)
	t.member.Source, t.member.Former = t.Decided.Rebuild.Digest, guests.PolicyOf(t.State).Group
}

// checkTurnIsPossible fails before the first change if the update needs a turn in the rolling update, and the member
// cannot get one.
func (t *Turn) checkTurnIsPossible(ctx context.Context) error {
	if t.member == nil || !t.member.NeedsTurn {
		return nil
	}
	err := t.member.Admit(ctx)
	if t.onHalt != nil && rolling.Halts(err) {
		return errors.Join(err, t.onHalt(ctx))
	}
	return err
}

// Take waits until it is the guest's turn to go down in its rolling update group, tags the guest as not ready, and runs
// its before_command. Every step of an update that takes a guest down calls it first.
func (t *Turn) Take(ctx context.Context) error { return t.takeIf(ctx, func() error { return nil }) }

// takeIf is like [Turn.Take], but also calls the function check, even for a guest that is in no rolling update group.
// The check runs after the wait for the guest's turn, and a guest that fails it stays in service.
func (t *Turn) takeIf(ctx context.Context, check func() error) error {
	m := t.member
	if m == nil || t.hasTakenTurn || !t.State.Exists() {
		return check()
	}
	taken, err := m.TakeTurn(ctx)
	t.hasTakenTurn, t.wasUp = err == nil, taken
	if err == nil {
		err = check()
	}
	if err == nil && t.Decided.StopsToMove && t.Power.reached == "" {
		err = t.drift.checkPower(ctx) // The guest may have been stopped during the wait.
	}
	if !taken || err != nil {
		return err
	}
	t.Permission.Take() // The member has waited for its turn, and may have been frozen or halted meanwhile.
	if err := t.Permission.checkGuestState(ctx, t.Decided.Steps); err != nil {
		return err
	}
	before, err := t.tagTurn(ctx)
	if err != nil {
		return fmt.Errorf("tag it as not ready: %w", err)
	}
	skipped, err := m.BeginTurn(ctx)
	if skipped != nil {
		t.Diags.AddWarning("The before_command of an unavailable member failed",
			fmt.Sprintf("%s was not ready before its turn, so it is updated although %s.", t.Kind.Describe(t.State), skipped))
	}
	if _, isHook := errors.AsType[*rolling.HookError](err); err == nil || isHook {
		return err
	}
	restored := t.retag(proxmox.Recovering(ctx), func(tags *records.GroupTags) { tags.NotReady, tags.InTurn = before.NotReady, before.InTurn })
	t.notReady = before.NotReady || restored != nil
	return errors.Join(err, restored)
}

// takeToReboot is like [Turn.Take], for a reboot that turns out to be needed for pending changes. If the guest cannot
// get its turn because the rolling update is halted, it reverts those changes.
func (t *Turn) takeToReboot(ctx context.Context) error {
	err := t.Take(ctx)
	writes := t.writes()
	if err == nil || ctx.Err() != nil || len(writes) == 0 {
		return err
	}
	sent := proxmox.ConfigUpdate{Set: map[string]string{}}
	for _, w := range writes {
		maps.Copy(sent.Set, w.Update.Set)
		sent.Delete = append(sent.Delete, w.Update.Delete...)
	}
	return errors.Join(err, lifecycle.RevertPending(ctx, t.Client, t.Guest, writes[0].Before, sent))
}

// AwaitReady waits until a running member of a rolling update group that is tagged as not ready becomes ready. It then
// runs the member's after_command, checks the other members, and ends the member's turn.
func (t *Turn) AwaitReady(ctx context.Context) error {
	if !t.isExpectedBack() {
		return nil
	}
	m := t.member
	if err := t.Permission.Wait(func() error { return m.AwaitReady(ctx) }); err != nil {
		return &WaitError{What: fmt.Sprintf("the %s to be ready", t.Kind), Err: err, limit: t.waitLimit()}
	}
	if !t.State.Exists() { // A new member has had no turn to end, and the write of its ownership marker has to come last.
		t.isSeenReady = true
		return t.TagReady(ctx, "")
	}
	hook, cancel := t.Deadline.Afterwards(ctx) // A rollback may have used up the apply's timeout.
	defer cancel()
	if err := m.RunAfterCommand(hook); err != nil {
		return err
	}
	t.isSeenReady = true
	lost, err := m.EndTurn(ctx)
	if len(lost) > 0 {
		t.Diags.AddWarning("A member of a rolling update group has become unavailable",
			fmt.Sprintf("After the turn of %s, the group %q lacks:\n\n%s", t.Kind.Describe(t.State), m.Group, rolling.Lines(lost)))
	}
	return err
}

// isExpectedBack reports whether the guest is a running member of a rolling update group that has yet to be seen ready.
func (t *Turn) isExpectedBack() bool {
	isStillUp := t.wasUp && t.Power.reached == ""
	runs := t.Power.Status() == guests.PowerRunning || isStillUp
	awaitsChecks := t.member != nil && t.notReady && !t.isSeenReady
	return awaitsChecks && runs
}

// waitLimit names the attribute that limits the wait for the guest. It returns "" if the operation's timeout is the
// limit.
func (t *Turn) waitLimit() string {
	if t.isExpectedBack() && t.member.UsesReadyTimeout() {
		return "rolling_update.ready_timeout"
	}
	return ""
}

// HaltGroup prevents further members of the rolling update group from going down, even if this member becomes ready
// again.
func (t *Turn) HaltGroup(reason string) {
	if t.member != nil {
		t.member.Fail(reason)
	}
}

// IsNotReady reports whether the guest is a member of a rolling update group that is tagged as not ready.
func (t *Turn) IsNotReady() bool { return t.notReady }

func (t *Turn) quorumRemedy() string {
	if t.member == nil {
		return ""
	}
	return t.member.QuorumRemedy()
}

// ProveReady is like [Turn.AwaitReady], but also waits for a running member of a rolling update group that is not
// tagged as not ready.
func (t *Turn) ProveReady(ctx context.Context) error {
	if err := t.tagNotReady(ctx); err != nil {
		return err
	}
	return t.AwaitReady(ctx)
}

// isUnchecked reports whether the guest is a running member of a rolling update group that has not passed its checks.
func (t *Turn) isUnchecked() bool {
	return t.member != nil && !t.isSeenReady && t.Power.Status() == guests.PowerRunning
}

// checkAlone waits for the readiness checks of a member, in an apply that does nothing else.
func (t *Turn) checkAlone(ctx context.Context) error {
	err := t.enter(ctx)
	if err == nil {
		err = t.tagNotReady(ctx)
	}
	if err == nil {
		err = t.finish(ctx)
	}
	return t.leave(ctx, err)
}

// limitWait returns a context with ready_timeout, if the guest is a running member of a rolling update group that has
// yet to be seen ready.
func (t *Turn) limitWait(ctx context.Context) (_ context.Context, done func()) {
	if !t.isExpectedBack() {
		return ctx, func() {}
	}
	return t.member.LimitWait(ctx)
}

// isLeftNotReady reports whether the guest is tagged as not ready without having had a turn in the rolling update
// during this apply.
func (t *Turn) isLeftNotReady() bool { return t.notReady && !t.hasTakenTurn }

// hasRecovered reports whether the guest was seen ready without having had a turn in the rolling update during this
// apply.
func (t *Turn) hasRecovered() bool { return t.isSeenReady && !t.hasTakenTurn }

// expectReady makes a new, started member of a rolling update group pass its readiness checks if it replaces a member
// of the same name. Other new members are not checked, because a later step of the run may install their service.
func (t *Turn) expectReady(ctx context.Context) error {
	if t.member == nil {
		return nil
	}
	if replaces, err := t.member.HasNamesake(ctx); err != nil || !replaces {
		return err
	}
	return t.tagNotReady(ctx)
}
