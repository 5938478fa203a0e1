package seedconfig

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/internal/textfile"
)

// Model holds the values of a seed image's attributes in a Terraform configuration, plan or state. See
// [Form.Attributes].
type Model struct {
	Storage                types.String  `tfsdk:"storage"`
	UserData               types.String  `tfsdk:"user_data"`
	UserDataWO             types.String  `tfsdk:"user_data_wo"`
	UserDataWOVersion      types.Int64   `tfsdk:"user_data_wo_version"`
	UserDataBase64         types.String  `tfsdk:"user_data_base64"`
	User                   types.String  `tfsdk:"user"`
	SSHKeys                types.List    `tfsdk:"ssh_keys"`
	PasswordWO             types.String  `tfsdk:"password_wo"`
	PasswordWOVersion      types.Int64   `tfsdk:"password_wo_version"`
	VendorData             types.String  `tfsdk:"vendor_data"`
	VendorDataWO           types.String  `tfsdk:"vendor_data_wo"`
	VendorDataWOVersion    types.Int64   `tfsdk:"vendor_data_wo_version"`
	MetaData               types.String  `tfsdk:"meta_data"`
	MetaDataWO             types.String  `tfsdk:"meta_data_wo"`
	MetaDataWOVersion      types.Int64   `tfsdk:"meta_data_wo_version"`
	InstanceID             types.String  `tfsdk:"instance_id"`
	HostName               types.String  `tfsdk:"host_name"`
	NetworkConfig          types.Dynamic `tfsdk:"network_config"`
	NetworkConfigWO        types.Dynamic `tfsdk:"network_config_wo"`
	NetworkConfigWOVersion types.Int64   `tfsdk:"network_config_wo_version"`
	Interfaces             types.Map     `tfsdk:"interfaces"`
	DNS                    types.Object  `tfsdk:"dns"`
	VolumeID               types.String  `tfsdk:"volume_id"`
	SHA256                 types.String  `tfsdk:"sha256"`
	Size                   types.Int64   `tfsdk:"size"`
	// Extra holds the additional files and the volume label of a proxmox_seed_iso. Its values are null for the seed
	// attribute of a VM.
	Extra Extra `tfsdk:"-"`
}

// Context holds the inputs of a seed image that do not come from the seed's own attributes.
type Context struct {
	// Owner is the UID of the guest or the proxmox_seed_iso that the image belongs to. It is the salt for the
	// password's hash, and may be empty if there is no password.
	Owner string
	// Scope goes into a derived cloud-init instance ID, so that guests with the same data get different IDs. It may be
	// empty.
	Scope string
	// HostName is the default host name.
	HostName string
	// MACs are the MAC addresses of the VM's network devices by slot, or nil if the seed's configuration sets them.
	MACs map[string]string
	// NodeResolver has the node's DNS settings, which a guest with static addresses gets if dns.servers is not set. A
	// plan leaves it empty, because the digest does not depend on it.
	NodeResolver seed.Resolver
	// Former is the previous seed, which the new image replaces.
	Former Former
	// ForTemplate is set for the seed image that customizes a template. That image omits [seed.Defaults], which would
	// leave the template's name in its clones.
	ForTemplate bool
}

// content returns the values that the image is built from, including instance_id.
func (m Model) content() []attr.Value {
	return append(m.cloudInitContent(), m.Extra.Files, m.Extra.FilesWO, m.Extra.Label)
}

func isSet(value attr.Value) bool { return !value.IsNull() }

func (m Model) cloudInitContent() []attr.Value {
	return []attr.Value{
		m.UserData, m.UserDataWO, m.UserDataBase64, m.User, m.SSHKeys, m.PasswordWO,
		m.VendorData, m.VendorDataWO, m.MetaData, m.MetaDataWO, m.InstanceID, m.HostName, m.NetworkConfig, m.NetworkConfigWO, m.Interfaces, m.DNS,
	}
}

// UsesSecrets reports whether a configuration has write-only values. It checks their version attributes, because
// ignore_changes turns a write-only value into null.
func (m Model) UsesSecrets() bool {
	versions := []types.Int64{m.PasswordWOVersion, m.UserDataWOVersion, m.VendorDataWOVersion, m.MetaDataWOVersion, m.NetworkConfigWOVersion, m.Extra.FilesWOVersion}
	return slices.ContainsFunc(versions, func(version types.Int64) bool { return !version.IsNull() })
}

// HideSecrets clears the write-only values, which must not be in a plan or state.
func (m *Model) HideSecrets() {
	m.PasswordWO, m.UserDataWO, m.VendorDataWO, m.MetaDataWO = types.StringNull(), types.StringNull(), types.StringNull(), types.StringNull()
	m.NetworkConfigWO, m.Extra.FilesWO = types.DynamicNull(), types.MapNull(types.StringType)
}

// Known reports whether a configuration's content is fully known.
func (m Model) Known(ctx context.Context) bool { return areKnown(ctx, m.content()...) }

func areKnown(ctx context.Context, values ...attr.Value) bool {
	return !slices.ContainsFunc(values, func(value attr.Value) bool {
		if value.IsNull() {
			return false
		}
		raw, err := value.ToTerraformValue(ctx)
		return err != nil || !raw.IsFullyKnown()
	})
}

// SameInputs reports whether two configurations describe the same image. Write-only values are
// compared by their versions, since the state has nothing else.
func (m Model) SameInputs(other Model) bool {
	pairs := [][2]attr.Value{
		{m.UserData, other.UserData},
		{m.UserDataWOVersion, other.UserDataWOVersion},
		{m.UserDataBase64, other.UserDataBase64},
		{m.User, other.User},
		{m.SSHKeys, other.SSHKeys},
		{m.PasswordWOVersion, other.PasswordWOVersion},
		{m.VendorData, other.VendorData},
		{m.VendorDataWOVersion, other.VendorDataWOVersion},
		{m.MetaData, other.MetaData},
		{m.MetaDataWOVersion, other.MetaDataWOVersion},
		{m.HostName, other.HostName},
		{m.NetworkConfig, other.NetworkConfig},
		{m.NetworkConfigWOVersion, other.NetworkConfigWOVersion},
		{m.Interfaces, other.Interfaces},
		{m.DNS, other.DNS},
		{m.Extra.Files, other.Extra.Files},
		{m.Extra.FilesWOVersion, other.Extra.FilesWOVersion},
		{m.Extra.Label, other.Extra.Label},
	}
	return !slices.ContainsFunc(pairs, func(pair [2]attr.Value) bool { return !settings.IsSame(pair[0], pair[1]) })
}

func sameValues(a, b []attr.Value) bool { return slices.EqualFunc(a, b, settings.IsSame) }

// files returns the configured files of the seed. The content of an unknown file is "".
func (m Model) files() (seed.Files, error) {
	network, err := networkText(m.NetworkConfig, m.NetworkConfigWO)
	if err != nil {
		return seed.Files{}, err
	}
	userData, err := m.userData()
	return seed.Files{
		UserData: userData, VendorData: first(m.VendorData, m.VendorDataWO),
		MetaData: first(m.MetaData, m.MetaDataWO), NetworkConfig: network,
		More: m.Extra.files(), Label: m.Extra.Label.ValueString(),
	}, err
}

// userData returns the user data from whichever attribute sets it.
func (m Model) userData() (string, error) {
	if m.UserDataBase64.ValueString() == "" {
		return first(m.UserData, m.UserDataWO), nil
	}
	content, err := base64.StdEncoding.DecodeString(m.UserDataBase64.ValueString())
	if err != nil {
		return "", fmt.Errorf("user_data_base64 is not base64: %w", err)
	}
	return string(content), nil
}

// login returns the configured login.
func (m Model) login(c Context) seed.Login {
	return seed.Login{User: m.User.ValueString(), Password: textfile.Decode(m.PasswordWO.ValueString()), Owner: c.Owner, Keys: settings.KeyList.Items(m.SSHKeys)}
}

// CheckSize returns an error if the known parts of a configuration exceed the size limit of a seed.
func (m Model) CheckSize() error {
	files, err := m.files()
	if err != nil {
		return err
	}
	return files.CheckSize()
}

func first(values ...types.String) string {
	for _, value := range values {
		if !value.IsNull() {
			return value.ValueString()
		}
	}
	return ""
}

func attributes(value attr.Value) map[string]attr.Value {
	object, _ := value.(types.Object)
	return object.Attributes()
}

func text(value attr.Value) string {
	text, _ := value.(types.String)
	return text.ValueString()
}

// NullModel returns a seed with all values null, typed to match the attributes.
func NullModel(attributes map[string]attr.Type) Model {
	m := Model{SSHKeys: types.ListNull(types.StringType), Interfaces: types.MapNull(types.StringType)}
	if typ, ok := attributes["interfaces"].(types.MapType); ok {
		m.Interfaces = types.MapNull(typ.ElemType)
	}
	if typ, ok := attributes["dns"].(types.ObjectType); ok {
		m.DNS = types.ObjectNull(typ.AttrTypes)
	}
	return m
}
