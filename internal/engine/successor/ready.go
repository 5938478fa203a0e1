package successor

import (
	"cmp"
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
)

const (
	reasonNotCreated   = "It has not been created yet"
	reasonUnreadable   = "It cannot be read: "
	reasonStopped      = "It is not running, and no apply has seen it ready. Start it"
	reasonNotSeenReady = "no apply has seen it ready. Start it if it is stopped, and apply without -refresh=false or -minimal-refresh"
	reasonOwnChecks    = "only its own update can run its checks. Give it the tag tf-rolling-not-ready in Proxmox VE, and the next apply runs them"
)

// unready checks the replacement guests, at most limit at a time, and returns those that are not ready. toRecord has
// those of them that a later run would not find unless they are recorded. For example, a later run updates an
// unfinished guest before it destroys the deposed guest, but has no reason to update a stopped guest.
func (o *oldGuest) unready(ctx context.Context, successors []*Candidate, limit int) (unready []rolling.Obstacle, toRecord []Guest) {
	reasons := make([]string, len(successors))
	var tests errgroup.Group
	tests.SetLimit(limit)
	for i, c := range successors {
		tests.Go(func() error {
			reasons[i] = o.whyNotReady(ctx, c)
			return nil
		})
	}
	_ = tests.Wait()
	for i, c := range successors {
		if reasons[i] == "" {
			continue
		}
		name := c.describe(o.kind)
		if c.member != nil {
			name = c.member.Description
		}
		unready = append(unready, rolling.Obstacle{Name: name, Reason: reasons[i]})
		if !o.isDeposed || c.IsStopped || c.isRecorded {
			toRecord = append(toRecord, c.Guest)
		}
	}
	return unready, toRecord
}

// whyNotReady returns why a replacement guest is not ready to replace the old guest, or "" if it is ready. For a
// replacement guest from this run, the result of its apply and its remaining readiness checks decide. Any other
// replacement guest is read from PVE.
func (o *oldGuest) whyNotReady(ctx context.Context, c *Candidate) string {
	switch {
	case c.member != nil:
		return o.whyMemberIsNotReady(ctx, c)
	case c.isRecorded:
		return o.whyStillNotReady(ctx, c.Guest)
	case c.Check != nil:
		return c.Check(ctx)
	case o.evadesChecks(c):
		return reasonStopped
	}
	return c.Unfinished
}

// evadesChecks reports whether a new guest skips its readiness checks because it is configured as stopped, after an
// earlier attempt to replace a working guest has failed. A new guest that is configured as stopped from the first
// attempt needs no checks.
func (o *oldGuest) evadesChecks(c *Candidate) bool {
	attempts := c.Namesakes
	if c.Name == o.policy.Name {
		attempts--
	}
	isStoppedRetry := c.IsStopped && (c.WasToRun || attempts > 0)
	return isStoppedRetry && o.state.Provisioned() && guests.ShouldRun(o.state)
}

// whyMemberIsNotReady returns why a group member is not ready, or "" if the member is ready or unmanaged.
func (o *oldGuest) whyMemberIsNotReady(ctx context.Context, c *Candidate) string {
	if c.member.Tags.NotReady && !rolling.IsCopy(ctx, o.client, c.member.Guest) {
		return reasonNotSeenReady
	}
	wasCheckedAtCreation := c.isNamesake && c.Group == o.policy.Group
	switch isComplete, err := o.groups.CheckPeer(ctx, o.client, o.policy.Checks, *c.member); {
	case err != nil:
		return err.Error()
	case !isComplete && !wasCheckedAtCreation:
		return reasonOwnChecks
	}
	return ""
}

// whyStillNotReady checks a recorded replacement guest once, and returns why it is not ready. It returns "" if the
// replacement guest is ready, or is gone and no other guest has replaced it. For a deposed guest, a replacement guest
// that is gone is always accepted, because the CLI itself orders the destroy after the next replacement.
func (o *oldGuest) whyStillNotReady(ctx context.Context, guest Guest) string {
	if guest.VMID == 0 {
		reason, isAbsent := o.whyNamesakesAreNotReady(ctx, guest)
		if isAbsent {
			return reasonNotCreated
		}
		return reason
	}
	found, err := o.client.Inspect(ctx, proxmox.Guest{Kind: o.kind.Kind, VMID: guest.VMID, UID: guest.UID})
	switch {
	case err != nil:
		return reasonUnreadable + err.Error()
	case found.Ownership.Lost() && (o.isDeposed || guest.Name == ""):
		return ""
	case found.Ownership.Lost():
		if reason, _ := o.whyNamesakesAreNotReady(ctx, guest); reason != "" {
			return "Another guest has taken its name. " + reason
		}
		return ""
	case found.Config == nil:
		return reasonUnreadable + found.Detail
	}
	return o.whyNotServing(ctx, found.Config, guest)
}

// whyNamesakesAreNotReady checks a replacement guest whose current VMID is neither recorded nor known from the plan.
// Any managed guest with its name may be that guest, so all of them have to be ready. isAbsent reports that no managed
// guest has the name.
func (o *oldGuest) whyNamesakesAreNotReady(ctx context.Context, guest Guest) (reason string, isAbsent bool) {
	if guest.Name == "" {
		return "Its name was not known in the plan, so check it yourself", false
	}
	namesakes, err := o.managedGuestsNamed(ctx, guest.Name)
	if err != nil {
		return reasonUnreadable + err.Error(), false
	}
	guest.WaitFor, guest.IsUnchecked = cmp.Or(guest.WaitFor, o.state.WaitFor()), true
	for _, config := range namesakes {
		if reason := o.whyNotServing(ctx, config, guest); reason != "" {
			return reason, false
		}
	}
	return "", len(namesakes) == 0
}

// managedGuestsNamed returns the guests in the provider's VMID range that have an ownership marker and the given name,
// except the old guest.
func (o *oldGuest) managedGuestsNamed(ctx context.Context, name string) (found []*guestconfig.Config, _ error) {
	all, err := o.client.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	for _, listed := range all {
		if listed.Type != string(o.kind.Kind) || listed.VMID == o.state.VMID() || !o.client.VMIDRange().Contains(listed.VMID) {
			continue
		}
		if may, err := lifecycle.MayBeNamed(ctx, o.client, listed, name); err == nil && !may {
			continue
		}
		config, err := o.client.View.GuestConfig(ctx, o.kind.Kind, listed.Node, listed.VMID)
		if o.client.HasLeft(ctx, listed.VMID, err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if _, isMarked := config.Marker(); isMarked && config.Name() == name {
			found = append(found, config)
		}
	}
	return found, nil
}

// whyNotServing returns why a replacement guest is not ready for use. It returns "" if the guest runs, and passes
// wait_for and the readiness checks of its rolling update group.
func (o *oldGuest) whyNotServing(ctx context.Context, config *guestconfig.Config, guest Guest) string {
	status, err := o.client.Status(ctx, o.kind.Kind, config.Node, config.VMID)
	if err != nil {
		return reasonUnreadable + err.Error()
	}
	if !status.Running() {
		return reasonStopped
	}
	if !status.HasStarted() {
		return "It has not finished starting. Check its start task"
	}
	_, tags := records.SplitTags(config.Wanted(guests.TagsName))
	wasCheckedAtCreation := guest.Name == o.policy.Name && tags.Group == o.policy.Group
	if isDue := guest.IsUnchecked && !wasCheckedAtCreation && tags.Checks != ""; isDue || tags.NotReady {
		member := proxmox.Guest{Kind: o.kind.Kind, VMID: config.VMID, Node: config.Node}
		if err := o.groups.CheckSuccessor(ctx, o.client, o.policy.Checks, member, tags); err != nil {
			return "It has not passed the checks of rolling_update: " + err.Error()
		}
	}
	if guest.WaitFor == "" || guest.WaitFor == guestschema.WaitNone {
		return ""
	}
	if unmet, err := o.kind.Awaited(ctx, o.client, config, settings.Document{}, guest.WaitFor); err != nil || unmet != "" {
		return fmt.Sprintf("It does not pass wait_for = %q", guest.WaitFor)
	}
	return ""
}
