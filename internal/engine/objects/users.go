package objects

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// User is a guest or an object that is affected by a change of another object.
type User struct {
	// Resource is the resource that would manage it.
	Resource tfbase.ResourceID
	// Part is optional: the resource that would manage the only part of it that is affected.
	Part tfbase.ResourceID
	// Name identifies it in the apply, and in its error: "guest 110".
	Name string
	// Label stands for it in a warning's list: "110 (web)".
	Label string
	// Follows is set if its resource moves on to the object's replacement in the same apply.
	Follows bool
}

func (u User) resources() []tfbase.ResourceID { return []tfbase.ResourceID{u.Resource, u.Part} }

// Users returns the objects of a resource type with the given import IDs.
func Users(resourceType, noun string, ids []string) []User {
	users := make([]User, len(ids))
	for i, id := range ids {
		users[i] = User{Resource: tfbase.ResourceID{Type: resourceType, ID: id}, Name: noun + " " + id, Label: id}
	}
	return users
}

// Guest returns a guest as a user. Its name may be "".
func Guest(vmid int, name string) User {
	id := strconv.Itoa(vmid)
	return User{Resource: tfbase.GuestID(vmid), Name: "guest " + id, Label: strings.TrimSuffix(id+" ("+name+")", " ()")}
}

// Staying returns the labels of the users that the plan does not destroy.
func (c *Change) Staying(ctx context.Context, users []User) []string {
	var labels []string
	for _, user := range tfbase.Staying(ctx, c.data, users, User.resources) {
		labels = append(labels, user.Label)
	}
	return slices.Compact(labels)
}

func (c *Change) isDestroyed(user User) bool {
	return slices.ContainsFunc(user.resources(), func(id tfbase.ResourceID) bool { return c.data.IsDestroyed(id.Type, id.ID) })
}

// Effect is the text of a warning about users.
type Effect struct {
	// Summary is the consequence.
	Summary string
	// Consequence is a sentence without its period, which the list of users completes.
	Consequence string
	// Remedy follows the list.
	Remedy string
	// IfUnordered is optional: the summary for users that have to be destroyed first, but do not depend on the object.
	IfUnordered string
}

// WarnOfUsers warns of the users that the plan does not destroy. The apply of a deletion accepts all of them,
// because it may get to those that are destroyed only later.
func (c *Change) WarnOfUsers(ctx context.Context, users []User, effect Effect) {
	if c.users != nil {
		for _, user := range users {
			c.users.Names = append(c.users.Names, user.Name)
		}
		c.users.Names = slices.Compact(c.users.Names)
	}
	if c.Rechecks {
		return
	}
	// The CLI has already planned the destroys that it will apply before this one.
	users = slices.DeleteFunc(slices.Clone(users), func(user User) bool { return user.Follows || c.isDestroyed(user) })
	staying := c.Staying(ctx, users)
	if effect.IfUnordered != "" && slices.ContainsFunc(users, c.isDestroyed) {
		c.Diags.AddWarning(effect.IfUnordered, "Let the resources that use "+c.kind.describe(c.State)+" refer to this resource, or name it in their depends_on, "+
			"and apply that first. Or destroy them first, with -target.")
	}
	if len(staying) == 0 {
		return
	}
	detail := effect.Consequence + ": " + JoinNames(staying) + ". " + effect.Remedy
	if !c.Plan.Exists() && handover.PlanOf(ctx).Refreshed { // The plan of `terraform destroy` has no refresh.
		detail += plannedLater
	}
	c.Diags.AddWarning(effect.Summary, detail)
}

// plannedLater names the users whose fate [tfbase.Staying] cannot know.
const plannedLater = "\n\nThe list also has those that this plan changes, or drops from a count or for_each, because Terraform may plan them later."
