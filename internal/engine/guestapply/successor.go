package guestapply

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// With create_before_destroy, the old guest stays until its successor is ready. The CLI tells neither of
// the other, but it does three things, in the run of the replacement and in each later one:
//
//   - It destroys the old guest, a deposed object, only after the create or update of the same resource.
//   - It skips the destroy after an error. So only a successor that ends with a warning needs a guard.
//   - It plans that destroy again during the apply, which it does for no other destroy.
//
// An unfinished successor always has an update planned, so the run knows how it has ended. A finished member
// of a rolling update group may have none, so the destroy reads the group.

// privateNamesake marks an unfinished guest that was created beside a managed guest of the same name. The
// apply that creates it writes the key for the one that finishes it.
const privateNamesake tfbase.PrivateKey[bool] = "namesake"

// newcomers has the guests that this run has provisioned, or tried to, without an error, and the members
// that it has seen ready after an earlier run did not.
type newcomers struct {
	mu     sync.Mutex
	byVMID map[int]*newcomer
}

type newcomer struct {
	kind             *guests.Kind
	who, name, group string
	// unfinished is why it is not fully provisioned, or nil.
	unfinished error
	// check waits for the checks of a member that has not passed them yet, or is nil.
	check func(context.Context) error
	// isPaired is set once a deposed guest counts it as its successor.
	isPaired atomic.Bool
}

// expectReady makes a started member pass its checks if it replaces one of the same name. Other new
// members may get their service from a later step of the run.
func (a *Apply) expectReady(ctx context.Context) error {
	if !a.hasNamesake || a.turn.member == nil {
		return nil
	}
	if replaces, err := a.turn.member.HasNamesake(ctx); err != nil || !replaces {
		return err
	}
	return a.tagNotReady(ctx)
}

// releaseName completes the marker of a successor that only failed its wait. The state keeps it as not
// provisioned. Its own successor would otherwise mistake it for the leftover of a killed run.
func (a *Apply) releaseName(expired context.Context, err error) {
	if waited := new(WaitError); a.hasNamesake && errors.As(err, &waited) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(expired), readBackTimeout)
		defer cancel()
		_, _ = a.Client.Complete(ctx, a.Guest, nil) // If it fails, the error of that create has a remedy.
	}
}

// announceNewcomer records how the provisioning of a guest has ended.
func (a *Apply) announceNewcomer(err error) {
	hasRecovered := a.turn.served && !a.turn.taken
	if a.newcomers == nil || a.State.Provisioned() && !hasRecovered || a.Diags.HasError() {
		return
	}
	name := a.Plan.Text(a.Kind.NameAttribute)
	n := &newcomer{
		kind: a.Kind, who: proxmox.NameGuest(a.Kind.Kind, a.Guest.VMID, name, ""), name: name, group: guests.PolicyOf(a.Plan).Group,
		unfinished: err,
	}
	if err == nil && a.turn.member != nil && !a.turn.served && a.Status() == guests.PowerRunning {
		n.check = a.lateCheck()
	}
	a.newcomers.mu.Lock()
	defer a.newcomers.mu.Unlock()
	if a.newcomers.byVMID == nil {
		a.newcomers.byVMID = map[int]*newcomer{}
	}
	a.newcomers.byVMID[a.Guest.VMID] = n
}

// lateCheck returns a function that waits for a member's checks after its apply, once for all callers. If
// they fail, the member stays tagged as not ready, so the next run plans an update that waits again.
func (a *Apply) lateCheck() func(context.Context) error {
	late := &Apply{
		Approved: a.Approved, Kind: a.Kind, Client: a.Client, Diags: new(diag.Diagnostics),
		Outcome: Outcome{Guest: a.Guest, Unprovisioned: true, reached: guests.PowerRunning, turn: turn{run: a.turn.run}},
	}
	var isBegun atomic.Bool // A caller that waits in a sync.Once would stop the clock of testing/synctest.
	var err error
	done := make(chan struct{})
	return func(ctx context.Context) error {
		if !isBegun.Swap(true) {
			late.interrupted = ctx.Done()
			bounded, cancel := late.withDeadline(ctx)
			defer cancel()
			err = late.inGroup(bounded, late.tagNotReady)
			close(done)
		}
		<-done
		return err
	}
}

// successorsOf returns the newcomers that may replace a deposed guest: those with its name, or else those
// in its group, or else all that are unfinished or unchecked. A guest without a group that is paired with a
// finished newcomer without one does not wait for unchecked members, whose service may be installed later.
func (all *newcomers) successorsOf(kind *guests.Kind, old settings.Document) (_ []*newcomer, isPaired bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byVMID, old.VMID())
	var byName, byGroup, unfinished, unchecked, ungrouped []*newcomer
	name, group := old.Text(kind.NameAttribute), guests.PolicyOf(old).Group
	for _, vmid := range slices.Sorted(maps.Keys(all.byVMID)) {
		switch n := all.byVMID[vmid]; {
		case n.kind != kind:
		case n.name == name:
			byName = append(byName, n)
		case n.group == group && group != "":
			byGroup = append(byGroup, n)
		case n.unfinished != nil:
			unfinished = append(unfinished, n)
		case n.check != nil:
			unchecked = append(unchecked, n)
		case n.group == "":
			ungrouped = append(ungrouped, n)
		}
	}
	switch {
	case len(byName) > 0:
		return byName, false
	case len(byGroup) > 0:
		return byGroup, false
	case group == "" && pairWithOne(ungrouped):
		return unfinished, true
	}
	return append(unfinished, unchecked...), false
}

// pairWithOne takes a newcomer that no other deposed guest counts as its successor, if there is one.
func pairWithOne(ready []*newcomer) bool {
	return slices.ContainsFunc(ready, func(n *newcomer) bool { return !n.isPaired.Swap(true) })
}

// checkSuccessor rejects the destroy of a deposed guest whose successor is not ready.
func checkSuccessor(ctx context.Context, r *guests.Resource, d *Deletion) {
	vmid, who := strconv.Itoa(d.State.VMID()), r.Kind.Describe(d.State)
	if isDeposed := r.Data.IsDestroyed("guest", vmid); !isDeposed {
		return
	}
	member := d.depose()
	successors, isPaired := runfacts.Of[newcomers](r.Data.Facts).successorsOf(r.Kind, d.State)
	isByName := len(successors) > 0 && successors[0].name == d.State.Text(r.Kind.NameAttribute)

	unready, doubt := unreadyAmong(ctx, successors), ""
	switch {
	case isByName:
	case len(unready) > 0:
		doubt = "\n\nNo new guest has the old one's name, so the provider cannot tell which one replaces it. If it is none of these, apply this resource alone, with -target."
	case r.Data.Command.Destroys, guests.PrivateInDestroy.Get(ctx, d.private, d.Diags): // No successor stays.
	default:
		var err error
		unready, err = d.unreadyInGroup(ctx, member, successors, isPaired)
		explain.AddError(d.Diags, "check the successor of "+who, err)
		doubt = "\n\nTerraform does not tell which member of the group replaces this guest. If these members are to be destroyed too, apply again, with a -parallelism above their number. " +
			"If none of them is the successor, repair them, or destroy the old guest in Proxmox VE."
	}
	if len(unready) == 0 {
		return
	}
	detail := "The guest was not stopped or destroyed, because the guest that replaces it with create_before_destroy is not ready:\n\n" + rolling.Lines(unready)
	guests.Refusal{Cause: "its successor is not ready", Remedy: detail + doubt}.Report(who, "\n\n"+successorRemedy(vmid), d.Diags)
}

// unreadyAmong waits for the checks that are due, and returns the newcomers that are not ready.
func unreadyAmong(ctx context.Context, successors []*newcomer) (unready []rolling.Obstacle) {
	failures := make([]error, len(successors))
	var checks sync.WaitGroup
	for i, n := range successors {
		if failures[i] = n.unfinished; n.check != nil {
			checks.Go(func() { failures[i] = n.check(ctx) })
		}
	}
	checks.Wait()
	for i, failure := range failures {
		if failure != nil {
			unready = append(unready, rolling.Obstacle{Name: successors[i].who, Reason: describeFailure(failure)})
		}
	}
	return unready
}

// depose tells the guest's rolling update group, if it has one, that it is deposed.
func (d *Deletion) depose() *rolling.Deposed {
	policy := guests.PolicyOf(d.State)
	policy.Name = d.State.Text(d.kind.NameAttribute)
	policy.Checks.Wait = func(ctx context.Context, config *guestconfig.Config) (bool, error) {
		return d.kind.Awaited(ctx, d.Client, config, settings.Document{}, policy.Checks.WaitFor)
	}
	return d.groups.Depose(d.Client, policy, proxmox.Guest{Kind: d.kind.Kind, VMID: d.State.VMID()})
}

// unreadyInGroup returns the members that may have replaced the guest in an earlier run, and are not ready.
// Each ready newcomer of the group stands in for one deposed member, which then waits only for members that
// are tagged as not ready: the others may be broken ones that this run has yet to replace.
func (d *Deletion) unreadyInGroup(ctx context.Context, member *rolling.Deposed, ready []*newcomer, isPaired bool) ([]rolling.Obstacle, error) {
	if len(ready) == 0 || ready[0].group != guests.PolicyOf(d.State).Group {
		return member.UnreadySuccessors(ctx, isPaired)
	}
	if hasFailed := !d.State.Provisioned() || settings.IsFalse(guests.RollingFields(d.State)["ready"]); hasFailed {
		return nil, nil // It does not serve, so the group loses nothing with it.
	}
	return member.UnreadySuccessors(ctx, pairWithOne(ready))
}

// predecessorAdvice returns advice for the error of a new guest that may replace another.
func (a *Apply) predecessorAdvice() []string {
	switch {
	case a.hasNamesake:
		return []string{"If this guest replaces another with create_before_destroy, the old guest is kept. " + successorRemedy("<old VMID>")}
	case a.turn.notReady && !a.turn.taken: // A successor with another name looks like any member that was left not ready.
		return []string{"If the plan shows a deposed object of this resource, this guest replaces it. " + keepRemedy("<old VMID>")}
	}
	return nil
}

func successorRemedy(oldVMID string) string {
	return "To go on, repair or destroy the new guest, or correct its source or its checks, and apply again. The old guest is destroyed once a new one is ready.\n\n" +
		keepRemedy(oldVMID)
}

func keepRemedy(oldVMID string) string {
	return "To keep the old guest and its data instead, revert the configuration, run `terraform state rm <address>` and " +
		"`terraform import <address> " + oldVMID + "`, and destroy the new guest in Proxmox VE. A revert alone would replace both guests."
}
