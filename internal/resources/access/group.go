package access

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var group = objects.Kind{
	Name: "group", Noun: "group", Plural: "groups", ID: "{name}",
	Doc: "Manages a group of users, whose members get the permissions granted to the group.\n\nSet membership with `groups` of `proxmox_user`. " +
		"Destroying a group deletes its ACL entries and memberships, but no users.",
	List: "/access/groups", Item: "/access/groups/{groupid}", Lookup: objects.ItemOnChange, Updates: objects.UnsetByEmpty,
	Deletion: objects.Deletion{Warn: checkGroupDeletion},
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "name", Key: "groupid", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{validators.GroupName()}}, Doc: "The group's name.",
		},
		{Name: "comment", Key: "comment", Place: settings.Whole{}, Form: userText, Doc: "What the group is for."},
	}},
}

// checkGroupDeletion warns of the ACL entries that are deleted with a group, and rejects a lockout
// of the provider.
func checkGroupDeletion(ctx context.Context, c *objects.Change) {
	gone := "@" + c.State.Text("name")
	inuse.WarnOfACLEntries(ctx, c, "group "+gone[1:], func(line proxmox.Object) bool { return line["principal"] == gone })
	rejectLockout(ctx, c, "/access/groups", "Group.Allocate", func(me *caller) {
		me.groups = slices.DeleteFunc(me.groups, func(each string) bool { return each == gone })
	})
}
