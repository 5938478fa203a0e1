package seedconfig

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/seed"
)

// cloud-init runs the user data again whenever the instance ID changes. So a derived ID depends only on what cannot
// reach the guest otherwise, and the state's ID stays until one of those inputs changes. The SSH keys are no such
// input: see [seed.FollowKeys]. States and images also have IDs that were derived with the keys, and these stay too.

func (m Model) derivesInstanceID() bool {
	return !isSet(m.InstanceID) && !isSet(m.MetaData) && !isSet(m.MetaDataWOVersion)
}

// instanceInputs returns the values that the instance ID is derived from, as far as a state contains them.
func (m Model) instanceInputs() []attr.Value {
	return append(m.dataInputs(), m.User, m.PasswordWOVersion)
}

// keepsDerivedID reports whether a new image gets the state's derived instance ID. For write-only data, only its
// version counts as a change: its bytes may differ in every run, or with the CLI that has compressed them.
func (d *Draft) keepsDerivedID() bool {
	mayLackID := d.Config.Extra.Label.IsUnknown() || d.Config.HasOtherLabel()
	hadDerivedID := isSet(d.State.InstanceID) && !d.HadInstanceID
	return hadDerivedID && d.Config.derivesInstanceID() && !mayLackID && sameValues(d.Config.instanceInputs(), d.State.instanceInputs())
}

// instanceID returns the ID that the guest reads, given the configured files.
func (m Model) instanceID(c Context, files seed.Files) string {
	switch {
	case files.MetaData != "":
		return seed.InstanceIDIn(files.MetaData)
	case m.InstanceID.ValueString() != "":
		return m.InstanceID.ValueString()
	}
	if former := c.Former.InstanceID.ValueString(); former == m.derivedID(c.Scope, files, c.Former.SSHKeys) {
		return former
	}
	if c.Former.InstanceID.IsNull() && m.wasDerivedWithKeys(c, files) {
		return m.derivedID(c.Scope, files, m.SSHKeys)
	}
	return m.derivedID(c.Scope, files, types.ListNull(types.StringType))
}

// wasDerivedWithKeys reports whether the name of the former image shows an ID that was derived with the configured
// SSH keys. It serves an import and a restore, whose state has no ID. An opaque digest always belongs to such an ID.
func (m Model) wasDerivedWithKeys(c Context, files seed.Files) bool {
	if c.Former.Digest == "" || m.SSHKeys.IsNull() {
		return false
	}
	m.InstanceID = types.StringValue(m.derivedID(c.Scope, files, m.SSHKeys))
	return c.Former.IsOpaque() || m.inputsDigest(c, files, plainMark) == Identity(c.Former.Digest)
}

// derivedID derives an instance ID from the data, the user, the password's version and the given SSH keys.
func (m Model) derivedID(scope string, files seed.Files, keys types.List) string {
	if m.User.IsNull() && keys.IsNull() && m.PasswordWOVersion.IsNull() {
		return seed.InstanceID(scope, files)
	}
	return seed.InstanceID(scope, files, m.User.ValueString(), strings.Join(settings.KeyList.Items(keys), "\n"), m.PasswordWOVersion.String())
}

// FirstKeysWith returns the [Former.FirstKeys] for an image of the configured seed, which the private state keeps from
// then on. They are nil as long as no seed of the guest has had keys.
func (f Former) FirstKeysWith(config Model) []string {
	if f.FirstKeys != nil || !f.HasGuest {
		return f.FirstKeys
	}
	if f.SSHKeys.IsNull() && config.SSHKeys.IsNull() {
		return nil
	}
	return append([]string{}, settings.KeyList.Items(f.SSHKeys)...)
}

// followKeys returns the [seed.FollowKeys] of a seed that has, or has had, SSH keys, and otherwise "".
func (m Model) followKeys(c Context, files seed.Files) (string, error) {
	first := c.Former.FirstKeysWith(m)
	if (first == nil && m.SSHKeys.IsNull()) || seed.SystemOf(files.UserData) != seed.CloudInit {
		return "", nil
	}
	return seed.FollowKeys(first)
}
