package seedconfig

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/seed"
)

// KeepHostKeys is the advice on how a guest with a seed image keeps its SSH host keys: see [NextBoot.KeepHostKeys].
const KeepHostKeys = "To keep the host keys, add ssh_deletekeys: false to the user data."

// KeepCurrentInstance returns the advice on how to keep the cloud-init instance ID, for a plan that does not know the
// guest's current ID. at is the seed's attribute. See [NextBoot.KeepInstance].
func KeepCurrentInstance(at path.Path) string {
	return fmt.Sprintf("To run nothing again, set %s to the current one, which is in the guest's /var/lib/cloud/data/instance-id.", at.AtName("instance_id"))
}

// Login returns the configured user and keys.
func (m Model) Login() Login {
	files, _ := m.files() // The attribute's validator reports an error.
	isUnknown := slices.ContainsFunc([]attr.Value{m.UserData, m.UserDataBase64, m.UserDataWO, m.VendorData, m.VendorDataWO}, attr.Value.IsUnknown)
	return Login{User: m.User, Keys: m.SSHKeys, dataKeys: seed.KeysIn(files), hidesData: isUnknown || m.hidesSecret()}
}

// hidesSecret reports whether the seed has write-only user data or vendor data whose value the provider cannot see.
// That is the case in a state, and if ignore_changes lists the attribute.
func (m Model) hidesSecret() bool {
	return isHidden(m.UserDataWO, m.UserDataWOVersion) || isHidden(m.VendorDataWO, m.VendorDataWOVersion)
}

// isHidden reports whether a write-only value is null although its version shows that it is configured.
func isHidden(value, version attr.Value) bool {
	return isSet(version) && value.IsNull()
}

// WarnIneffective warns of the seed's attributes that would have no effect in the guest, or not the intended one. The
// argument at is the path of the seed, and windows is set if the guest is known to run Windows.
func (m Model) WarnIneffective(at path.Path, windows bool, diags *diag.Diagnostics) {
	files, err := m.files()
	if err != nil {
		return // The attribute's validator reports this.
	}
	problems := m.network().Unsupported(files, windows)
	if unused := m.network().UnusedServers(files); unused != "" && !windows && m.knowsInterfacesAndDNS() {
		problems = append(problems, unused)
	}
	if m.Interfaces.IsNull() && isSet(m.DNS) && len(m.resolver().Servers) > 0 {
		problems = append(problems, `Without interfaces the seed has no network configuration, so dns.servers is ignored. Add an interface, for example with the method "dhcp".`)
	}
	if isSet(m.HostName) && seed.SystemOf(files.UserData) == seed.Ignition {
		problems = append(problems, string(seed.Ignition)+" ignores host_name. Remove it, and write /etc/hostname in the Ignition data.")
	}
	if m.namesDevices() && seed.SystemOf(files.UserData) == seed.Ignition {
		problems = append(problems, string(seed.Ignition)+" renames no interface. Remove name, and write a link file in the Ignition data.")
	}
	if len(problems) > 0 {
		warn(diags, "Part of the seed's network would not work in the guest", at, "%s", strings.Join(problems, "\n"))
	}
	if edit := seed.UndoneNetworkEdit(files); edit != "" && m.hasNetwork() && !windows {
		warn(diags, "Each boot undoes what the seed's data changes in the network", at,
			"The data changes the network with %s, but cloud-init writes the seed's network again at each boot. Move that change into interfaces or network_config. "+
				"Or add updates: {network: {when: [boot-new-instance]}} to the data; a changed network of the seed then needs a new instance id.", edit)
	}
	if seed.UserDataDropsHash(files, m.login(Context{})) {
		warn(diags, "The login does not reach the guest", at,
			"The user data sets user to a name, so cloud-init ignores a hash of this kind in password_wo. Move the name to %s.", at.AtName("user"))
	}
	if hasLogin := isSet(m.SSHKeys) || isSet(m.PasswordWOVersion); hasLogin && m.User.IsNull() && seed.VendorDataDropsLogin(files) {
		warn(diags, "The login does not reach the guest", at,
			"The list of users in the vendor data does not include default, so there is no account for ssh_keys and password_wo. Add default to that list, or set %s.", at.AtName("user"))
	}
	if windows && (isSet(m.User) || isSet(m.PasswordWOVersion)) {
		warn(diags, "The login does not reach the guest", at,
			"cloudbase-init reads no vendor data, so Windows ignores user and password_wo. Remove them, and set up the account in the user data.")
	}
	if misread := files.EncodingProblems(); len(misread) > 0 {
		warn(diags, "The guest may misread a file of the seed", at, "%s\n\nThe data is written to the seed unchanged.", strings.Join(misread, "\n"))
	}
	if len(files.More) > 0 && m.Extra.Label.IsNull() && !slices.ContainsFunc(m.cloudInitContent(), isSet) {
		warn(diags, "cloud-init would take the image for a seed", at.AtName("label"),
			"Without label, the image is also an empty seed with its own instance id, which cloud-init may read in place of the VM's seed or cloud-init drive. "+
				"Set another label, such as OEMDRV for kickstart, or set label = %q if the image is meant as a seed.", seed.Label)
	}
	if m.HasOtherLabel() && slices.ContainsFunc(m.cloudInitContent(), isSet) {
		warn(diags, "cloud-init would not find the seed", at.AtName("label"),
			"cloud-init reads an image with the label %s or %s, unless the guest's fs_label names another. Remove label, or use a second image for the further files.", seed.Label, strings.ToUpper(seed.Label))
	}
}

func (m Model) knowsInterfacesAndDNS() bool {
	return settings.IsFullyKnown(m.Interfaces) && settings.IsFullyKnown(m.DNS)
}

// Change is the planned change of a seed image that a guest may already have booted with.
type Change struct {
	// Guest is the guest's name in messages.
	Guest string
	// At is the path of the attribute that changes.
	At path.Path

	Config, Plan Model
	State        Former
	// Scope is the seed's [Context.Scope].
	Scope string
	// OtherContents is set if the new seed image has other contents, and is not just the same seed uploaded again.
	OtherContents bool
	// OtherMAC is set if the MAC address changes on a network device that cloud-init configures in the guest.
	OtherMAC bool
	// IsDisplaced is set if the guest has another seed image than the one in the state. The instance ID in that other
	// image is not known.
	IsDisplaced bool
	// IsUnread is set if the guest has not booted with the state's seed yet.
	IsUnread bool
	Windows  bool
}

// The plan of a proxmox_seed_iso records these facts for the plans of the VMs that use the seed image. A VM's own
// attributes contain only the image's volume ID.
var (
	// SharedSeeds maps the UID of each existing proxmox_seed_iso to its planned change. It also has the images that do
	// not change.
	SharedSeeds runfacts.Map[string, Change]
	// UploadsSharedSeed is set if this run uploads a proxmox_seed_iso that cloud-init reads. An unknown volume ID in a
	// VM's drive may then turn out to be that seed image.
	UploadsSharedSeed runfacts.Set[struct{}]
)

func readsUserDataOnce(system seed.System) bool {
	return system == seed.Talos || system == seed.Ignition
}

// IsOnlyForSetup reports whether a seed is known to matter only until the guest's system is set up: it has user data
// for Talos or Ignition, which is read only once, and no network configuration.
func (m Model) IsOnlyForSetup() bool {
	userData, err := m.userData()
	return err == nil && readsUserDataOnce(seed.SystemOf(userData)) && !m.hasNetwork()
}

// DisablesCloudInit reports whether a seed is known to have user data that turns cloud-init off.
func (m Model) DisablesCloudInit() bool {
	userData, err := m.userData()
	return err == nil && seed.DisablesCloudInit(userData)
}

// Warn warns about what the changed seed image does, or fails to do, at the guest's next boot.
func (c Change) Warn(ctx context.Context, diags *diag.Diagnostics) {
	files, err := c.Config.files()
	if err != nil || c.Config.HasOtherLabel() {
		return
	}
	boot, system := c.nextBoot(ctx, files), seed.SystemOf(files.UserData)
	readsOnce := readsUserDataOnce(system)
	if c.State.IsOpaque() && c.Plan.VolumeID.IsUnknown() {
		c.warnOfOlderFormat(files, diags)
	}
	switch {
	case !readsOnce:
		boot.Warn(diags)
	case c.OtherContents && !c.State.IsImported() && !sameValues(c.Config.userDataInputs(), c.State.userDataInputs()):
		warn(diags, "The changed user data does not reach the guest", c.At,
			"Talos and Ignition read the user data only until the system is set up, so %s keeps its configuration. Change it with the system's own tools, or replace the VM.", c.Guest)
	}
	remedy := "Change the network in the guest, or replace the VM."
	if !readsOnce {
		remedy = "To apply the change, " + boot.Renew + "; the user data then runs again."
	}
	stays, isNew := seed.WhyNetworkStays(files, c.Windows), boot.Instance == NewInstance && !readsOnce
	prior, _ := c.State.files() // The state's files were valid when they were applied.
	switch {
	case c.changesNetwork() && (seed.DisablesNetwork(files) || seed.DisablesNetwork(prior)):
		c.warnNetworkStays(diags, "The network changes for %s, but the seed's data has turned off cloud-init's network configuration with a file in /etc/cloud/cloud.cfg.d. "+
			"Delete that file in the guest before its next boot, or change the network there.", c.Guest)
	case stays != "" && c.changesNetwork() && !isNew:
		c.warnNetworkStays(diags, "The network changes for %s, but %s. %s", c.Guest, stays, remedy)
	case stays != "" || readsOnce, c.keepsUpdatingImage():
	case !c.Config.hasNetwork() && !seed.SetsUpdates(files):
		hasOutdatedNetwork := (c.OtherMAC || c.State.hasNetwork()) && c.changesNetwork()
		if hasOutdatedNetwork && !isNew && !c.updatedNetwork(prior) {
			c.warnNetworkStays(diags, "The seed has no network configuration, so %s keeps the one that it has, which may name a former MAC address. "+
				`To give it a new one, set %s, for example with the method "dhcp", and boot the guest twice. Or %s; the user data then runs again.`,
				c.Guest, c.At.AtName("interfaces"), boot.Renew)
		}
	case c.changesNetwork() && !isNew && !c.updatedNetwork(prior):
		c.warnOfLateNetwork(prior, diags)
	}
}

// keepsUpdatingImage reports whether the guest keeps an image in an older format with which it follows a new MAC address.
func (c Change) keepsUpdatingImage() bool {
	return c.State.IsOpaque() && c.State.AlwaysUpdates && !c.Plan.VolumeID.IsUnknown()
}

// warnOfLateNetwork warns that a changed network does not arrive at the next boot, because of the previous seed image,
// whose files are in the argument prior.
func (c Change) warnOfLateNetwork(prior seed.Files, diags *diag.Diagnostics) {
	const olderFormat = "The seed is in an older format, with which %s may apply a network only as a new instance. "
	switch {
	case c.State.IsOpaque() && !c.Plan.VolumeID.IsUnknown():
		c.warnNetworkStays(diags, olderFormat+"Its device would stay down with the new MAC address. "+
			"To get a seed that follows the MAC address, change the seed too, for example by setting %s, and boot the guest twice.", c.Guest, c.At.AtName("host_name"))
	case c.State.IsOpaque():
		warn(diags, "The guest may need two boots to apply the seed's network", c.At, olderFormat+twoBoots, c.Guest)
	case seed.WhyNetworkStays(prior, c.Windows) != "":
		c.warnTwoBoots(diags, "With the seed's former data, %s applies a network only as a new instance. "+twoBoots+postponed)
	default:
		c.warnTwoBoots(diags, "The former seed had no network configuration, so %s keeps its present one at the next boot. "+twoBoots)
	}
}

// updatedNetwork reports whether the previous seed image is known to have told cloud-init to apply the network
// configuration at each boot. The argument prior has the files of that image.
func (c Change) updatedNetwork(prior seed.Files) bool {
	hasCause := c.State.hasNetwork() || seed.SetsUpdates(prior) || c.State.IsImported()
	return hasCause && !c.State.IsOpaque() && seed.WhyNetworkStays(prior, c.Windows) == ""
}

func (m Model) namesDevices() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(m.Interfaces.Elements())), func(device attr.Value) bool { return text(attributes(device)["name"]) != "" })
}

func (c Change) warnNetworkStays(diags *diag.Diagnostics, format string, values ...any) {
	warn(diags, "The guest may keep its former network configuration", c.At, format, values...)
}

const postponed = "Changes of the network that were applied earlier, and never reached the guest, arrive too: check that the configured addresses are the ones that it should have."

const twoBoots = "The first boot with the new seed turns on updates of the network, and the second applies it. Reboot the guest once more yourself: reboot and reboot_required " +
	`cover only the first boot, and wait_for = "addresses" waits for a new address until the second. `

// warnTwoBoots warns that the guest applies the new network configuration only at its second boot. The argument format
// is the warning's detail, with one %s for the guest's name.
func (c Change) warnTwoBoots(diags *diag.Diagnostics, format string) {
	warn(diags, "The guest needs two boots to apply the seed's network", c.At, format, c.Guest)
}

// WarnFormerMACs warns if the seed's network configuration still refers to one of the given MAC addresses, which the
// guest no longer has after the apply.
func (c Change) WarnFormerMACs(macs []string, diags *diag.Diagnostics) {
	named, _ := networkText(c.Config.NetworkConfig, c.Config.NetworkConfigWO) // The attribute's validator reports an error.
	for _, each := range c.Config.network().Interfaces {
		named += " " + each.MAC
	}
	for _, mac := range macs {
		if strings.Contains(strings.ToLower(named), strings.ToLower(mac)) {
			warn(diags, "The seed names a former MAC address", c.At,
				"The seed configures the device with the MAC address %s, which changes, so %s would have no network on that device. Put the new address into the seed too.", mac, c.Guest)
		}
	}
}

// warnOfOlderFormat announces that a seed image with an opaque digest is rebuilt in the current format.
func (c Change) warnOfOlderFormat(files seed.Files, diags *diag.Diagnostics) {
	writesNetwork := c.Config.hasNetwork() && seed.WhyNetworkStays(files, c.Windows) == ""
	if c.OtherContents && !writesNetwork {
		return
	}
	detail := "The image is in an older format, and the apply writes it in the current one. That alone neither replaces nor restarts %s, and runs no user data again."
	if writesNetwork {
		detail += " From its second boot at the latest, the guest gets the seed's network at each boot, which undoes edits of cloud-init's network file. " + postponed
	}
	warn(diags, "The seed is rebuilt in the current format", c.At, detail, c.Guest)
}

func (m Model) userDataInputs() []attr.Value {
	return []attr.Value{m.UserData, m.UserDataBase64, m.UserDataWOVersion}
}

func (m Model) dataInputs() []attr.Value {
	return append(m.userDataInputs(), m.VendorData, m.VendorDataWOVersion)
}

func (m Model) networkInputs() []attr.Value {
	return append(m.networkConfigInputs(), m.Interfaces, m.DNS)
}

// MayChangeAddresses reports whether the new seed image may give a network device another address.
func (c Change) MayChangeAddresses() bool {
	return c.OtherContents && !sameValues(append(c.Config.networkConfigInputs(), c.Config.Interfaces), append(c.State.networkConfigInputs(), c.State.Interfaces))
}

func (c Change) changesNetwork() bool {
	if c.OtherMAC {
		return true
	}
	return c.OtherContents && !sameValues(c.Config.networkInputs(), c.State.networkInputs())
}

func (c Change) nextBoot(ctx context.Context, files seed.Files) NextBoot {
	boot := NextBoot{
		Guest: c.Guest, At: c.At, KeepHostKeys: KeepHostKeys, Renew: fmt.Sprintf("set %s to a new value", c.At.AtName("instance_id")),
	}
	if !c.Plan.VolumeID.IsUnknown() {
		return boot
	}
	if !c.State.IsImported() {
		boot.Before, boot.After = c.State.Login(), c.Config.Login()
		boot.followsKeys = !c.Windows && seed.CanFollowKeys(files)
		boot.NewPassword = isSet(c.Config.PasswordWOVersion) && !c.Config.PasswordWOVersion.Equal(c.State.PasswordWOVersion)
		boot.removesPassword = isSet(c.State.PasswordWOVersion) && c.Config.PasswordWOVersion.IsNull()
		boot.otherData = !sameValues(c.Config.dataInputs(), c.State.dataInputs())
	}
	before, after := c.State.InstanceID.ValueString(), c.plannedID(ctx, files)
	if isSet(c.State.MetaData) {
		before = seed.InstanceIDIn(c.State.MetaData.ValueString())
	}
	switch {
	case isSet(c.Config.MetaData) || isSet(c.Config.MetaDataWOVersion):
		boot.Renew, boot.KeepInstance = "change the instance-id in the meta data", "To run nothing again, keep the former instance-id in the meta data."
	case c.IsUnread, c.IsDisplaced:
		boot.KeepInstance = KeepCurrentInstance(c.At)
	case before != "":
		boot.KeepInstance = fmt.Sprintf("To run nothing again, set %s = %q.", c.At.AtName("instance_id"), before)
	}
	switch {
	case isSet(c.Config.MetaDataWOVersion) && c.Config.MetaDataWOVersion.Equal(c.State.MetaDataWOVersion):
	case before == "" && !c.OtherContents:
	case before == "" || after == "", c.IsDisplaced && (before != after || c.Config.derivesInstanceID()):
		boot.Instance = MaybeNewInstance
	case before != after:
		boot.Instance = NewInstance
	}
	return boot
}

// plannedID returns the instance ID that the guest will read, or "" if it is not known. It knows the ID in more cases
// than the planned state, which for example leaves the ID unknown if the seed has a write-only value.
func (c Change) plannedID(ctx context.Context, files seed.Files) string {
	m := c.Config
	switch {
	case isSet(m.MetaData) || isSet(m.MetaDataWOVersion):
		return seed.InstanceIDIn(files.MetaData)
	case isSet(m.InstanceID) || !c.Plan.InstanceID.IsUnknown():
		return c.Plan.InstanceID.ValueString()
	case m.hidesSecret() || !areKnown(ctx, append(m.instanceInputs(), m.UserDataWO, m.VendorDataWO)...):
		return ""
	}
	return m.instanceID(Context{Scope: c.Scope, Former: c.State}, files)
}
