package objects

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// User is a guest or an object that depends on another object, and is affected when that object changes.
type User struct {
	// Resource identifies the Terraform resource that would manage the user.
	Resource run.ResourceID
	// Part optionally identifies a resource that would manage only the affected part of the user.
	Part run.ResourceID
	// Name identifies the user during the apply and in its error messages: "guest 110".
	Name string
	// Label is how a warning lists the user: "110 (web)".
	Label string
	// IsStranded is set for a managed guest that the deletion would leave unable to start or move. The provider then
	// rejects the deletion.
	IsStranded bool
}

func (u User) isDestroyed(data *tfbase.ProviderData) bool {
	return data.Run().IsDestroyed(u.Resource) || data.Run().IsDestroyed(u.Part)
}

// Users returns a [User] for each object of a resource type with the given import IDs.
func Users(resourceType, noun string, ids []string) []User {
	users := make([]User, len(ids))
	for i, id := range ids {
		users[i] = User{Resource: run.ResourceID{Type: resourceType, ID: id}, Name: noun + " " + id, Label: id}
	}
	return users
}

// Guest returns the [User] for a guest. name may be "".
func Guest(vmid int, name string) User {
	id := strconv.Itoa(vmid)
	return User{Resource: run.GuestID(vmid), Name: "guest " + id, Label: strings.TrimSuffix(id+" ("+name+")", " ()")}
}

// Staying returns the labels of the users that no plan of this run has destroyed so far.
func (c *Change) Staying(users []User) []string {
	var labels []string
	for _, user := range users {
		if !user.isDestroyed(c.data) {
			labels = append(labels, user.Label)
		}
	}
	return slices.Compact(labels)
}

// Effect holds the texts of a warning about what a change does to the users of an object.
type Effect struct {
	// Summary is the title of the warning, and states the consequence.
	Summary string
	// Consequence starts the warning's detail. It is a sentence without a period, and is followed by the list of
	// users.
	Consequence string
	// Remedy is the advice that follows the list of users.
	Remedy string
	// IfStranded is the advice to show, as [Blocked.Advice], if some of the users block the deletion.
	IfStranded string
	// Afterwards is an optional sentence for users that are usually removed together with the object, and whose
	// labels are enough to restore them. If it is set, the plan of a removal does not warn. Instead, the apply shows
	// this sentence, followed by the users that were left.
	Afterwards string
	// IsReplacedAlong also applies Afterwards to a replacement under the same name. Set it if such a replacement
	// usually replaces the users too, as a token's rotation does.
	IsReplacedAlong bool
}

// Use is one way in which guests or other objects can depend on an object.
type Use struct {
	// Find returns the users, and what the deletion does to them. It adds a warning if it cannot read some of them.
	Find func(context.Context, *Change) ([]User, Effect)
	// IsGuardedByPVE is set if PVE rejects the deletion while such users exist. The provider then looks for them only
	// after PVE has rejected the deletion.
	IsGuardedByPVE bool
}

// GuardedByPVE returns a [Use] for users whose existence makes PVE reject the deletion of an object.
func GuardedByPVE(find func(context.Context, *Change) ([]User, error)) Use {
	return Use{IsGuardedByPVE: true, Find: func(ctx context.Context, c *Change) ([]User, Effect) {
		users, err := find(ctx, c)
		explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check what uses "+c.kind.describe(c.State), err)
		return users, Effect{}
	}}
}

// WithAdvice returns a copy of the use whose error explains, with advice, how to make the users stop using the
// object.
func (u Use) WithAdvice(advice string) Use {
	find := u.Find
	u.Find = func(ctx context.Context, c *Change) ([]User, Effect) {
		users, effect := find(ctx, c)
		effect.IfStranded = advice
		return users, effect
	}
	return u
}

// checkUsers warns about the users that [Deletion.Users] finds, and records their names for the apply. It also
// records the users that the plan destroys, because the apply may destroy them only after this object.
func (d deletionCheck) checkUsers(ctx context.Context) {
	// `terraform destroy` is excluded, because it plans the dependent resources before this object.
	isRemoval := !d.Plan.Exists() && !d.data.PlansDestroy(ctx)
	for _, use := range d.kind.Deletion.Users {
		if use.IsGuardedByPVE {
			continue
		}
		users, effect := use.Find(ctx, d.Change)
		d.users.Names = append(d.users.Names, namesOf(users)...)
		isReportable := effect.Afterwards != ""
		isRotation := effect.IsReplacedAlong && d.users.Recreated && !d.isForced
		precedesUsers := isRemoval || isRotation
		// The second plan of a replacement also counts as forced, and the CLI drops its warnings.
		isForcedRotation := effect.IsReplacedAlong && d.isForced
		if isReportable && (precedesUsers || isForcedRotation) {
			d.users.IsReportDue = true
		}
		if isReportable && precedesUsers {
			continue
		}
		d.WarnOfUsers(slices.DeleteFunc(users, func(user User) bool { return user.IsStranded }), effect)
	}
}

// namesOf returns the names of the users, without duplicates.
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

// WarnOfUsers warns about the users that no plan of this run has destroyed so far. The CLI may plan the users of a
// deleted object only later, so the list can include users that the run also changes or destroys.
func (c *Change) WarnOfUsers(users []User, effect Effect) {
	staying := c.Staying(users)
	if len(staying) == 0 {
		return
	}
	detail := strings.TrimSpace(effect.Consequence + ": " + JoinNames(staying) + ". " + effect.Remedy)
	if c.Deletes {
		detail += "\n\nIgnore those that this plan also changes or destroys."
	}
	c.Diags.AddWarning(effect.Summary, detail)
}
