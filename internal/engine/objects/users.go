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
	// Afterwards is optional, for users that are usually removed together with the object, and that their labels are enough to
	// restore. The plan of a removal is then silent, and the apply lists those that were left, after this sentence.
	Afterwards string
	// IsReplacedAlong extends Afterwards to a replacement under the same name, such as a token's rotation, which usually
	// replaces the users too.
	IsReplacedAlong bool
}

// Use is one way in which an object is used.
type Use struct {
	// Find returns the users, and what the deletion does to them. It warns of what it cannot read.
	Find func(context.Context, *Change) ([]User, Effect)
	// IsGuardedByPVE is set if PVE rejects the deletion while there are such users. They are read only after that.
	IsGuardedByPVE bool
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

// checkUsers warns from [Deletion.Users]. It records even those that the plan destroys, because the apply may get to them only later.
func (d deletionCheck) checkUsers(ctx context.Context) {
	// The plan of `terraform destroy` comes after those of the dependents.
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
		// The second plan of a replacement is forced too, and the CLI drops its warnings.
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

// WarnOfUsers warns of the users that the plans so far do not destroy. The CLI may plan the users of a deleted object only later.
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
