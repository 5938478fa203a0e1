package guestapply

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// A guest outlives a successor that has never been ready. The CLI tells neither of the other, so a destroy finds its
// successors among the guests that the run has created or finished, and among those that it was kept for before.
//
// With create_before_destroy, the old guest of a replacement is a deposed object, for which the CLI does three things
// in the run of the replacement and in each later one:
//
//   - It destroys the old guest only after the create or update of the same resource.
//   - It skips the destroy after an error.
//   - It plans that destroy again during the apply, which it does for no other destroy.
//
// Under another for_each key or address, the old guest is not deposed. The CLI then keeps that order only while a
// dependent resource changes too. The destroy never waits for a create, which may need its place in the CLI's parallelism.

const reasonStopped = "It is not running, and no apply has seen it ready. Start it"

// checkSuccessor rejects the destroy of a guest whose successor is not ready.
func checkSuccessor(ctx context.Context, r *guests.Resource, d *Deletion) {
	vmid, who := strconv.Itoa(d.State.VMID()), r.Kind.Describe(d.State)
	isDeposed := r.Data.IsDestroyed("guest", vmid)
	isInDestroy := r.Data.Command.Destroys || guests.PrivateInDestroy.Get(ctx, d.private, d.Diags) // No successor stays.
	created, isRemoved := guests.PrivateRemoved.Lookup(ctx, d.private, d.Diags)
	if !isDeposed && (!isRemoved || isInDestroy || !d.State.Provisioned()) {
		return
	}
	s := succession{Deletion: d, all: runfacts.Of[newcomers](r.Data.Facts), name: d.State.Text(r.Kind.NameAttribute), created: created}
	if !isInDestroy {
		s.keptFor = guests.PrivateKeptFor.Get(ctx, d.private, d.Diags)
	}
	var member *rolling.Deposed
	var err error
	if isDeposed {
		// A successor without a VMID is that of a new key which was reverted.
		s.keptFor = slices.DeleteFunc(s.keptFor, func(guest guests.Successor) bool { return guest.VMID == 0 })
		member = d.depose()
		s.findForDeposed()
	} else {
		s.findForRemoved()
	}
	unready, doubt := s.unready(ctx, isDeposed), ""
	switch isByName := len(s.found) > 0 && s.found[0].Name == s.name; {
	case isByName, len(s.found) == 0 && len(unready) > 0:
	case len(unready) > 0:
		doubt = "\n\nNo new guest has the old one's name, so the provider cannot tell which one replaces it."
		if isDeposed {
			doubt += " If it is none of these, apply this resource alone, with -target."
		}
	case isDeposed && !isInDestroy: // A finished member of a rolling update group may date from an earlier run.
		unready, err = d.unreadyInGroup(ctx, member, s.found, s.isPaired)
		doubt = "\n\nTerraform does not tell which member of the group replaces this guest. If these members are to be destroyed too, apply again, with a -parallelism above their number. " +
			"If none of them is the successor, repair them, or destroy the old guest in Proxmox VE."
	}
	explain.AddError(d.Diags, "check the successor of "+who, err)
	if len(unready) == 0 {
		return
	}
	detail, remedy := "The guest was not stopped or destroyed, because the guest that replaces it is not ready:\n\n"+rolling.Lines(unready), successorRemedy(vmid)
	if !isDeposed {
		remedy = removedRemedy
	}
	guests.Refusal{Cause: "its successor is not ready", Remedy: detail + doubt}.Report(who, "\n\n"+remedy, d.Diags)
}

// succession is the search for the guests that replace one which is destroyed.
type succession struct {
	*Deletion

	all  *newcomers
	name string
	// keptFor are the successors of earlier runs, and found those of this run.
	keptFor []guests.Successor
	found   []*newcomer
	// created has the names of those in keptFor that this run creates.
	created []string
	// isPaired is set if a ready guest of this run may be the successor.
	isPaired bool
}

// findForDeposed finds the newcomers with the guest's name, or else those in its group, or else all that may not be ready.
// A guest without a group that is paired with a finished newcomer without one does not wait for unchecked members, whose
// service may be installed later.
func (s *succession) findForDeposed() {
	var byName, byGroup, unfinished, unchecked, ungrouped []*newcomer
	group := guests.PolicyOf(s.State).Group
	for _, n := range s.all.ofKind(s.kind, s.State.VMID()) {
		switch {
		case n.hasFailed: // The CLI would have skipped this destroy if it were the successor.
		case n.Name == s.name:
			byName = append(byName, n)
		case n.group == group && group != "":
			byGroup = append(byGroup, n)
		case n.unfinished != nil, n.evadesChecks(s.State):
			unfinished = append(unfinished, n)
		case n.check != nil:
			unchecked = append(unchecked, n)
		case n.group == "":
			ungrouped = append(ungrouped, n)
		}
	}
	switch {
	case len(byName) > 0:
		s.found = byName
	case len(byGroup) > 0:
		s.found = byGroup
	case group == "" && pairWithOne(ungrouped):
		s.found, s.isPaired = unfinished, true
	default:
		s.found = slices.Concat(unfinished, unchecked)
	}
}

// pairWithOne takes a newcomer that no other deposed guest counts as its successor, if there is one.
func pairWithOne(ready []*newcomer) bool {
	return slices.ContainsFunc(ready, func(n *newcomer) bool { return !n.isPaired.Swap(true) })
}

// findForRemoved finds the newcomers with the name of a guest that has left the configuration, or with that of an earlier
// successor. Failing that, it finds those in its group that replace no namesake.
func (s *succession) findForRemoved() {
	var byGroup []*newcomer
	group := guests.PolicyOf(s.State).Group
	for _, n := range s.all.ofKind(s.kind, s.State.VMID()) {
		wasKeptFor := slices.ContainsFunc(s.keptFor, func(earlier guests.Successor) bool { return earlier.Name == n.Name })
		if n.hasFailed && !wasKeptFor {
			continue // It may need something that the old guest has to give up.
		}
		if wasKeptFor || n.Name == s.name {
			s.found = append(s.found, n)
		} else if group != "" && n.group == group && n.namesakes == 0 {
			byGroup = append(byGroup, n)
		}
	}
	if len(s.found) == 0 {
		s.found = byGroup
	}
}

// unready returns the successors that are not ready. It records those that a later run would not find: it updates an
// unfinished successor before a deposed guest's destroy, but has no reason to update a stopped one.
func (s *succession) unready(ctx context.Context, isDeposed bool) (unready []rolling.Obstacle) {
	earlier := slices.DeleteFunc(s.keptFor, func(guest guests.Successor) bool {
		return slices.ContainsFunc(s.found, func(n *newcomer) bool {
			isCreated := guest.VMID == 0 || slices.Contains(s.created, guest.Name)
			return isCreated && n.Name == guest.Name || guest.VMID != 0 && n.VMID == guest.VMID
		})
	})
	reasons := make([]string, len(s.found))
	var checks sync.WaitGroup
	for i, n := range s.found {
		checks.Go(func() { reasons[i] = n.whyNotReady(ctx, s.State) })
	}
	checks.Wait()

	var keptFor []guests.Successor
	report := func(guest guests.Successor, reason string, isRecorded bool) {
		if reason == "" {
			return
		}
		unready = append(unready, rolling.Obstacle{Name: guest.Describe(s.kind), Reason: reason})
		if isRecorded {
			keptFor = append(keptFor, guest)
		}
	}
	for i, n := range s.found {
		report(n.Successor, reasons[i], !isDeposed || n.isStopped)
	}
	for _, guest := range earlier {
		if !isDeposed && slices.Contains(s.created, guest.Name) {
			report(guests.Successor{Name: guest.Name, WaitFor: guest.WaitFor}, reasonNotCreated, true)
			continue
		}
		report(guest, s.whyStillNotReady(ctx, guest, isDeposed), true)
	}
	guests.SaveKeptFor(ctx, s.private, keptFor, s.Diags)
	return unready
}

// depose tells the guest's rolling update group, if it has one, that it is deposed.
func (d *Deletion) depose() *rolling.Deposed {
	return d.groups.Depose(d.Client, d.policy(), proxmox.Guest{Kind: d.kind.Kind, VMID: d.State.VMID()})
}

// policy returns the guest's rolling update policy, with checks that can run on another member.
func (d *Deletion) policy() rolling.Policy {
	policy := guests.PolicyOf(d.State)
	policy.Name = d.State.Text(d.kind.NameAttribute)
	policy.Checks.Wait = func(ctx context.Context, config *guestconfig.Config) (bool, error) {
		return d.kind.Awaited(ctx, d.Client, config, settings.Document{}, policy.Checks.WaitFor)
	}
	return policy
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

const removedRemedy = "To go on, repair the new guest, or correct its source or its checks, and apply again. " +
	"The old guest is destroyed once a new one is ready, which takes one more apply if Terraform reaches the old guest first. " +
	"To keep the old guest instead, revert the configuration. To destroy it regardless, run `terraform destroy -target=<its address>`."
