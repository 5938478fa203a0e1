package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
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
	// wasUp is set if it ran when it got its turn. It may have been started since the plan.
	wasUp bool
	// tagsTurn is set if this apply could tag the guest as being in its turn.
	tagsTurn bool
}

// withDeadline returns the apply's context. A member's can be suspended.
func (a *Apply) withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if guests.PolicyOf(a.Plan).Group == "" {
		return context.WithTimeout(ctx, a.timeout)
	}
	deadline, cancel := rolling.WithTimeout(ctx, a.timeout)
	a.turn.deadline = deadline
	return deadline, cancel
}

// Afterwards returns a context with a new timeout, to clean up after ctx has timed out. It still
// ends if the run is interrupted, or a member's node dies during its turn.
func (a *Apply) Afterwards(ctx context.Context) (context.Context, context.CancelFunc) {
	const least = 5 * time.Minute
	again, cancel := context.WithTimeout(proxmox.Recovering(context.WithoutCancel(ctx)), max(a.RollbackTimeout(), least))
	var nodeDown <-chan struct{}
	if a.turn.member != nil {
		nodeDown = a.turn.member.NodeDown()
	}
	go func() {
		select {
		case <-a.interrupted:
		case <-nodeDown:
		case <-again.Done():
		}
		cancel()
	}()
	return again, cancel
}

// inGroup calls work as a member of the guest's group, if it has one.
func (a *Apply) inGroup(ctx context.Context, work func(context.Context) error) error {
	if a.turn.deadline == nil {
		defer leaving(a.turn.run, a.Kind, a.State)()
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
	if err == nil && a.turn.served && a.turn.notReady {
		err = a.TagReady(ctx, "")
	}
	m := a.turn.member
	if m == nil {
		return err
	}
	defer m.Leave()
	if err != nil {
		return a.recordFailure(ctx, m.Cause(err))
	}
	if a.Started && !a.turn.served {
		m.Started(cmp.Or(m.ReadyTimeout, a.timeout))
	}
	return nil
}

// recordFailure tells the group, and later applies, what a member's failed update leaves. It returns err.
func (a *Apply) recordFailure(expired context.Context, err error) error {
	if !a.turn.notReady {
		return err
	}
	m := a.turn.member
	var halted *rolling.HaltedError
	if !a.turn.served && !errors.As(err, &halted) {
		m.Fail("its update failed in this apply")
	}
	ctx, cancel := a.Afterwards(expired)
	defer cancel()
	// If a tag stays, the next update of this member removes it.
	var waited *WaitError
	a.permission = nil
	switch {
	case a.turn.served:
		_ = a.retag(ctx, func(tags *records.GroupTags) { tags.NotReady, tags.InTurn = false, false })
	case errors.As(err, &waited) && !m.Hooks.Exist(): // It has been down, so its checks now tell whether it is back.
		_ = a.retag(ctx, func(tags *records.GroupTags) { tags.InTurn = false })
	}
	return err
}

// leaving lets the other members wait for a guest that is stopped for good or destroyed, which counts
// as unavailable while it still has the group's tag. The caller calls done afterwards.
func leaving(run *rolling.Run, kind *guests.Kind, state settings.Document) (done func()) {
	policy := guests.PolicyOf(state)
	policy.Name = state.Text(kind.NameAttribute)
	if policy.Group == "" {
		return func() {}
	}
	return run.Depart(policy, proxmox.Guest{Kind: kind.Kind, VMID: state.VMID()})
}

// loadNotReady finds out whether an earlier apply left the member not ready. The state does not tell
// if that apply also added rolling_update, or if a container is missing in its reinstall.
func (a *Apply) loadNotReady(ctx context.Context) (err error) {
	a.turn.notReady = settings.IsFalse(guests.RollingFields(a.State)["ready"])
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
	policy := guests.PolicyOf(a.Plan)
	policy.Checks.Wait = func(ctx context.Context, config *guestconfig.Config) (bool, error) {
		own := settings.Document{} // Another member's seed is not known.
		if config.VMID == a.Guest.VMID {
			own = a.Plan
		}
		return a.Kind.Awaited(ctx, a.Client, config, own, policy.Checks.WaitFor)
	}
	policy.Name, policy.Hooks.Timeout, policy.Checks.ClientKey = a.Plan.Text(a.Kind.NameAttribute), a.timeout, guests.ClientKeyOf(a.Managed)
	goesDown := a.Decided.ReplacesVolumes || a.Decided.NeedsRestart || a.Decided.Disconnects || a.Decided.StopsToMove || a.restartsToMigrate()
	policy.NeedsTurn = goesDown && !a.Unprovisioned
	a.turn.member = a.turn.run.Join(a.Client, policy, a.Guest, a.turn.deadline, func(line string) { tfbase.LogInfo(ctx, line) })
	a.turn.member.Source, a.turn.member.Former = a.Decided.SourceDigest, guests.PolicyOf(a.State).Group
}

// admit fails before the first change if the update needs a turn that it cannot get.
func (a *Apply) admit(ctx context.Context) error {
	if a.turn.member == nil || !a.turn.member.NeedsTurn {
		return nil
	}
	err := a.turn.member.Admit(ctx)
	if a.OnHalt != nil && rolling.Halts(err) {
		return errors.Join(err, a.OnHalt(ctx))
	}
	return err
}

func (a *Apply) restartsToMigrate() bool {
	return a.Kind.Kind == guestconfig.KindContainer && a.Moves()
}

// TakeTurn waits until a member may go down, tags it as not ready, and runs its before_command.
// Whatever takes a guest down in an update calls it first.
func (a *Apply) TakeTurn(ctx context.Context) error {
	m := a.turn.member
	if m == nil || a.turn.taken || !a.State.Exists() {
		return nil
	}
	taken, err := m.TakeTurn(ctx)
	a.turn.taken, a.turn.wasUp = err == nil, taken
	if err == nil && a.Decided.StopsToMove && a.reached == "" {
		err = a.checkPower(ctx) // It may have been stopped during the wait.
	}
	if !taken || err != nil {
		return err
	}
	before, err := a.tagTurn(ctx)
	if err != nil {
		return fmt.Errorf("tag it as not ready: %w", err)
	}
	skipped, err := m.BeginTurn(ctx)
	if skipped != nil {
		a.Diags.AddWarning("The before_command of an unavailable member failed",
			fmt.Sprintf("%s was not ready before its turn, so it is updated although %s.", a.Kind.Describe(a.State), skipped))
	}
	if hook := new(rolling.HookError); err == nil || errors.As(err, &hook) {
		return err
	}
	restored := a.retag(proxmox.Recovering(ctx), func(tags *records.GroupTags) { tags.NotReady, tags.InTurn = before.NotReady, before.InTurn })
	a.turn.notReady = before.NotReady || restored != nil
	return errors.Join(err, restored)
}

// tagTurn tags a member that is about to go down, and returns the tags that it had.
func (a *Apply) tagTurn(ctx context.Context) (before records.GroupTags, _ error) {
	a.permission, a.turn.notReady, a.turn.tagsTurn = nil, true, true
	isRead := false
	tag := func(tags *records.GroupTags) {
		if !isRead { // A later attempt may read what this one wrote.
			before, isRead = *tags, true
		}
		tags.NotReady, tags.InTurn = true, tags.InTurn || a.turn.tagsTurn
	}
	err := a.retag(ctx, tag)
	if !apierrors.IsPermission(err) {
		return before, err
	}
	// The list of user-tag-access may be older than the tag of a turn.
	a.turn.tagsTurn = false
	if err = a.retag(ctx, tag); err == nil {
		a.Diags.AddWarning("A second apply may not notice a member's turn",
			"The API token may not set the tag tf-rolling-in-turn. Add it to user-tag-access, in Proxmox VE under Datacenter, Options.")
	}
	return before, err
}

// BeforeWrite takes a member's turn if the configuration that is about to be written disconnects it,
// or needs a reboot, so that no change is pending on a member that never gets its turn.
// It first frees the names of deleted volumes on the replication targets.
func (a *Apply) BeforeWrite(ctx context.Context) error {
	if err := a.freeDeletedNames(ctx); err != nil {
		return err
	}
	if !a.Decided.NeedsRestart && !a.Decided.Disconnects {
		return nil
	}
	return a.TakeTurn(ctx)
}

// takeTurnToReboot is [Apply.TakeTurn] for changes that turned out to be pending. If the group is
// halted, it reverts them.
func (a *Apply) takeTurnToReboot(ctx context.Context) error {
	err := a.TakeTurn(ctx)
	writes := a.writes()
	if err == nil || ctx.Err() != nil || len(writes) == 0 {
		return err
	}
	sent := proxmox.ConfigUpdate{Set: map[string]string{}}
	for _, w := range writes {
		maps.Copy(sent.Set, w.Update.Set)
		sent.Delete = append(sent.Delete, w.Update.Delete...)
	}
	return errors.Join(err, lifecycle.RevertPending(ctx, a.Client, a.Guest, writes[0].Before, sent))
}

// AwaitReady waits until a running member that is tagged as not ready is ready, runs its
// after_command, checks the others, and ends its turn.
func (a *Apply) AwaitReady(ctx context.Context) error {
	if !a.isExpectedBack() {
		return nil
	}
	m := a.turn.member
	if err := m.AwaitReady(ctx); err != nil {
		return &WaitError{What: fmt.Sprintf("the %s to be ready", a.Kind), Err: err, limit: a.waitLimit()}
	}
	if !a.State.Exists() { // A new member has had no turn, and its marker has to be the last write.
		a.turn.served = true
		return a.TagReady(ctx, "")
	}
	hook, cancel := a.Afterwards(ctx) // A rollback may have used up its time.
	defer cancel()
	if err := m.RunAfterCommand(hook); err != nil {
		return err
	}
	a.turn.served, a.permission = true, nil
	lost, err := m.EndTurn(ctx)
	if len(lost) > 0 {
		a.Diags.AddWarning("A member of a rolling update group has become unavailable",
			fmt.Sprintf("After the turn of %s, the group %q lacks:\n\n%s", a.Kind.Describe(a.State), m.Group, rolling.Lines(lost)))
	}
	return err
}

// isExpectedBack reports whether the guest is a running member that has yet to be seen ready.
func (a *Apply) isExpectedBack() bool {
	runs := a.Status() == guests.PowerRunning || a.turn.wasUp && a.reached == ""
	return a.turn.member != nil && a.turn.notReady && !a.turn.served && runs
}

// waitLimit names the setting that limits a wait for the guest, or is "" for the operation's timeout.
func (a *Apply) waitLimit() string {
	if a.isExpectedBack() && a.turn.member.UsesReadyTimeout() {
		return "rolling_update.ready_timeout"
	}
	return ""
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
	err := a.retag(ctx, func(tags *records.GroupTags) {
		isHookDue := !a.turn.served && a.turn.member.Hooks.Exist()
		tags.NotReady, tags.InTurn, tags.RolledBack = tags.NotReady && !a.turn.served, tags.InTurn && isHookDue, rolledBack
	})
	if err != nil {
		return fmt.Errorf("remove its tag for not being ready: %w", err)
	}
	a.turn.notReady = !a.turn.served
	return nil
}

// retag writes the guest's planned group tags, with a change.
func (a *Apply) retag(ctx context.Context, change func(*records.GroupTags)) error {
	return a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return a.retagging(config, change), nil
	})
}

func (a *Apply) retagging(config *guestconfig.Config, change func(*records.GroupTags)) proxmox.ConfigUpdate {
	user, current := records.SplitTags(config.Wanted(guests.TagsName))
	tags := a.groupTags(current)
	change(&tags)
	if tags == current {
		return proxmox.ConfigUpdate{}
	}
	return proxmox.ConfigUpdate{Set: map[string]string{guests.TagsName: tags.Join(user)}}
}

// TagSubstitute tags the holder of a member that is being reinstalled, or its new container, so that
// the group knows of the member while it is missing.
func (a *Apply) TagSubstitute(ctx context.Context, guest proxmox.Guest) error {
	if !a.turn.notReady {
		return nil
	}
	_, err := lifecycle.Configure(ctx, a.Client, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return a.retagging(config, func(tags *records.GroupTags) {
			tags.NotReady, tags.InTurn = true, tags.InTurn || a.turn.tagsTurn
			if guest.VMID != a.Guest.VMID {
				tags.StandsFor, tags.AntiAffinity = a.Guest.VMID, ""
			}
		}), nil
	})
	return err
}

// IsNotReady reports whether the guest is a member that is tagged as not ready.
func (a *Apply) IsNotReady() bool { return a.turn.notReady }

// groupTags returns the tags for the guest's planned groups. current are those that it has.
func (a *Apply) groupTags(current records.GroupTags) records.GroupTags {
	policy := guests.PolicyOf(a.Plan)
	tags := records.GroupTags{AntiAffinity: a.Plan.Text(guestschema.AntiAffinityName)}
	if policy.Group == "" {
		return tags
	}
	tags.Group, tags.Checks = policy.Group, policy.Checks.Digest(a.Kind.Kind)
	if a.State.Exists() || a.turn.notReady { // A new guest has those of its source.
		tags.NotReady, tags.InTurn, tags.RolledBack = current.NotReady, current.InTurn, current.RolledBack
	}
	return tags
}

// writeGroupTags adds the guest's group tags to the comparison of its tags.
func (a *Apply) writeGroupTags(w *settings.Writer, config *guestconfig.Config) {
	_, current := records.SplitTags(config.Wanted(guests.TagsName))
	tags := a.groupTags(current)
	wouldKeepThem := current == records.GroupTags{} || w.Desired[guests.TagsName] == w.Actual[guests.TagsName]
	if tags == current && wouldKeepThem {
		return
	}
	w.Desired[guests.TagsName], w.Actual[guests.TagsName] = tags.Join(w.Desired[guests.TagsName]), config.Wanted(guests.TagsName)
}

// RollbackTimeout returns the time that a VM's old system gets to become ready.
func (a *Apply) RollbackTimeout() time.Duration {
	policy := guests.PolicyOf(a.Plan)
	return max(a.timeout, policy.ReadyTimeout) + policy.Pause
}

// reportNotReady adds the error of a member that did not become ready.
func (a *Apply) reportNotReady(waited *WaitError) {
	limit, remedy := "timeouts.update", "Fix it or revert its configuration, and apply again. "
	if !a.State.Exists() {
		limit = "timeouts.create"
	}
	if a.hasNamesake {
		remedy = "" // A revert would replace it.
	}
	detail := fmt.Sprintf("The cause: %s.\n\nNo other member of the group %q is taken down until this one is ready. %sIf it only needs more time, raise %s.",
		waited.cause(), guests.PolicyOf(a.Plan).Group, remedy, cmp.Or(waited.limit, limit))
	paragraphs := slices.Concat([]string{detail + a.quorumRemedy()}, a.untaintAdvice(), a.predecessorAdvice())
	a.Diags.AddError(fmt.Sprintf("Cannot %s: %s", a.action, waited.outcome()), strings.Join(paragraphs, "\n\n"))
}

func (a *Apply) quorumRemedy() string {
	if a.turn.member == nil {
		return ""
	}
	return a.turn.member.QuorumRemedy()
}
