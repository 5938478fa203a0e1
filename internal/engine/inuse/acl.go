package inuse

import (
	"context"
	"fmt"
	"maps"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// ACLEntries returns the ACL entries that the provider may see. The result is shared and must not
// be modified.
func ACLEntries(ctx context.Context, client *proxmox.Client) ([]proxmox.Object, error) {
	listing, err := client.View.Listing(ctx, ACLPath, nil, nil)
	if err != nil {
		return nil, err
	}
	return proxmox.Derive(listing, "lines", func(all []proxmox.Object) []proxmox.Object {
		seen := make([]proxmox.Object, len(all))
		for i, each := range all {
			line := maps.Clone(each)
			NormalizeACLEntry(line)
			seen[i] = proxmox.Object{"path": line["path"], "role": line["role"], "principal": line["principal"], "propagate": line["propagate"]}
		}
		return seen
	}), nil
}

// ACLEntriesOf returns the ACL entries that PVE deletes together with an object, and the texts for the warning about
// them. The argument what is the object's name in that warning. The function names reports whether an ACL entry refers
// to the object.
func ACLEntriesOf(ctx context.Context, c *objects.Change, what string, names func(line proxmox.Object) bool) ([]objects.User, objects.Effect) {
	all, err := entriesFor(ctx, c)
	if err != nil {
		return nil, objects.Effect{}
	}
	effect := objects.Effect{
		Summary:     "ACL entries are deleted with the object that they refer to",
		Consequence: "Proxmox VE deletes these ACL entries with the " + what,
		Afterwards:  "Proxmox VE has deleted these ACL entries with the " + what,
	}
	var entries []objects.User
	for _, line := range all {
		if names(line) {
			principal := UserIDs.Decode(line["principal"])
			label := fmt.Sprintf("%s has %s on %s", principal, line["role"], line["path"])
			id := run.ResourceID{Type: "acl", ID: principal + ":" + line["role"] + ":" + line["path"]}
			if objects.WillBeRestored(ctx, id) {
				continue
			}
			entries = append(entries, objects.User{Resource: id, Name: "the ACL entry by which " + label, Label: label})
			if line["role"] == "NoAccess" { // Deleting this entry may grant access, so the warning must come before the apply.
				effect.Afterwards = ""
			}
		}
	}
	return entries, effect
}

// entriesFor returns the ACL entries. During an apply it reads them only once for all deletions, although each deletion
// invalidates the client's cached list. That list may have entries which an earlier deletion has taken.
func entriesFor(ctx context.Context, c *objects.Change) ([]proxmox.Object, error) {
	read := func(ctx context.Context) ([]proxmox.Object, error) { return ACLEntries(ctx, c.Client) }
	if c.Rechecks && !c.Confirms {
		return proxmox.Remember(ctx, c.Client.View, "ACL entries before deletions", read)
	}
	return read(ctx)
}

// UserIDs is the text encoding in which PVE stores the IDs of its user accounts and API tokens.
const UserIDs = settings.Latin1

// UserIDBytes rejects the IDs of users and tokens that PVE would store but could not find again.
var UserIDBytes = settings.Matching(`[^\x{85}\x{a0}]+`, "free of characters that have the byte 85 or A0 in UTF-8, which Proxmox VE treats as whitespace in the id of a user")

// ACLPath is the API path of the ACL entries.
const ACLPath = "/access/acl"

// NormalizeACLEntry adds the keys role and principal to an ACL entry from PVE, spelled as in a Terraform configuration:
// the name of a group gets the prefix "@".
func NormalizeACLEntry(line proxmox.Object) {
	line["role"], line["principal"] = line["roleid"], line["ugid"]
	if line["type"] == "group" {
		line["principal"] = "@" + line["ugid"]
	}
}
