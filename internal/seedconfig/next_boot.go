package seedconfig

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
)

// Instance is what a change does to a guest's instance ID.
type Instance int

// The outcomes. A plan cannot compare an ID that is unknown, write-only or in a snippet.
const (
	SameInstance Instance = iota
	MaybeNewInstance
	NewInstance
)

// Login has the values of user and ssh_keys. They are nil if nothing is known about them.
type Login struct{ User, Keys attr.Value }

// NextBoot is a change of what cloud-init reads in an existing guest: of a VM's seed, of a
// proxmox_seed_iso, or of Proxmox VE's own drive.
type NextBoot struct {
	// Guest names the guest within a sentence, and At is the attribute that changes.
	Guest string
	At    path.Path

	Instance Instance
	// KeepHostKeys and KeepInstance are sentences on how to avoid new host keys and a new instance.
	// Renew is a clause on how to get a new instance.
	KeepHostKeys, KeepInstance, Renew string

	Before, After Login
	NewPassword   bool
}

// Warn adds the warnings about what cloud-init does, and does not do, with the change.
func (b NextBoot) Warn(diags *diag.Diagnostics) {
	additions := b.loginAdditions()
	remedies := b.KeepHostKeys
	if len(additions) == 0 { // With the same instance they would be lost.
		remedies = strings.TrimSpace(remedies + " " + b.KeepInstance)
	}
	switch b.Instance {
	case NewInstance:
		warn(diags, "The next boot runs the user data again, and creates new SSH host keys", b.At,
			"The instance id changes, so cloud-init treats %s as a new machine. %s", b.Guest, remedies)
	case MaybeNewInstance:
		if len(additions) > 0 {
			remedies += " If the id stays the same, the guest does not get " + strings.Join(additions, " or ") + "."
		}
		warn(diags, "The next boot may run the user data again, and create new SSH host keys", b.At,
			"The plan cannot compare the instance ids. If they differ, cloud-init treats %s as a new machine. %s", b.Guest, remedies)
	case SameInstance:
		if len(additions) > 0 {
			warn(diags, "The new login does not reach the guest", b.At,
				"cloud-init sets up logins once for each instance id, and the id stays the same. So %s does not get %s, and keeps its former login. "+
					"To deliver the new login, %s; the user data then runs again.", b.Guest, strings.Join(additions, " or "), b.Renew)
		}
	}
	const guide = `"Revoke a key" in the guide "Cloud-init seeds"`
	if hasOtherKey(b.Before.Keys, b.After.Keys) {
		warn(diags, "A removed SSH key stays valid in the guest", b.At,
			"cloud-init only adds keys, so the key logs in to %s until you delete it from the user's ~/.ssh/authorized_keys, or replace the VM: see %s.", b.Guest, guide)
	}
	if b.changesUser() {
		warn(diags, "The former user stays in the guest", b.At,
			"cloud-init removes no account, so %s keeps the former one with its keys, its password and sudo. Delete the account in the guest, or replace the VM: see %s.", b.Guest, guide)
	}
}

// warn adds a warning at an attribute, or at the resource if the path is empty.
func warn(diags *diag.Diagnostics, summary string, at path.Path, format string, values ...any) {
	detail := strings.TrimSpace(fmt.Sprintf(format, values...))
	if len(at.Steps()) == 0 {
		diags.AddWarning(summary, detail)
		return
	}
	diags.AddAttributeWarning(at, summary, detail)
}

func (b NextBoot) changesUser() bool {
	return b.Before.User != nil && !settings.IsUnknown(b.After.User) && !settings.IsSame(b.Before.User, b.After.User)
}

// loginAdditions names the parts of the login that only a new instance gets.
func (b NextBoot) loginAdditions() []string {
	var parts []string
	if b.changesUser() || settings.IsUnknown(b.After.User) {
		parts = append(parts, "a new user")
	}
	if b.Before.Keys != nil && hasOtherKey(b.After.Keys, b.Before.Keys) || isPartlyUnknown(b.After.Keys) {
		parts = append(parts, "a new SSH key")
	}
	if b.NewPassword {
		parts = append(parts, "a new password")
	}
	return parts
}

func isPartlyUnknown(value attr.Value) bool {
	return !settings.IsNull(value) && !settings.IsFullyKnown(value)
}

// hasOtherKey reports whether a list of SSH keys is known to have one that another lacks. Comments
// and options do not count.
func hasOtherKey(list, other attr.Value) bool {
	if isPartlyUnknown(list) || isPartlyUnknown(other) {
		return false
	}
	words := strings.Fields(strings.Join(settings.KeyList.Items(other), " "))
	return slices.ContainsFunc(settings.KeyList.Items(list), func(line string) bool {
		return !slices.ContainsFunc(strings.Fields(line), func(word string) bool { return strings.HasPrefix(word, "AAAA") && slices.Contains(words, word) })
	})
}
