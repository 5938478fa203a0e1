package objects

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

// The CLI deletes a removed object before it updates the object's former users, and plans both at the same time. So no
// provider can make that edit work, or know in the plan that it fails. The plan is silent, and the deletion fails before it changes anything.

// Blocked is an object or an image with the users that keep it from being deleted.
type Blocked struct {
	// Object names it: "pool web".
	Object string
	Users  []User
	// Advice is optional, and has sentences on how the users leave.
	Advice string
	// HowToReplace is the remedy for a replacement.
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

// blockedByPVE returns the object with the users for which PVE rejects its deletion.
func (d deletionCheck) blockedByPVE(ctx context.Context) Blocked {
	blocked := d.blocked()
	for _, use := range d.kind.Deletion.Users {
		if use.IsGuardedByPVE {
			users, effect := use.Find(ctx, d.Change)
			blocked.take(use, users, effect)
		}
	}
	return blocked
}

// take adds the users that block the deletion.
func (b *Blocked) take(use Use, users []User, effect Effect) {
	for _, user := range users {
		if use.IsGuardedByPVE || user.IsStranded {
			b.Users, b.Advice = append(b.Users, user), cmp.Or(b.Advice, effect.IfStranded)
		}
	}
}

// updateRemedy returns the entry of [Kind.UpdateRemedies] for an error, if there is one.
func (k *Kind) updateRemedy(err error) []string {
	for text, remedy := range k.UpdateRemedies {
		if strings.Contains(err.Error(), text) {
			return []string{remedy}
		}
	}
	return nil
}

// Refuse adds the error of the deletion. cause is PVE's refusal, or nil.
func (b *Blocked) Refuse(diags *diag.Diagnostics, cause error) {
	twoApplies := strings.TrimSpace("To remove it, use two applies: keep it in the configuration for the one in which its users leave it, and remove it in the next. " + b.Advice)
	detail := fmt.Sprintf("It is used by %s. %s If this apply has destroyed them meanwhile, apply again.\n\nTo rename or replace it: %s",
		JoinNames(namesOf(b.Users)), twoApplies, b.HowToReplace)
	if cause != nil {
		detail += "\n\n" + cause.Error()
	}
	diags.AddError("Cannot delete "+b.Object+": it is in use", detail)
}
