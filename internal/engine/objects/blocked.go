package objects

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

// Suppose that one edit of the Terraform configuration removes an object, and changes the resources that used it so
// that they no longer do. The CLI plans both at the same time, and deletes the object before it updates those
// resources. So that edit cannot work if PVE rejects the deletion, or if a guest needs the object to leave it. The plan
// does not know the order and shows no warning, and the deletion fails before it changes anything. guest_users.go has the
// rules for guests.

// Blocked describes an object or an image that cannot be deleted, because guests or other objects still use it.
type Blocked struct {
	// Object names the object in messages, such as "pool web".
	Object string
	Users  []User
	// Advice optionally explains, in whole sentences, how to make the dependent guests and objects stop using the
	// object.
	Advice string
	// HowToReplace explains how to rename or replace the object although it is in use.
	HowToReplace string
}

func (d deletionCheck) blocked() Blocked {
	remedy := createFirst
	if d.kind.id(d.Plan) == d.kind.id(d.State) {
		remedy = "The replacement has the same name, so create_before_destroy cannot help. Either give the replacement another name and " +
			"set create_before_destroy, or replace the dependent resources in the same run (add replace_triggered_by to them)."
	}
	return Blocked{Object: d.kind.describe(d.State), HowToReplace: cmp.Or(d.kind.Deletion.Remedy, remedy)}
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

// Refuse adds the error that the object cannot be deleted because it is in use. cause is PVE's error, or nil.
func (b *Blocked) Refuse(diags *diag.Diagnostics, cause error) {
	twoApplies := strings.TrimSpace("To remove it, use two applies: keep it in the configuration for the one in which its users leave it, and remove it in the next. " + b.Advice)
	detail := fmt.Sprintf("It is used by %s. %s If this apply has destroyed them meanwhile, apply again.\n\nTo rename or replace it: %s",
		JoinNames(namesOf(b.Users)), twoApplies, b.HowToReplace)
	if cause != nil {
		detail += "\n\n" + cause.Error()
	}
	diags.AddError(b.summary(), detail)
}

func (b *Blocked) summary() string { return "Cannot delete " + b.Object + ": it is in use" }
