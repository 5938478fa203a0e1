package guestapply

import (
	"cmp"
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// The CLI does not order the destroy of a kept guest after the update of its successor, so the destroy tests that itself.

const (
	reasonNotCreated = "It has not been created yet"
	reasonUnreadable = "It cannot be read: "
)

// whyStillNotReady tests the successor of an earlier run once, and returns "" if it is ready, or gone without a replacement.
// The CLI itself orders a deposed guest after that replacement.
func (s *succession) whyStillNotReady(ctx context.Context, guest guests.Successor, isDeposed bool) string {
	if guest.VMID == 0 {
		reason, isAbsent := s.whyNamesakesAreNotReady(ctx, guest)
		if isAbsent {
			return reasonNotCreated
		}
		return reason
	}
	found, err := s.Client.Inspect(ctx, proxmox.Guest{Kind: s.kind.Kind, VMID: guest.VMID, UID: guest.UID})
	switch {
	case err != nil:
		return reasonUnreadable + err.Error()
	case found.Ownership.Lost() && (isDeposed || guest.Name == ""):
		return ""
	case found.Ownership.Lost():
		if reason, _ := s.whyNamesakesAreNotReady(ctx, guest); reason != "" {
			return "Another guest has taken its name. " + reason
		}
		return ""
	case found.Config == nil:
		return reasonUnreadable + found.Detail
	}
	return s.whyNotServing(ctx, found.Config, guest)
}

// whyNamesakesAreNotReady tests a successor whose present VMID is neither recorded nor known from the plan.
// Any managed guest with its name may be the one, so all have to be ready. isAbsent reports that there is none.
func (s *succession) whyNamesakesAreNotReady(ctx context.Context, guest guests.Successor) (reason string, isAbsent bool) {
	if guest.Name == "" {
		return "Its name was not known in the plan, so check it yourself", false
	}
	namesakes, err := s.managedGuestsNamed(ctx, guest.Name)
	if err != nil {
		return reasonUnreadable + err.Error(), false
	}
	guest.WaitFor, guest.IsUnchecked = cmp.Or(guest.WaitFor, s.State.WaitFor()), true
	for _, config := range namesakes {
		if reason := s.whyNotServing(ctx, config, guest); reason != "" {
			return reason, false
		}
	}
	return "", len(namesakes) == 0
}

// managedGuestsNamed returns the other guests of the VMID range that have a marker and the name.
func (s *succession) managedGuestsNamed(ctx context.Context, name string) (found []*guestconfig.Config, _ error) {
	all, err := s.Client.View.Guests(ctx)
	if err != nil {
		return nil, err
	}
	for _, listed := range all {
		if listed.Type != string(s.kind.Kind) || listed.VMID == s.State.VMID() || !s.Client.VMIDRange().Contains(listed.VMID) {
			continue
		}
		if may, err := lifecycle.MayBeNamed(ctx, s.Client, listed, name); err == nil && !may {
			continue
		}
		config, err := s.Client.View.GuestConfig(ctx, s.kind.Kind, listed.Node, listed.VMID)
		if apierrors.IsNotFound(err) {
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

// whyNotServing returns "" if a successor runs, and passes wait_for and the checks of its rolling update group.
func (s *succession) whyNotServing(ctx context.Context, config *guestconfig.Config, guest guests.Successor) string {
	status, err := s.Client.Status(ctx, s.kind.Kind, config.Node, config.VMID)
	if err != nil {
		return reasonUnreadable + err.Error()
	}
	if !status.Running() {
		return reasonStopped
	}
	_, tags := records.SplitTags(config.Wanted(guests.TagsName))
	wasCheckedAtCreation := guest.Name == s.name && tags.Group == guests.PolicyOf(s.State).Group
	if isDue := guest.IsUnchecked && !wasCheckedAtCreation && tags.Checks != ""; isDue || tags.NotReady {
		member := proxmox.Guest{Kind: s.kind.Kind, VMID: config.VMID, Node: config.Node}
		if err := s.groups.CheckSuccessor(ctx, s.Client, s.policy().Checks, member, tags); err != nil {
			return "It has not passed the checks of rolling_update: " + err.Error()
		}
	}
	if guest.WaitFor == "" || guest.WaitFor == guestschema.WaitNone {
		return ""
	}
	if holds, err := s.kind.Awaited(ctx, s.Client, config, settings.Document{}, guest.WaitFor); err != nil || !holds {
		return fmt.Sprintf("It does not pass wait_for = %q", guest.WaitFor)
	}
	return ""
}
