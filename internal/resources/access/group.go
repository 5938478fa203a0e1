package access

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var group = objects.Kind{
	Name: "group", Noun: "group", Plural: "groups", ID: "{name}",
	Doc: "Manages a group of users, whose members get the permissions granted to the group.\n\nSet membership with `groups` of `proxmox_user`. " +
		"Destroying a group deletes its ACL entries and memberships, but no users.",
	List: "/access/groups", Item: "/access/groups/{groupid}", Lookup: objects.ItemOnChange, Updates: objects.UnsetByEmpty,
	Deletion: objects.Deletion{Warn: checkGroupDeletion, Users: []objects.Use{{Find: aclEntriesOfGroup}, {Find: membersOfGroup}}},
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "name", Key: "groupid", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Formats: []settings.Format{notOnlyDots}, Validators: []validator.String{validators.GroupName()}}, Doc: "The group's name.",
		},
		{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: userText, Doc: "What the group is for."},
	}},
}

// checkGroupDeletion rejects a lockout of the provider.
func checkGroupDeletion(ctx context.Context, c *objects.Change) {
	gone := "@" + c.State.Text("name")
	rejectLockout(ctx, c, "/access/groups", "Group.Allocate", func(me *caller) {
		me.groups = slices.DeleteFunc(me.groups, func(each string) bool { return each == gone })
	})
}

// membersOfGroup returns the users that leave a group.
func membersOfGroup(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	name := c.State.Text("name")
	found, err := c.Current(ctx)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which users are in group "+name, err)
	// The list of groups calls them users, and the group itself members.
	members := strings.FieldsFunc(found["users"]+","+found["members"], func(r rune) bool { return r == ',' || r == '\n' })
	for i, id := range members {
		members[i] = inuse.UserIDs.Decode(id)
	}
	slices.Sort(members)
	return objects.Users("user", "user", members), objects.Effect{
		Summary:     "Users lose the permissions of a deleted group",
		Consequence: "These users leave group " + name,
		Remedy:      "Add them to a group that has what they still need. They do not rejoin a group that is created again.",
	}
}

func aclEntriesOfGroup(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	name := c.State.Text("name")
	return inuse.ACLEntriesOf(ctx, c, "group "+name, func(line proxmox.Object) bool { return line["principal"] == "@"+name })
}
