package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Suppose that one edit of the Terraform configuration removes an object, and changes the resources that used it so
// that they no longer do. The CLI plans both at the same time, and deletes the object before it updates those
// resources. Without a [Deletion.Release], that edit cannot work if PVE rejects the deletion, or if a guest needs the object to leave it. The plan
// does not know the order and shows no warning, and the deletion fails before it changes anything. guest_users.go has the
// rules for guests and backup jobs.

// Blocked describes an object or an image that cannot be deleted or changed, because guests or other objects still use it.
type Blocked struct {
	// Object names the object in messages, such as "pool web".
	Object string
	Users  []User
	// Advice optionally explains, in whole sentences, how to make the dependent guests and objects stop using the
	// object.
	Advice string
	// HowToReplace explains how to rename or replace the object although it is in use.
	HowToReplace string

	way way
	// isRemoved is set if the object's own resource is destroyed without a replacement.
	isRemoved bool
	// loss is empty for a deletion.
	loss Loss
}

func (d deletionCheck) blocked() Blocked {
	remedy := createFirst
	if d.kind.id(d.Plan) == d.kind.id(d.State) || (d.users != nil && d.users.Recreated) {
		remedy = "The replacement has the same name, so create_before_destroy cannot help. Either give the replacement another name and " +
			"set create_before_destroy, or replace the dependent resources in the same run (add replace_triggered_by to them)."
	}
	blocked := Blocked{Object: d.kind.describe(d.State), HowToReplace: cmp.Or(d.kind.Deletion.Remedy, remedy), isRemoved: !d.Plan.Exists()}
	if blocked.way = d.way(); blocked.way != byDeletion {
		blocked.loss = d.Loss()
	}
	return blocked
}

// blockedByPVE returns the details for the error after PVE has rejected a deletion: the object, and the guests and
// objects that still use it.
func (d deletionCheck) blockedByPVE(ctx context.Context) Blocked {
	blocked := d.blocked()
	for _, use := range d.kind.Deletion.Users {
		if use.IsGuardedByPVE {
			users, effect := use.Find(ctx, d.Change)
			blocked.addBlockingUsers(use, users, effect)
		}
	}
	return blocked
}

// addBlockingUsers adds to b.Users those of the given dependent guests and objects that prevent the deletion.
func (b *Blocked) addBlockingUsers(use Use, users []User, effect Effect) {
	for _, user := range users {
		if use.IsGuardedByPVE || user.Blocker != nil {
			user.advice = effect.IfBlocked
			b.Users, b.Advice = append(b.Users, user), cmp.Or(b.Advice, effect.IfBlocked)
			b.HowToReplace = cmp.Or(effect.HowToReplace, b.HowToReplace)
		}
	}
}

// updateRemedy returns the advice from [Kind.UpdateRemedies] that matches an error, or nil.
func (k *Kind) updateRemedy(err error) []string {
	for text, remedy := range k.UpdateRemedies {
		if strings.Contains(err.Error(), text) {
			return []string{remedy}
		}
	}
	return nil
}

// Refuse adds the error that the object cannot be deleted or changed because it is in use. cause is PVE's error, or nil.
func (b *Blocked) Refuse(ctx context.Context, diags *diag.Diagnostics, cause error) {
	var lostPromises string
	if slices.ContainsFunc(b.Users, func(user User) bool { return user.Blocker != nil || user.vmid() != 0 }) {
		lostPromises = handover.WhyNoPromises(ctx)
	}
	if !b.loss.IsEmpty() {
		diags.AddError(b.summary(), fmt.Sprintf("%sIt is used by %s, so it was not changed. Use two applies: leave it as it is for the one in which its users "+
			"leave it, and change it in the next. If this apply has moved them meanwhile, apply again.\n\n%s", b.loss.describe(), JoinNames(namesOf(b.Users)), b.Advice)+lostPromises)
		return
	}
	twoApplies := strings.TrimSpace("To remove it, use two applies: keep it in the configuration for the one in which its users leave it, and remove it in the next. " + b.Advice)
	detail := fmt.Sprintf("It is used by %s. %s If this apply has destroyed them meanwhile, apply again.\n\nTo rename or replace it: %s",
		JoinNames(namesOf(b.Users)), twoApplies, b.HowToReplace)
	if cause != nil {
		detail += "\n\n" + cause.Error()
	}
	diags.AddError(b.summary(), detail+lostPromises)
}

func (b *Blocked) summary() string {
	if !b.loss.IsEmpty() {
		return "Cannot change " + b.Object + ": it is in use"
	}
	return "Cannot delete " + b.Object + ": it is in use"
}

// refuseUnmanaged also names the jobs, which would block the next attempt.
func (b *Blocked) refuseUnmanaged(isUnmanaged func(User) bool, diags *diag.Diagnostics) {
	guests := slices.DeleteFunc(slices.Clone(b.Users), func(user User) bool { return !isUnmanaged(user) })
	detail := b.detail(guests, "These guests use it, and the provider does not manage them: %s. Change or destroy them first, in Proxmox VE or in an earlier apply.")
	if jobs := slices.DeleteFunc(slices.Clone(b.Users), func(user User) bool { return user.Blocker.isGuest() }); len(jobs) > 0 {
		detail += "\n\nIt is also used by " + JoinNames(namesOf(jobs)) + "."
	}
	diags.AddError(b.summary(), detail+b.howToForget())
}

func (b *Blocked) refuseStaying(users []User, diags *diag.Diagnostics) {
	situation := "This plan leaves guests on it: %s. Keep it in the configuration, or change or destroy its guests too."
	if !b.loss.IsEmpty() || slices.ContainsFunc(users, func(user User) bool { return !user.Blocker.isGuest() }) {
		situation = "This plan leaves these users on it: %s. Take the edit back, or change or destroy them too."
	}
	diags.AddError(b.summary(), b.detail(users, situation)+b.howToForget())
}

// HowToForget is the way out for somebody who only wants an object out of the configuration, such as an imported one.
const HowToForget = "To leave it in Proxmox VE and only stop managing it, replace its resource with a removed block that has destroy = false, " +
	"and apply that, also before a destroy."

func (b *Blocked) howToForget() string {
	if !b.isRemoved {
		return ""
	}
	return "\n\n" + HowToForget
}

func (b *Blocked) warnOfUndecided(users []User, diags *diag.Diagnostics) {
	diags.AddWarning("The apply fails unless the users of an object leave it first", b.detail(users,
		"These use "+b.Object+": %s. The plan cannot tell whether they leave it in time, so the apply checks that before it touches the object."))
}

// detail returns the text of a plan's message. The argument situation has a verb for the dependents.
func (b *Blocked) detail(users []User, situation string) string {
	labels := make([]string, len(users))
	for i, user := range users {
		if labels[i] = user.Label; !user.Blocker.isGuest() {
			labels[i] = user.Name
		}
	}
	return b.loss.describe() + fmt.Sprintf(situation, JoinNames(distinct(labels))) + "\n\n" + users[0].advice
}
