package seedconfig

import (
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Instance is the effect of a change on a guest's cloud-init instance ID.
type Instance int

// These are the effects that a change can have on the cloud-init instance ID. MaybeNewInstance means that the plan
// cannot compare the old and the new ID, because one of them is unknown, write-only or in a snippet.
const (
	SameInstance Instance = iota
	MaybeNewInstance
	NewInstance
)

// Login has the user and the SSH keys that cloud-init sets up in a guest.
type Login struct {
	// User is the value of the attribute user, or nil if nothing is known about it.
	User attr.Value
	// Keys is the value of the attribute ssh_keys, or nil if nothing is known about it.
	Keys attr.Value
	// dataKeys are the SSH keys in the user data and the vendor data.
	dataKeys []string
	// hidesData is set if some user data or vendor data is unknown, or is write-only and not available.
	hidesData bool
}

// NextBoot describes a change of the data that cloud-init reads at an existing guest's next boot. The data is in the
// VM's own seed image, in a proxmox_seed_iso, or on Proxmox VE's cloud-init drive.
type NextBoot struct {
	// Guest is the guest's name as it appears within a sentence.
	Guest string
	// At is the path of the attribute that changes.
	At path.Path

	Instance Instance
	// KeepHostKeys is a sentence for warnings that explains how to avoid new SSH host keys.
	KeepHostKeys string
	// KeepInstance is a sentence for warnings that explains how to avoid a new instance ID.
	KeepInstance string
	// Renew is a clause for warnings that explains how to get a new instance ID.
	Renew string

	Before, After Login
	NewPassword   bool
	// followsKeys is set if the guest applies a change of the attribute ssh_keys, whatever its instance ID.
	followsKeys bool
	// removesPassword is set if the seed no longer has a password.
	removesPassword bool
	// otherData is set if the seed's user data or vendor data changes.
	otherData bool
}

// Warn adds the warnings about what cloud-init does, and does not do, with the change.
func (b NextBoot) Warn(diags *diag.Diagnostics) {
	additions := b.loginAdditions()
	remedies := b.KeepHostKeys
	// Advise keeping the instance ID only if no user, SSH key or password is added, because those need a new ID.
	if len(additions) == 0 {
		remedies = strings.TrimSpace(remedies + " " + b.KeepInstance)
	}
	switch b.Instance {
	case NewInstance:
		b.warnOfRun(diags, predict.Yes, "The instance id changes, so cloud-init treats "+b.Guest+" as a new machine. "+remedies)
	case MaybeNewInstance:
		if len(additions) > 0 {
			remedies += " If the id stays the same, the guest does not get " + strings.Join(additions, " or ") + "."
		}
		b.warnOfRun(diags, predict.Maybe, "The plan cannot compare the instance ids. If they differ, cloud-init treats "+b.Guest+" as a new machine. "+remedies)
	case SameInstance:
		if len(additions) > 0 {
			warn(diags, "The new login does not reach the guest", b.At,
				"cloud-init sets up logins once for each instance id, and the id stays the same. So %s does not get %s, and keeps its former login. "+
					"To deliver the new login, %s; the user data then runs again.", b.Guest, strings.Join(additions, " or "), b.Renew)
		} else if b.otherData {
			warn(diags, "The changed data does not run in the guest", b.At,
				"The instance id stays the same, so %s applies only what runs at each boot, such as bootcmd, and gets no new users, SSH keys, files or packages. "+
					"To run all of the data again, %s.", b.Guest, b.Renew)
		}
	}
	b.warnOfFormerLogin(diags)
}

func (b NextBoot) warnOfRun(diags *diag.Diagnostics, holds predict.Fact, detail string) {
	consequences.Statement{Of: consequences.UserDataRun, Holds: holds, At: b.At, Detail: detail}.Warn(diags, guestconfig.KindVM, b.Guest)
}

// warnOfFormerLogin warns of SSH keys, a password or a user that are removed from the configuration, but stay in the
// guest.
func (b NextBoot) warnOfFormerLogin(diags *diag.Diagnostics) {
	const guide = `"Revoke a key" in the guide "Cloud-init seeds"`
	if len(b.onceOnly(b.Before).keysBeyond(b.After)) > 0 {
		summary := "A removed SSH key stays valid in the guest"
		if b.After.hidesKeys() {
			summary = "An SSH key that an unknown value replaces may stay valid in the guest"
		}
		warn(diags, summary, b.At,
			"cloud-init only adds keys, so the key logs in to %s until you delete it from the user's ~/.ssh/authorized_keys, or replace the VM: see %s.", b.Guest, guide)
	}
	if b.removesPassword {
		warn(diags, "The removed password may stay valid in the guest", b.At,
			"cloud-init does not delete the password that it has set in %s. Lock it in the guest with passwd -l, or replace the VM.", b.Guest)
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

// loginAdditions returns phrases such as "a new SSH key" for the user, keys and password that the change adds.
// cloud-init sets these up only if the instance ID changes.
func (b NextBoot) loginAdditions() []string {
	var parts []string
	if b.changesUser() || settings.IsUnknown(b.After.User) {
		parts = append(parts, "a new user")
	}
	after := b.onceOnly(b.After)
	if b.Before.hidesData {
		// The old user data and vendor data are not available, so their SSH keys may be the same as the new ones.
		after.dataKeys = nil
	}
	addsKnownKey := b.Before.Keys != nil && len(after.keysBeyond(b.Before)) > 0
	if addsKnownKey || isPartlyUnknown(after.Keys) {
		parts = append(parts, "a new SSH key")
	}
	if b.NewPassword {
		parts = append(parts, "a new password")
	}
	return parts
}

// onceOnly returns the part of a login that is set up once for each instance ID, and never removed.
func (b NextBoot) onceOnly(login Login) Login {
	if b.followsKeys {
		login.Keys = nil
	}
	return login
}

func isPartlyUnknown(value attr.Value) bool {
	return !settings.IsNull(value) && !settings.IsFullyKnown(value)
}
