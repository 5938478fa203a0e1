package objects

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// User is a guest or an object that is affected by a change of another object.
type User struct {
	// Resource is the resource that would manage it.
	Resource run.ResourceID
	// Part is optional: the resource that would manage the only part of it that is affected.
	Part run.ResourceID
	// Name identifies it in the apply, and in its error: "guest 110".
	Name string
	// Label stands for it in a warning's list: "110 (web)".
	Label string
	// IsStranded is set for a managed guest that the deletion would leave unable to start or move. The provider then refuses it.
	IsStranded bool
}

func (u User) isDestroyed(data *tfbase.ProviderData) bool {
	return data.Run().IsDestroyed(u.Resource) || data.Run().IsDestroyed(u.Part)
}

// Users returns the objects of a resource type with the given import IDs.
func Users(resourceType, noun string, ids []string) []User {
	users := make([]User, len(ids))
	for i, id := range ids {
		users[i] = User{Resource: run.ResourceID{Type: resourceType, ID: id}, Name: noun + " " + id, Label: id}
	}
	return users
}

// Guest returns a guest as a user. Its name may be "".
func Guest(vmid int, name string) User {
	id := strconv.Itoa(vmid)
	return User{Resource: run.GuestID(vmid), Name: "guest " + id, Label: strings.TrimSuffix(id+" ("+name+")", " ()")}
}

// Staying returns the labels of the users that the plans so far do not destroy.
func (c *Change) Staying(users []User) []string {
	var labels []string
	for _, user := range users {
		if !user.isDestroyed(c.data) {
			labels = append(labels, user.Label)
		}
	}
	return slices.Compact(labels)
}

// Effect is the text of a warning about users.
type Effect struct {
	// Summary is the consequence.
	Summary string
	// Consequence is a sentence without its period, which the list of users completes.
	Consequence string
	// Remedy follows the list.
	Remedy string
	// IfStranded is [Blocked.Advice] for the users that block the deletion.
	IfStranded string
}

// Use is one way in which an object is used.
type Use struct {
	// Find returns the users, and what the deletion does to them. It warns of what it cannot read.
	Find func(context.Context, *Change) ([]User, Effect)
	// IsGuardedByPVE is set if PVE rejects the deletion while there are such users. The deletion then reads them only after that.
	IsGuardedByPVE bool
	// areParts is set by [Parts].
	areParts bool
}

// GuardedByPVE returns the use by those who keep PVE from deleting an object.
func GuardedByPVE(find func(context.Context, *Change) ([]User, error)) Use {
	return Use{IsGuardedByPVE: true, Find: func(ctx context.Context, c *Change) ([]User, Effect) {
		users, err := find(ctx, c)
		explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check what uses "+c.kind.describe(c.State), err)
		return users, Effect{}
	}}
}

// WithAdvice returns the use with sentences on how its users leave the object.
func (u Use) WithAdvice(advice string) Use {
	find := u.Find
	u.Find = func(ctx context.Context, c *Change) ([]User, Effect) {
		users, effect := find(ctx, c)
		effect.IfStranded = advice
		return users, effect
	}
	return u
}

// Parts is [GuardedByPVE] for users that cannot leave the object, and so are removed with it. The plan of a removal does
// not name them, because for a count or for_each it comes before theirs.
func Parts(find func(context.Context, *Change) ([]User, error)) Use {
	use := GuardedByPVE(find)
	use.areParts = true
	return use
}

// checkUsers warns from [Deletion.Users]. It records even those that the plan destroys, because the apply may get to them only later.
func (d deletionCheck) checkUsers(ctx context.Context) {
	blocked := d.blocked()
	for _, use := range d.kind.Deletion.Users {
		if use.areParts && !d.Plan.Exists() {
			continue
		}
		users, effect := use.Find(ctx, d.Change)
		if !use.IsGuardedByPVE {
			d.users.Names = append(d.users.Names, namesOf(users)...)
		}
		d.WarnOfUsers(ctx, blocked.take(use, users, effect), effect)
	}
	if !d.Plan.Exists() {
		blocked.WarnOfRemoval(ctx, d.data, d.Diags)
		return
	}
	blocked.WarnOfReplacement(d.data, d.Diags)
}

// namesOf returns the names of users, each once.
func namesOf(users []User) []string {
	var names []string
	seen := map[string]bool{}
	for _, user := range users {
		if !seen[user.Name] {
			names, seen[user.Name] = append(names, user.Name), true
		}
	}
	return names
}

// WarnOfUsers warns of the users that the plan does not destroy.
func (c *Change) WarnOfUsers(ctx context.Context, users []User, effect Effect) {
	// The CLI has already planned the destroys that it will apply before this one.
	if staying := c.Staying(users); len(staying) > 0 {
		c.Diags.AddWarning(effect.Summary, effect.Consequence+": "+JoinNames(staying)+". "+effect.Remedy+c.plannedLater(ctx))
	}
}

// plannedLater returns a sentence on the users that the CLI may plan after the object.
func (c *Change) plannedLater(ctx context.Context) string {
	switch {
	case c.Plan.Exists() && c.users == nil:
		return ""
	case c.Plan.Exists():
		return "\n\nThe list also has those that this plan updates or replaces because they refer to this resource, since Terraform plans them later."
	case handover.PlanOf(ctx).Refreshed: // The plan of `terraform destroy` has no refresh.
		return "\n\nThe list may have those that this plan changes or removes, because Terraform may plan them later. " + unordered
	}
	return "\n\n" + unordered
}

const unordered = "Those that this plan destroys go first only if they refer to this resource, or name it in depends_on."
