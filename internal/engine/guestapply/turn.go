package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
)

// Turn is a guest's part in a rolling update.
type Turn struct {
	*Apply
	// OnHalt, if set, undoes what an earlier apply has prepared for a turn that the member cannot get.
	OnHalt func(context.Context) error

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

// withDeadline returns the apply's context. That of a member or of a VM's reinstall can be suspended.
func (t *Turn) withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if guests.PolicyOf(t.Plan).Group == "" && (!t.Decided.RunsReinstall || t.Kind.Kind != guestconfig.KindVM) {
		return context.WithTimeout(ctx, t.timeout)
	}
	deadline, cancel := rolling.WithTimeout(ctx, t.timeout)
	t.deadline = deadline
	return deadline, cancel
}

// inGroup calls work as a member of the guest's group, if it has one.
func (t *Turn) inGroup(ctx context.Context, work func(context.Context) error) error {
	if guests.PolicyOf(t.Plan).Group == "" {
		defer leaving(runfacts.Of[rolling.Run](t.facts), t.Kind, t.State)()
		return work(ctx)
	}
	t.join(ctx)
	err := t.loadNotReady(ctx)
	if err == nil {
		err = t.admit(ctx)
	}
	if err == nil {
		err = work(ctx)
	}
	if err == nil {
		err = t.AwaitReady(ctx)
	}
	if err == nil && t.served && t.notReady {
		err = t.TagReady(ctx, "")
	}
	m := t.member
	if m == nil {
		return err
	}
	defer m.Leave()
	if err != nil {
		return t.recordFailure(ctx, m.Cause(err))
	}
	if t.Power.Started && !t.served {
		m.Started(cmp.Or(m.ReadyTimeout, t.timeout))
	}
	return nil
}

// recordFailure tells the group, and later applies, what a member's failed update leaves. It returns err.
func (t *Turn) recordFailure(expired context.Context, err error) error {
	if !t.notReady {
		return err
	}
	m := t.member
	var halted *rolling.HaltedError
	if !t.served && !errors.As(err, &halted) {
		m.Fail("its update failed in this apply")
	}
	ctx, cancel := t.Afterwards(expired)
	defer cancel()
	// If a tag stays, the next update of this member removes it.
	var waited *WaitError
	t.Permission.Take()
	switch {
	case t.served:
		_ = t.retag(ctx, func(tags *records.GroupTags) { tags.NotReady, tags.InTurn = false, false })
	case errors.As(err, &waited) && !m.Hooks.Exist(): // It has been down, so its checks now tell whether it is back.
		_ = t.retag(ctx, func(tags *records.GroupTags) { tags.InTurn = false })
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

// join registers the apply with the guest's group, once the guest has a VMID.
func (t *Turn) join(ctx context.Context) {
	canJoin := t.deadline != nil && t.member == nil && t.Guest.VMID != 0
	if !canJoin || guests.PolicyOf(t.Plan).Group == "" {
		return
	}
	policy := guests.PolicyOf(t.Plan)
	policy.Checks.Wait = func(ctx context.Context, config *guestconfig.Config) (string, error) {
		own := settings.Document{} // Another member's seed is not known.
		if config.VMID == t.Guest.VMID {
			own = t.Plan
		}
		return t.Kind.Awaited(ctx, t.Client, config, own, policy.Checks.WaitFor)
	}
	policy.Name, policy.Hooks.Timeout, policy.Checks.ClientKey = t.Plan.Text(t.Kind.NameAttribute), t.timeout, guests.ClientKeyOf(t.Managed)
	restarts := t.Decided.NeedsRestart || t.Decided.StopsToMove || t.Location.restartsToMigrate()
	goesDown := t.Decided.ReplacesVolumes || t.Decided.Disconnects || restarts
	policy.NeedsTurn = goesDown && !t.Unprovisioned
	t.member = runfacts.Of[rolling.Run](t.facts).Join(t.Client, policy, t.Guest, t.deadline, func(line string) { tfbase.LogInfo(ctx, line) })
	t.member.Source, t.member.Former = t.Decided.SourceDigest, guests.PolicyOf(t.State).Group
}

// admit fails before the first change if the update needs a turn that it cannot get.
func (t *Turn) admit(ctx context.Context) error {
	if t.member == nil || !t.member.NeedsTurn {
		return nil
	}
	err := t.member.Admit(ctx)
	if t.OnHalt != nil && rolling.Halts(err) {
		return errors.Join(err, t.OnHalt(ctx))
	}
	return err
}

// Take waits until a member may go down, tags it as not ready, and runs its before_command.
// Whatever takes a guest down in an update calls it first.
func (t *Turn) Take(ctx context.Context) error { return t.takeIf(ctx, func() error { return nil }) }

// takeIf is [Turn.Take] with a check for any guest. It follows the wait, and a member that fails it stays in service.
func (t *Turn) takeIf(ctx context.Context, check func() error) error {
	m := t.member
	if m == nil || t.taken || !t.State.Exists() {
		return check()
	}
	taken, err := m.TakeTurn(ctx)
	t.taken, t.wasUp = err == nil, taken
	if err == nil {
		err = check()
	}
	if err == nil && t.Decided.StopsToMove && t.Power.reached == "" {
		err = t.drift.checkPower(ctx) // It may have been stopped during the wait.
	}
	if !taken || err != nil {
		return err
	}
	t.Permission.Take() // The member has waited for its turn, and may have been frozen or halted meanwhile.
	if err := t.Apply.admit(ctx, t.Decided.Steps); err != nil {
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
	if hook := new(rolling.HookError); err == nil || errors.As(err, &hook) {
		return err
	}
	restored := t.retag(proxmox.Recovering(ctx), func(tags *records.GroupTags) { tags.NotReady, tags.InTurn = before.NotReady, before.InTurn })
	t.notReady = before.NotReady || restored != nil
	return errors.Join(err, restored)
}

// tagTurn tags a member that is about to go down, and returns the tags that it had.
func (t *Turn) tagTurn(ctx context.Context) (before records.GroupTags, _ error) {
	t.notReady, t.tagsTurn = true, true
	isRead := false
	tag := func(tags *records.GroupTags) {
		if !isRead { // A later attempt may read what this one wrote.
			before, isRead = *tags, true
		}
		tags.NotReady, tags.InTurn = true, tags.InTurn || t.tagsTurn
	}
	err := t.retag(ctx, tag)
	if !apierrors.IsPermission(err) {
		return before, err
	}
	// The list of user-tag-access may be older than the tag of a turn.
	t.tagsTurn = false
	if err = t.retag(ctx, tag); err == nil {
		t.Diags.AddWarning("A second apply may not notice a member's turn",
			"The API token may not set the tag tf-rolling-in-turn. Add it to user-tag-access, in Proxmox VE under Datacenter, Options.")
	}
	return before, err
}

// takeToReboot is [Turn.Take] for changes that turned out to be pending. If the group is
// halted, it reverts them.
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

// AwaitReady waits until a running member that is tagged as not ready is ready, runs its
// after_command, checks the others, and ends its turn.
func (t *Turn) AwaitReady(ctx context.Context) error {
	if !t.isExpectedBack() {
		return nil
	}
	m := t.member
	if err := t.Permission.Wait(func() error { return m.AwaitReady(ctx) }); err != nil {
		return &WaitError{What: fmt.Sprintf("the %s to be ready", t.Kind), Err: err, limit: t.waitLimit()}
	}
	if !t.State.Exists() { // A new member has had no turn, and its marker has to be the last write.
		t.served = true
		return t.TagReady(ctx, "")
	}
	hook, cancel := t.Afterwards(ctx) // A rollback may have used up its time.
	defer cancel()
	if err := m.RunAfterCommand(hook); err != nil {
		return err
	}
	t.served = true
	lost, err := m.EndTurn(ctx)
	if len(lost) > 0 {
		t.Diags.AddWarning("A member of a rolling update group has become unavailable",
			fmt.Sprintf("After the turn of %s, the group %q lacks:\n\n%s", t.Kind.Describe(t.State), m.Group, rolling.Lines(lost)))
	}
	return err
}

// isExpectedBack reports whether the guest is a running member that has yet to be seen ready.
func (t *Turn) isExpectedBack() bool {
	isStillUp := t.wasUp && t.Power.reached == ""
	runs := t.Power.Status() == guests.PowerRunning || isStillUp
	awaitsChecks := t.member != nil && t.notReady && !t.served
	return awaitsChecks && runs
}

// waitLimit names the setting that limits a wait for the guest, or is "" for the operation's timeout.
func (t *Turn) waitLimit() string {
	if t.isExpectedBack() && t.member.UsesReadyTimeout() {
		return "rolling_update.ready_timeout"
	}
	return ""
}

// HaltGroup keeps further members from going down, although this one may become ready again.
func (t *Turn) HaltGroup(reason string) {
	if t.member != nil {
		t.member.Fail(reason)
	}
}

// TagReady removes a member's not-ready tag once it is ready. rolledBack is the source of a reinstall
// that was rolled back, or "".
func (t *Turn) TagReady(ctx context.Context, rolledBack string) error {
	if t.member == nil {
		return nil
	}
	err := t.retag(ctx, func(tags *records.GroupTags) {
		isHookDue := !t.served && t.member.Hooks.Exist()
		tags.NotReady, tags.InTurn, tags.RolledBack = tags.NotReady && !t.served, tags.InTurn && isHookDue, rolledBack
	})
	if err != nil {
		return fmt.Errorf("remove its tag for not being ready: %w", err)
	}
	t.notReady = !t.served
	return nil
}

// retag writes the guest's planned group tags, with a change.
func (t *Turn) retag(ctx context.Context, change func(*records.GroupTags)) error {
	return t.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return t.retagging(config, change), nil
	})
}

func (t *Turn) retagging(config *guestconfig.Config, change func(*records.GroupTags)) proxmox.ConfigUpdate {
	user, current := records.SplitTags(config.Wanted(guests.TagsName))
	tags := t.groupTags(current)
	change(&tags)
	if tags == current {
		return proxmox.ConfigUpdate{}
	}
	return proxmox.ConfigUpdate{Set: map[string]string{guests.TagsName: tags.Join(user)}}
}

// TagSubstitute tags the holder of a member that is being reinstalled, or its new container, so that
// the group knows of the member while it is missing.
func (t *Turn) TagSubstitute(ctx context.Context, guest proxmox.Guest) error {
	if !t.IsMember() {
		return nil
	}
	_, err := lifecycle.Configure(ctx, t.Client, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return t.retagging(config, func(tags *records.GroupTags) {
			tags.NotReady, tags.InTurn = t.notReady, tags.InTurn || t.tagsTurn
			if guest.VMID != t.Guest.VMID {
				tags.StandsFor, tags.AntiAffinity = t.Guest.VMID, ""
			}
		}), nil
	})
	return err
}

// IsMember reports whether the guest is in a rolling update group. A stopped member takes no turn, but counts as unavailable.
func (t *Turn) IsMember() bool { return t.member != nil }

// IsNotReady reports whether the guest is a member that is tagged as not ready.
func (t *Turn) IsNotReady() bool { return t.notReady }

// groupTags returns the tags for the guest's planned groups. current are those that it has.
func (t *Turn) groupTags(current records.GroupTags) records.GroupTags {
	policy := guests.PolicyOf(t.Plan)
	tags := records.GroupTags{AntiAffinity: t.Plan.Text(guestschema.AntiAffinityName)}
	if policy.Group == "" {
		return tags
	}
	tags.Group, tags.Checks = policy.Group, policy.Checks.Digest(t.Kind.Kind)
	if t.State.Exists() || t.notReady { // A new guest has those of its source.
		tags.NotReady, tags.InTurn, tags.RolledBack = current.NotReady, current.InTurn, current.RolledBack
	}
	return tags
}

// writeGroupTags adds the guest's group tags to the comparison of its tags.
func (t *Turn) writeGroupTags(w *settings.Writer, config *guestconfig.Config) {
	_, current := records.SplitTags(config.Wanted(guests.TagsName))
	tags := t.groupTags(current)
	wouldKeepThem := current == records.GroupTags{} || w.Desired[guests.TagsName] == w.Actual[guests.TagsName]
	if tags == current && wouldKeepThem {
		return
	}
	w.Desired[guests.TagsName], w.Actual[guests.TagsName] = tags.Join(w.Desired[guests.TagsName]), config.Wanted(guests.TagsName)
}

// RollbackTimeout returns the time that a VM's old system gets to become ready.
func (t *Turn) RollbackTimeout() time.Duration {
	policy := guests.PolicyOf(t.Plan)
	return max(t.timeout, policy.ReadyTimeout) + policy.Pause
}

// reportNotReady adds the error of a member that did not become ready.
func (t *Turn) reportNotReady(waited *WaitError) {
	limit, remedy := "timeouts.update", "Fix it or revert its configuration, and apply again. "
	if !t.State.Exists() {
		limit = "timeouts.create"
	}
	if t.createdGuest.hasNamesake {
		remedy = "" // A revert would replace it.
	}
	detail := fmt.Sprintf("The cause: %s.\n\nNo other member of the group %q is taken down until this one is ready. %sIf it only needs more time, raise %s.",
		waited.cause(), guests.PolicyOf(t.Plan).Group, remedy, cmp.Or(waited.limit, limit))
	paragraphs := slices.Concat([]string{detail + t.quorumRemedy()}, t.untaintAdvice(), t.createdGuest.predecessorAdvice())
	t.Diags.AddError(fmt.Sprintf("Cannot %s: %s", t.action, waited.outcome()), strings.Join(paragraphs, "\n\n"))
}

func (t *Turn) quorumRemedy() string {
	if t.member == nil {
		return ""
	}
	return t.member.QuorumRemedy()
}

// ProveReady is [Turn.AwaitReady] also for a running member that is not tagged as not ready.
func (t *Turn) ProveReady(ctx context.Context) error {
	if err := t.tagNotReady(ctx); err != nil {
		return err
	}
	return t.AwaitReady(ctx)
}

// tagNotReady tags a running member that has to pass its checks without having had a turn.
func (t *Turn) tagNotReady(ctx context.Context) error {
	if t.member != nil && !t.notReady && t.Power.Status() == guests.PowerRunning {
		t.notReady = true
		if err := t.retag(ctx, func(tags *records.GroupTags) { tags.NotReady = true }); err != nil {
			return fmt.Errorf("tag it as not ready: %w", err)
		}
	}
	return nil
}

// lateCheck returns a function that waits for a member's checks after its apply, once for all callers. If
// they fail, the member stays tagged as not ready, so the next run plans an update that waits again.
// It is nil unless the guest is a running member that has not passed its checks.
func (t *Turn) lateCheck() func(context.Context) string {
	if t.member == nil || t.served || t.Power.Status() != guests.PowerRunning {
		return nil
	}
	late := (&Apply{
		Approved: t.Approved, Kind: t.Kind, Client: t.Client, Diags: new(diag.Diagnostics), facts: t.facts,
		Outcome: Outcome{Guest: t.Guest, Unprovisioned: true}, Power: Power{reached: guests.PowerRunning},
	}).WithParts()
	var isBegun atomic.Bool // A caller that waits in a sync.Once would stop the clock of testing/synctest.
	var err error
	done := make(chan struct{})
	return func(ctx context.Context) string {
		if !isBegun.Swap(true) {
			late.interrupted = ctx.Done()
			bounded, cancel := late.Turn.withDeadline(ctx)
			defer cancel()
			err = late.Turn.inGroup(bounded, late.Turn.tagNotReady)
			close(done)
		}
		<-done
		return describeFailure(err)
	}
}

// limitWait applies ready_timeout to a wait for a member that is expected back.
func (t *Turn) limitWait(ctx context.Context) (_ context.Context, done func()) {
	if !t.isExpectedBack() {
		return ctx, func() {}
	}
	return t.member.LimitWait(ctx)
}

// nodeDown is closed if a member's node dies during its turn.
func (t *Turn) nodeDown() <-chan struct{} {
	if t.member == nil {
		return nil
	}
	return t.member.NodeDown()
}

// isLeftNotReady reports whether the member is tagged as not ready without having had a turn in this apply.
func (t *Turn) isLeftNotReady() bool { return t.notReady && !t.taken }

// hasRecovered reports whether such a member has been seen ready.
func (t *Turn) hasRecovered() bool { return t.served && !t.taken }

// expectReady makes a started member pass its checks if it replaces one of the same name. Other new
// members may get their service from a later step of the run.
func (t *Turn) expectReady(ctx context.Context) error {
	if !t.createdGuest.hasNamesake || t.member == nil {
		return nil
	}
	if replaces, err := t.member.HasNamesake(ctx); err != nil || !replaces {
		return err
	}
	return t.tagNotReady(ctx)
}
