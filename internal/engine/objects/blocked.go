package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// The CLI deletes a removed object before it updates the object's former users, and plans both at the same time. So no
// provider can make that edit work, or know in the plan that it fails. The plan warns, and the deletion fails.

// Blocked is an object or an image with the users that keep it from being deleted.
type Blocked struct {
	// Kind is "a pool", and Object "pool web".
	Kind, Object string
	Users        []User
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
	return Blocked{Kind: d.kind.withArticle(), Object: d.kind.describe(d.State), HowToReplace: cmp.Or(d.kind.Deletion.Remedy, remedy)}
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

// take adds the users that block the deletion, and returns the others.
func (b *Blocked) take(use Use, users []User, effect Effect) (others []User) {
	for _, user := range users {
		if use.IsGuardedByPVE || user.IsStranded {
			b.Users, b.Advice = append(b.Users, user), cmp.Or(b.Advice, effect.IfStranded)
		} else {
			others = append(others, user)
		}
	}
	return others
}

// staying names the users that the plans so far do not destroy, or returns "".
func (b *Blocked) staying(data *tfbase.ProviderData) string {
	return JoinNames(namesOf(slices.DeleteFunc(slices.Clone(b.Users), func(user User) bool { return user.isDestroyed(data) })))
}

func (b *Blocked) twoApplies() string {
	return strings.TrimSpace("To remove it, use two applies: keep it in the configuration for the one in which its users leave it, and remove it in the next. " + b.Advice)
}

// WarnOfRemoval warns in the plan of a destroy, unless that destroys the users too.
func (b *Blocked) WarnOfRemoval(ctx context.Context, data *tfbase.ProviderData, diags *diag.Diagnostics) {
	order := unordered
	warning := func(users string) diag.Diagnostic {
		return diag.NewWarningDiagnostic("The apply may fail to delete "+b.Kind+" that is in use", fmt.Sprintf("The %s is used by %s. %s\n\n%s", b.Object, users, b.twoApplies(), order))
	}
	if handover.PlanOf(ctx).Refreshed { // Otherwise it may be `terraform destroy`, which has planned the users already.
		order = "Terraform deletes it before it updates its users, unless it was applied with create_before_destroy. " + unordered
		b.Users = slices.DeleteFunc(b.Users, func(user User) bool {
			return user.isGuestIn(data) && data.Run().LeaveToUser(warning(user.Name), user.Resource, user.Part)
		})
	}
	if users := b.staying(data); users != "" {
		diags.Append(warning(users))
	}
}

// isGuestIn reports whether the user is a guest in the provider's vmid_range, whose own plan is to be expected.
func (u User) isGuestIn(data *tfbase.ProviderData) bool {
	vmid, err := strconv.Atoi(u.Resource.ID)
	return err == nil && u.Resource == run.GuestID(vmid) && data.Client.VMIDRange().Contains(vmid)
}

// WarnOfReplacement is like [Blocked.WarnOfRemoval] for a replacement.
func (b *Blocked) WarnOfReplacement(data *tfbase.ProviderData, diags *diag.Diagnostics) {
	if users := b.staying(data); users != "" {
		diags.AddWarning("The apply may fail to replace "+b.Kind+" that is in use",
			fmt.Sprintf("%s\n\nThe %s is used by %s, and cannot be deleted while that is so. Without create_before_destroy, Terraform would delete it "+
				"before updating the resources that depend on it.", b.HowToReplace, b.Object, users))
	}
}

// Refuse adds the error of the deletion. cause is PVE's refusal, or nil.
func (b *Blocked) Refuse(diags *diag.Diagnostics, cause error) {
	detail := fmt.Sprintf("It is used by %s. %s If this apply has destroyed them meanwhile, apply again.\n\nTo rename or replace it: %s",
		JoinNames(namesOf(b.Users)), b.twoApplies(), b.HowToReplace)
	if cause != nil {
		detail += "\n\n" + cause.Error()
	}
	diags.AddError("Cannot delete "+b.Object+": it is in use", detail)
}
