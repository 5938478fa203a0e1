package access

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var acl = objects.Kind{
	Name: "acl", Noun: "ACL entry", ID: "{principal}:{role}:{path}",
	Doc: "Manages an ACL entry, which grants a role on a path to a user, an API token or a group.\n\nEntries that other resources or people have created are left alone. " +
		"A token with privilege separation needs its own entries, and never has more privileges than its user.",
	List: inuse.ACLPath, Item: inuse.ACLPath, Updates: objects.PutOnly,
	Decode: inuse.NormalizeACLEntry, Encode: encodeACLEntry, Check: checkACL, Guests: guestOfACL, Owner: tokenOfACL, Recreatable: true,
	Settings: settings.Group{Settings: []settings.Setting{
		{
			Name: "path", Key: "path", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{
				Validators: []validator.String{validators.AccessPath()},
				Formats:    []settings.Format{settings.Matching(`[\w./-]+`, "a path of ASCII letters, digits, dots, hyphens, underscores and slashes")},
			},
			AlwaysSent: true,
			Doc:        "The path on which the role is granted, such as `/`, `/vms/100`, `/pool/web`, `/storage/local` or `/nodes/pve1`.",
		},
		{
			Name: "role", Key: "role", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: rows.Formatted(settings.OneLine, settings.Matching(`[\w.-]+`, "the name of a role")), Doc: "The role's name.",
			AlwaysSent: true,
		},
		{
			Name: "principal", Key: "principal", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form:       settings.Text{Stored: inuse.UserIDs, Formats: []settings.Format{inuse.UserIDBytes}, Validators: []validator.String{validators.Principal()}},
			AlwaysSent: true,
			Doc:        "Who is granted the role: a user such as `ann@pve`, a token such as `ann@pve!ci`, or a group such as `@ops`.",
		},
		{
			Name: "propagate", Key: "propagate", Place: settings.Whole{}, Absent: types.BoolValue(true),
			Form: settings.Boolean{}, Doc: "Whether the role also applies to all paths below this one.",
		},
	}},
}

func isTokenID(principal string) bool {
	return strings.LastIndex(principal, "!") > strings.LastIndex(principal, "@")
}

// tokenOfACL returns the token that an entry grants a role to, or "".
func tokenOfACL(entry settings.Document) string {
	if principal := entry.Text("principal"); isTokenID(principal) {
		return "token " + principal
	}
	return ""
}

// encodeACLEntry turns principal and role into the parameters that PVE expects.
func encodeACLEntry(_ context.Context, req objects.Request) error {
	principal := req.Params.Get("principal")
	switch {
	case strings.HasPrefix(principal, "@"):
		req.Params.Set("groups", principal[1:])
	case isTokenID(principal):
		req.Params.Set("tokens", principal)
	default:
		req.Params.Set("users", principal)
	}
	req.Params.Set("roles", req.Params.Get("role"))
	req.Params.Del("principal")
	req.Params.Del("role")
	return nil
}

// checkACL keeps the provider from revoking its own privileges. A new entry can do that too, by
// overriding one on a parent path.
func checkACL(ctx context.Context, c *objects.Change) {
	if !isCaller(ctx, c.Client, c.State.Text("principal")) && !isCaller(ctx, c.Client, c.Plan.Text("principal")) {
		return
	}
	was, is := aclEntryOf(c.State), aclEntryOf(c.Plan)
	at := is["path"]
	if c.State.Exists() {
		at = was["path"]
	}
	rejectLockout(ctx, c, at, "Permissions.Modify", func(me *caller) {
		me.entries = slices.DeleteFunc(slices.Clone(me.entries), func(each proxmox.Object) bool { return maps.Equal(each, was) })
		me.entries = append(me.entries, is)
	})
}

// aclEntryOf returns the resource's ACL entry in the form of [inuse.ACLEntries].
func aclEntryOf(d settings.Document) proxmox.Object {
	propagate := "1"
	if settings.IsFalse(d.Values["propagate"]) {
		propagate = "0"
	}
	return proxmox.Object{"path": d.Text("path"), "role": d.Text("role"), "principal": inuse.UserIDs.Encode(d.Text("principal")), "propagate": propagate}
}

// guestOfACL returns the VMID in an entry's path, if any.
func guestOfACL(d settings.Document) []int {
	return objects.GuestID(strings.TrimPrefix(d.Text("path"), "/vms/"))
}
