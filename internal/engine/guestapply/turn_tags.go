package guestapply

import (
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

// tagTurn tags a guest that is about to go down for its turn in the rolling update, and returns the tags that it had.
func (t *Turn) tagTurn(ctx context.Context) (before records.GroupTags, _ error) {
	t.notReady, t.tagsTurn = true, true
	isRead := false
	tag := func(tags *records.GroupTags) {
		if !isRead { // A retry may read the tags that the first attempt has written.
			before, isRead = *tags, true
		}
		tags.NotReady, tags.InTurn = true, tags.InTurn || t.tagsTurn
	}
	err := t.retag(ctx, tag)
	if !apierrors.IsPermission(err) {
		return before, err
	}
	// The token may be denied only the tag tf-rolling-in-turn, if the cluster's user-tag-access list is older than the
	// provider's use of that tag. So try again without it.
	t.tagsTurn = false
	if err = t.retag(ctx, tag); err == nil {
		t.Diags.AddWarning("A second apply may not notice a member's turn",
			"The API token may not set the tag tf-rolling-in-turn. Add it to user-tag-access, in Proxmox VE under Datacenter, Options.")
	}
	return before, err
}

// TagReady removes the not-ready tag from a member of a rolling update group once it is ready. The argument rolledBack
// identifies the template or image of a reinstall that was rolled back, or is "".
func (t *Turn) TagReady(ctx context.Context, rolledBack string) error {
	if t.member == nil {
		return nil
	}
	err := t.retag(ctx, func(tags *records.GroupTags) {
		isHookDue := !t.isSeenReady && t.member.Hooks.Exist()
		tags.NotReady, tags.InTurn, tags.RolledBack = tags.NotReady && !t.isSeenReady, tags.InTurn && isHookDue, rolledBack
	})
	if err != nil {
		return fmt.Errorf("remove its tag for not being ready: %w", err)
	}
	t.notReady = !t.isSeenReady
	return nil
}

// retag writes the tags for the guest's planned rolling update and anti-affinity groups, after the function change has
// edited them.
func (t *Turn) retag(ctx context.Context, change func(*records.GroupTags)) error {
	return t.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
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

// TagHolderOrNewContainer writes the tags of a container's rolling update group during its reinstall, either to the
// temporary holder container that keeps its volumes, or to the new container. The group then knows of this member even
// while the container itself does not exist.
func (t *Turn) TagHolderOrNewContainer(ctx context.Context, guest proxmox.Guest) error {
	if t.member == nil {
		return nil
	}
	_, err := lifecycle.Configure(ctx, t.Client, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if isHolder := guest.VMID != t.Guest.VMID; isHolder {
			return t.retagging(config, t.standInForMember), nil
		}
		return t.retagging(config, t.showTurn), nil
	})
	return err
}

// showTurn gives the tags of a guest that a reinstall has created the readiness and the turn of the member. A tag for a
// turn that the guest already has stays, because an earlier apply may have written it.
func (t *Turn) showTurn(tags *records.GroupTags) {
	tags.NotReady, tags.InTurn = t.notReady, tags.InTurn || t.tagsTurn
}

// standInForMember edits the tags of a holder container, so that the group counts it as the member. It gets no
// anti-affinity group, because it never runs.
func (t *Turn) standInForMember(tags *records.GroupTags) {
	t.showTurn(tags)
	tags.StandsFor, tags.AntiAffinity = t.Guest.VMID, ""
}

// groupTags returns the tags for the guest's planned rolling update and anti-affinity groups. The argument current has
// the group tags that the guest has now.
func (t *Turn) groupTags(current records.GroupTags) records.GroupTags {
	policy := guests.PolicyOf(t.Plan)
	tags := records.GroupTags{AntiAffinity: t.Plan.Text(guestschema.AntiAffinityName)}
	if policy.Group == "" {
		return tags
	}
	tags.Group, tags.Checks = policy.Group, policy.Checks.Digest(t.Kind.Kind)
	if t.State.Exists() || t.notReady { // The current tags of a new guest were copied with it, and are not kept.
		tags.NotReady, tags.InTurn, tags.RolledBack = current.NotReady, current.InTurn, current.RolledBack
	}
	return tags
}

// writeGroupTags adds the tags of the guest's rolling update and anti-affinity groups to the tags that the writer w
// compares, on both its desired and its actual side.
func (t *Turn) writeGroupTags(w *settings.Writer, config *guestconfig.Config) {
	_, current := records.SplitTags(config.Wanted(guests.TagsName))
	tags := t.groupTags(current)
	wouldKeepThem := current == records.GroupTags{} || w.Desired[guests.TagsName] == w.Actual[guests.TagsName]
	if tags == current && wouldKeepThem {
		return
	}
	w.Desired[guests.TagsName], w.Actual[guests.TagsName] = tags.Join(w.Desired[guests.TagsName]), config.Wanted(guests.TagsName)
}

// tagNotReady tags a running member of a rolling update group as not ready, because it has to pass its readiness checks
// although it has not had a turn to go down.
func (t *Turn) tagNotReady(ctx context.Context) error {
	if t.member != nil && !t.notReady && t.Power.Status() == guests.PowerRunning {
		t.notReady = true
		if err := t.retag(ctx, func(tags *records.GroupTags) { tags.NotReady = true }); err != nil {
			return fmt.Errorf("tag it as not ready: %w", err)
		}
	}
	return nil
}
