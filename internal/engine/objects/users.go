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

// User is a dependent of an object: a guest or another object that uses it, and is affected when it changes. It is not
// a PVE user account.
type User struct {
	// Resource identifies the Terraform resource of this dependent guest or object, in case Terraform manages it.
	Resource run.ResourceID
	// Part optionally identifies a Terraform resource that may manage just the part of the dependent which uses the
	// object, such as a guest's volume on a storage. If this run destroys that resource, warnings omit the dependent.
	Part run.ResourceID
	// Name identifies the dependent between plan and apply, and in error messages: "guest 110".
	Name string
	// Label is the dependent's name in the list of a warning: "110 (web)".
	Label string
	// Blocker is set for a guest or backup job for which the provider keeps the object.
	Blocker *Blocker

	// advice is the [Effect.IfBlocked] of its use.
	advice string
}

func (u User) isDestroyed(data *tfbase.ProviderData) bool {
	return data.Run().IsDestroyed(u.Resource) || data.Run().IsDestroyed(u.Part)
}

// vmid returns 0 unless the dependent is a guest.
func (u User) vmid() int {
	if vmid, _ := strconv.Atoi(u.Resource.ID); u.Resource == run.GuestID(vmid) {
		return vmid
	}
	return 0
}

// Users returns a [User] for each dependent object, given their resource type and their import IDs.
func Users(resourceType, noun string, ids []string) []User {
	users := make([]User, len(ids))
	for i, id := range ids {
		users[i] = User{Resource: run.ResourceID{Type: resourceType, ID: id}, Name: noun + " " + id, Label: id}
	}
	return users
}

// Guest returns the [User] for a dependent guest. The guest's name may be "".
func Guest(vmid int, name string) User {
	id := strconv.Itoa(vmid)
	return User{Resource: run.GuestID(vmid), Name: "guest " + id, Label: strings.TrimSuffix(id+" ("+name+")", " ()")}
}

// Staying returns the labels of the given dependent guests and objects, except those that this run has already planned
// to destroy.
func (c *Change) Staying(users []User) []string {
	var labels []string
	for _, user := range users {
		if !user.isDestroyed(c.data) {
			labels = append(labels, user.Label)
		}
	}
	return slices.Compact(labels)
}

// Effect holds the texts of a warning about what a change of an object does to the guests and objects that use it.
type Effect struct {
	// Summary is the title of the warning, and states the consequence.
	Summary string
	// Consequence starts the warning's detail. It is a sentence without a period, and is followed by the list of the
	// dependent guests and objects.
	Consequence string
	// Remedy is the advice at the end of the warning, after the list of the dependent guests and objects.
	Remedy string
	// IfBlocked is the advice in the error that is shown if a dependent guest or object blocks the deletion. It
	// becomes [Blocked.Advice], and HowToReplace overrides [Blocked.HowToReplace].
	IfBlocked, HowToReplace string
	// Afterwards, if set, moves the warning from the plan to the apply when the object is removed from the Terraform
	// configuration. The apply then shows this sentence, followed by the dependents that Terraform has not destroyed.
	// Set it for dependents that are usually removed together with the object, and that can be recreated from their
	// labels alone, such as ACL entries.
	Afterwards string
	// IsReplacedAlong moves the warning from the plan to the apply (see [Effect.Afterwards]) also when the object is
	// replaced under the same name. Set it if Terraform then usually replaces the dependents too, so that the plan's
	// warning would be needless. An example is the ACL entries of an API token that is rotated.
	IsReplacedAlong bool
}

// Use is one way in which guests or other objects can depend on an object.
type Use struct {
	// Find returns the guests and objects that use the object, and what the deletion does to them. It adds a warning if
	// it cannot read some of them.
	Find func(context.Context, *Change) ([]User, Effect)
	// IsGuardedByPVE is set if PVE itself rejects the deletion while such dependents exist. The provider then looks for
	// them only after PVE has rejected the deletion, to name them in the error.
	IsGuardedByPVE bool
	// FollowsLoss is set if Find returns only the dependents that need the [Change.Loss]. It then also runs for an update.
	FollowsLoss bool
}

// uses returns the uses that the provider itself checks for the change.
func (d deletionCheck) uses() []Use {
	return slices.DeleteFunc(slices.Clone(d.kind.Deletion.Users), func(use Use) bool {
		return use.IsGuardedByPVE || (d.users.isUpdate && !use.FollowsLoss)
	})
}

// GuardedByPVE returns a [Use] for dependent guests or objects whose existence makes PVE reject the deletion of an
// object.
func GuardedByPVE(find func(context.Context, *Change) ([]User, error)) Use {
	return Use{IsGuardedByPVE: true, Find: func(ctx context.Context, c *Change) ([]User, Effect) {
		users, err := find(ctx, c)
		explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check what uses "+c.kind.describe(c.State), err)
		return users, Effect{}
	}}
}

// WithAdvice returns a copy of u that adds advice to the error about a blocked deletion. The advice explains how to
// make the dependent guests and objects stop using the object.
func (u Use) WithAdvice(advice string) Use {
	find := u.Find
	u.Find = func(ctx context.Context, c *Change) ([]User, Effect) {
		users, effect := find(ctx, c)
		effect.IfBlocked = advice
		return users, effect
	}
	return u
}

// checkUsers rejects the change for the dependents that block it, and warns about the other dependents. It records their
// names for the apply. It records even the dependents that the plan destroys, because the apply may destroy them only after this
// object.
func (d deletionCheck) checkUsers(ctx context.Context) {
	// A removal means that the resource was removed from the Terraform configuration. `terraform destroy` does not
	// count, because it plans the dependents before this object, so the plan already knows which of them are destroyed.
	isRemoval := !d.Plan.Exists() && !d.data.PlansDestroy(ctx)
	blocked := d.blocked()
	var warnings []warning
	for _, use := range d.uses() {
		users, effect := use.Find(ctx, d.Change)
		d.users.Names = append(d.users.Names, namesOf(users)...)
		blocked.addBlockingUsers(use, users, effect)
		isReportable := effect.Afterwards != ""
		isRotation := effect.IsReplacedAlong && d.users.Recreated && !d.isForced
		precedesUsers := isRemoval || isRotation
		// The CLI plans every replacement a second time, without state, which looks like a forced replacement. It drops
		// the warnings of that plan, so the apply has to report the dependents.
		isForcedRotation := effect.IsReplacedAlong && d.isForced
		if isReportable && (precedesUsers || isForcedRotation) {
			d.users.IsReportDue = true
		}
		if isReportable && precedesUsers {
			continue
		}
		warnings = d.withWarning(warnings, slices.DeleteFunc(users, func(user User) bool { return user.Blocker != nil }), effect)
	}
	d.addWarnings(warnings)
	blocked.judgeInPlan(ctx, d.data, d.Diags)
}

// namesOf returns the names of the dependent guests and objects, without duplicates.
func namesOf(users []User) []string {
	names := make([]string, len(users))
	for i, user := range users {
		names[i] = user.Name
	}
	return distinct(names)
}

// distinct removes the repeated names in place, and keeps the order of the others.
func distinct(names []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) bool {
		isRepeated := seen[name]
		seen[name] = true
		return isRepeated
	})
}

// WarnOfUsers warns about the dependent guests and objects, except those that this run has already planned to destroy.
// The CLI may plan a dependent only after the deleted object, so the warning can list dependents that the run also
// changes or destroys.
func (c *Change) WarnOfUsers(users []User, effect Effect) {
	c.addWarnings(c.withWarning(nil, users, effect))
}

// withWarning adds the warning about some dependents to a list. It joins those with one summary, of which the CLI would
// show only the first.
func (c *Change) withWarning(warnings []warning, users []User, effect Effect) []warning {
	staying := c.Staying(users)
	if len(staying) == 0 {
		return warnings
	}
	detail := strings.TrimSpace(effect.Consequence + ": " + JoinNames(staying) + ". " + effect.Remedy)
	if at := slices.IndexFunc(warnings, func(each warning) bool { return each.Summary == effect.Summary }); at >= 0 {
		warnings[at].Detail += "\n\n" + detail
		return warnings
	}
	return append(warnings, warning{effect.Summary, detail})
}

func (c *Change) addWarnings(warnings []warning) {
	for _, each := range warnings {
		if c.Deletes {
			each.Detail += "\n\nIgnore those that this plan also changes or destroys."
		}
		c.Diags.AddWarning(each.Summary, each.Detail)
	}
}
