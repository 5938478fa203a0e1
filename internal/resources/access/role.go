package access

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var role = objects.Kind{
	Name: "role", Noun: "role", Plural: "roles", ID: "{name}",
	Doc: "Manages a role: a set of privileges that `proxmox_acl` grants on a path.\n\n" +
		"Destroying a role deletes all ACL entries that use it.",
	List: rolesPath, Item: "/access/roles/{roleid}", Lookup: objects.ItemOnChange, Updates: objects.UnsetByEmpty,
	Decode: decodeRole, Check: checkRole, Deletion: objects.Deletion{Warn: checkRoleDeletion, Users: []objects.Use{{Find: aclEntriesOfRole}}},
	HideInQuery: func(role proxmox.Object) bool { return role["special"] == "1" },
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "name", Key: "roleid", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Formats: []settings.Format{notOnlyDots}, Validators: []validator.String{validators.RoleName()}}, Doc: "The role's name.",
		},
		{
			Name: "privileges", Key: "privs", Place: settings.Whole{}, Source: settings.Required, Absent: settings.TextSetOf(),
			Form: settings.TextSet{Spelling: settings.NameList}, Doc: "The role's privileges, such as `VM.Audit`.",
		},
	}},
}

// rolesPath lists all roles. Reading it needs no privilege.
const rolesPath = "/access/roles"

// notOnlyDots rejects the two names of a role or group that could be created, but not be changed or
// deleted, because the client never sends them in a path.
var notOnlyDots = settings.Accepting(func(name string) bool { return name != "." && name != ".." }, `a name other than "." and ".."`)

// decodeRole converts a single role to the form of the list. For a single role PVE returns each
// privilege as a key.
func decodeRole(role proxmox.Object) {
	if _, listed := role["privs"]; listed {
		return
	}
	var held []string
	for key := range role {
		if strings.Contains(key, ".") {
			held = append(held, key)
		}
	}
	role["privs"] = strings.Join(held, ",")
}

// aclEntriesOfRole returns the ACL entries that are deleted with a role.
func aclEntriesOfRole(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	name := c.State.Text("name")
	return inuse.ACLEntriesOf(ctx, c, "role "+name, func(line proxmox.Object) bool { return line["role"] == name })
}

// checkRoleDeletion rejects a lockout of the provider.
func checkRoleDeletion(ctx context.Context, c *objects.Change) {
	rejectLockout(ctx, c, "/access", "Sys.Modify", func(me *caller) { me.roles[c.State.Text("name")] = nil })
}

// checkRole rejects a lockout of the provider, and privileges that this version of PVE does not
// have.
func checkRole(ctx context.Context, c *objects.Change) {
	was, is := c.State.Text("name"), c.Plan.Text("name")
	wanted := c.Plan.List("privileges")
	known, err := proxmox.Remember(ctx, c.Client.View, "roles", func(ctx context.Context) (map[string][]string, error) { return rolesOf(ctx, c.Client) })
	mayGrant := err != nil || slices.Contains(slices.Concat(known[was], c.State.List("privileges")), "Sys.Modify")
	if isKept := was != "" && was == is; isKept && mayGrant && settings.IsKnown(c.Plan.Values["privileges"]) {
		rejectLockout(ctx, c, "/access", "Sys.Modify", func(me *caller) { me.roles[was] = wanted })
	}
	unknown := slices.DeleteFunc(wanted, func(each string) bool { return each == "" || slices.Contains(known["Administrator"], each) })
	if err == nil && len(unknown) > 0 {
		c.Diags.AddAttributeError(path.Root("privileges"), "Invalid role: this version of Proxmox VE does not know all of its privileges",
			fmt.Sprintf("Unknown privileges: %s. Valid privileges: %s.", strings.Join(unknown, ", "), strings.Join(known["Administrator"], ", ")))
	}
}

// rolesOf returns the privileges of each role.
func rolesOf(ctx context.Context, client *proxmox.Client) (map[string][]string, error) {
	all, err := client.View.List(ctx, rolesPath, nil, nil)
	roles := make(map[string][]string, len(all))
	for _, each := range all {
		roles[each["roleid"]], _ = settings.NameList.Split(each["privs"])
	}
	return roles, err
}
