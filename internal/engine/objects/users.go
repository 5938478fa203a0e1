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

// Staying returns the labels of the users that the plans so far do not destroy.
func (c *Change) Staying(users []User) []string {
	var labels []string
	for _, user := range users {
		if !c.isDestroyed(user) {
			labels = append(labels, user.Label)
		}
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
		return "\n\nThe list also has those that this plan changes, or drops from a count or for_each, because Terraform may plan them later. " + unordered
	}
	return "\n\n" + unordered
}

const unordered = "Those that this plan destroys go first only if they refer to this resource, or name it in depends_on."
