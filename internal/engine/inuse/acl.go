package inuse

import (
	"context"
	"fmt"
	"maps"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// ACLEntries are those of the access control that the provider may see. They are shared: not to be changed.
func ACLEntries(ctx context.Context, client *proxmox.Client) ([]proxmox.Object, error) {
	listing, err := client.View.Listing(ctx, ACLPath, nil, nil)
	if err != nil {
		return nil, err
	}
	return proxmox.Derive(listing, "lines", func(all []proxmox.Object) []proxmox.Object {
		seen := make([]proxmox.Object, len(all))
		for i, each := range all {
			line := maps.Clone(each)
			SeenLine(line)
			seen[i] = proxmox.Object{"path": line["path"], "role": line["role"], "principal": line["principal"], "propagate": line["propagate"]}
		}
		return seen
	}), nil
}

// WarnOfACLEntries tells which lines of the access control go with an object.
func WarnOfACLEntries(ctx context.Context, c *objects.Change, what string, names func(line proxmox.Object) bool) {
	all, err := ACLEntries(ctx, c.Client)
	if err != nil {
		return
	}
	var going []string
	for _, line := range all {
		if names(line) {
			going = append(going, fmt.Sprintf("%s has %s on %s", UserIDs.Decode(line["principal"]), line["role"], line["path"]))
		}
	}
	if len(going) > 0 {
		// One summary for all objects, so that the CLI folds these warnings.
		c.Diags.AddWarning("ACL entries are deleted with the object that they name", "Proxmox VE deletes these with the "+what+", and a new one of that name does not get them back: "+
			objects.Listed(going)+". Entries that this run destroys by their own proxmox_acl are no additional loss.")
	}
}

// UserIDs is how PVE stores the ids of users and tokens.
const UserIDs = settings.Latin1

// UserIDBytes rejects the ids that PVE stores and cannot find again.
var UserIDBytes = settings.Matching(`[^\x{85}\x{a0}]+`, "free of characters that have the byte 85 or A0 in UTF-8, which Proxmox VE treats as whitespace in the id of a user")

// ACLPath is the API path of the ACL entries.
const ACLPath = "/access/acl"

// SeenLine names whom a line is about as users do.
func SeenLine(line proxmox.Object) {
	line["role"], line["principal"] = line["roleid"], line["ugid"]
	if line["type"] == "group" {
		line["principal"] = "@" + line["ugid"]
	}
}
