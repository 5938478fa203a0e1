package vmsettings

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// DefaultModel is the default model of a network device.
const DefaultModel = "virtio"

// Methods by which cloud-init configures an interface's address.
const (
	methodDHCP = "dhcp"
	methodAuto = "auto"
)

// NetworkGroup is the attribute for network interfaces.
var NetworkGroup = &settings.Group{
	Name: "network", Slots: settings.Numbered("net"), Live: settings.HotplugNetwork, InDevices: true,
	Doc: "The network devices, by slot (`net0` …). A slot that the template has configures that device; any other slot adds one. Slots that are not listed are left unchanged.",
	Settings: []settings.Setting{
		{
			Name: "model", Place: nicModel{}, Absent: types.StringValue(DefaultModel),
			Form: settings.Choice("virtio", "e1000", "e1000e", "e1000-82540em", "e1000-82544gc", "e1000-82545em", "rtl8139", "vmxnet3",
				"i82551", "i82557b", "i82559er", "ne2k_isa", "ne2k_pci", "pcnet"),
			Live: settings.HotplugNetwork,
			Doc:  "The emulated network card model.",
		},
		{
			Name: "mac_address", Place: NICMAC{}, Policy: settings.Keep,
			Form: settings.Text{Fold: strings.ToUpper, Validators: []validator.String{validators.MAC()}},
			Live: settings.HotplugNetwork, Filled: true,
			Doc: "The MAC address. If omitted, PVE generates one for a new device.",
		},
		{
			Name: "bridge", Place: settings.Prop{Name: "bridge"}, Policy: settings.RevertIfKnown,
			Form: settings.Text{Validators: []validator.String{stringvalidator.LengthAtLeast(1)}},
			Live: settings.Immediate,
			Doc:  "The bridge or VNet to attach the device to. For a new device, defaults to the provider's `defaults.bridge`.",
		},
		{
			Name: "vlan", Place: settings.Prop{Name: "tag"}, Form: guestschema.VLAN,
			Live: settings.Immediate,
			Doc:  "The VLAN tag of the device's traffic, or `0` for none. If it is omitted, a clone keeps the tag of its template. " + guestschema.VLANRequirement,
		},
		{
			Name: "trunks", Place: settings.Prop{Name: "trunks"},
			Form: settings.TextSet{Spelling: settings.SemicolonList, Validators: []validator.Set{setvalidator.ValueStringsAre(
				validators.RegexMatches(lazyregexp.New(`^\d+(-\d+)?$`), "must be a VLAN or a range such as 20-29"))}},
			Live: settings.Immediate,
			Doc:  "The VLAN trunks that are passed to the guest tagged, such as `[\"10\", \"20-29\"]`. " + guestschema.TrunksRequirement,
		},
		{
			Name: "firewall", Place: settings.Prop{Name: "firewall"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Live: settings.Immediate,
			Doc:  "Whether PVE's firewall filters the device's traffic.",
		},
		{
			Name: "link_down", Place: settings.Prop{Name: "link_down"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Live: settings.Immediate,
			Doc:  "Whether the link is disconnected, as if the cable were unplugged.",
		},
		{
			Name: "rate_mbps", Place: settings.Prop{Name: "rate"}, Form: settings.Number{},
			Live: settings.Immediate,
			Doc:  "The rate limit in megabytes per second, not megabits: `125` is 1 Gbit/s.",
		},
		{
			Name: "mtu", Place: settings.Prop{Name: "mtu"}, Form: settings.Integer{Least: 1, Most: 65520},
			Live: settings.HotplugNetwork,
			Doc:  "The MTU; `virtio` only. 1 inherits the bridge's MTU.",
		},
		{
			Name: "queues", Place: settings.Prop{Name: "queues"}, Form: settings.Integer{Most: 64},
			Live: settings.HotplugNetwork,
			Doc:  "The number of packet queues (multiqueue).",
		},
		{
			Name: "host_tunnel", Place: settings.Prop{Name: "host-tunnel"}, Form: settings.Boolean{}, Since: "9.2",
			Live: settings.AtRestartUnlisted,
			Doc:  "Whether to offload UDP tunnel segmentation to the node; `virtio` only. If omitted, the machine version decides.",
		},
	},
}

// CloudInitGroup is the attribute for cloud-init.
var CloudInitGroup = &settings.Group{
	Name: "cloud_init", Presence: true, InDevices: true, // Its drive is listed in devices.
	Doc: "PVE's built-in cloud-init settings. A cloud-init drive is added if the template has none. " +
		"A change regenerates the drive and takes effect at the next boot, at which cloud-init also creates new SSH host keys and, unless `upgrade` is `false`, upgrades all packages. " +
		"Until then `reboot_required` lists it; only `reboot = \"auto-cloud-init\"` reboots the VM for it. " +
		"The data source `proxmox_vm` shows the values inherited from the template.",
	Settings: []settings.Setting{
		{
			Name: "user", Key: "ciuser", Place: settings.Whole{},
			Form: settings.Text{Stored: settings.OneLine | settings.Bytes, Validators: []validator.String{stringvalidator.LengthAtLeast(1)}},
			Live: settings.AtCloudInit,
			Doc:  "The user to create instead of the image's default user.",
		},
		{
			Name: "ssh_keys", Key: "sshkeys", Place: settings.Whole{},
			Form: settings.TextList{Spelling: settings.KeyList, Validators: []validator.List{listvalidator.ValueStringsAre(validators.SSHKeys()), validators.SomeSSHKey()}},
			Live: settings.AtCloudInit,
			Doc: "The user's public SSH keys. An element may contain several, one per line, with blank lines and comments between them. " +
				"A key that you remove stays valid in a VM until you [revoke it](../guides/seeds.md#revoke-a-key), so that edit fails the VM's plan by default.",
		},
		{
			Name: "upgrade", Key: "ciupgrade", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Live: settings.AtCloudInit,
			Doc:  "Whether all packages are upgraded at the first boot, and at the next boot after each change of `cloud_init` or of the VM's name.",
		},
		{
			Name: "type", Key: "citype", Place: settings.Whole{}, Form: settings.Choice("nocloud", "configdrive2", "opennebula"),
			Live: settings.AtCloudInit, Implied: impliedCloudInitType,
			Doc: "The cloud-init data format. Defaults to `nocloud`, or to `configdrive2` for Windows.",
		},
		{
			Name: DriveSlotName, Source: settings.Local, Form: settings.Text{Validators: []validator.String{validators.Slot(guestconfig.DiskSlots)}},
			Doc: "The slot of the cloud-init drive, such as `scsi1` for images without IDE drivers. Defaults to the template's, or the first free one of " +
				"`ide2`, `ide0`, `ide1` and `ide3`; for an ARM VM, and for a template with `customize` and q35 or UEFI, to `scsi30`. A change needs a stopped VM, or `reboot = \"auto\"`.",
		},
		{
			Name: DriveStorageName, Source: settings.Local, Form: settings.Text{Validators: []validator.String{validators.StorageName()}},
			Doc: "The storage of the cloud-init drive. Defaults to the VM's `storage`. A change needs a stopped VM, or `reboot = \"auto\"`.",
		},
		{
			Name: "password_wo", Source: settings.Secret,
			Form: settings.Text{Validators: []validator.String{stringvalidator.LengthAtLeast(1), validators.Password()}},
			Live: settings.AtCloudInit,
			Doc: "The user's password, or a hash from `openssl passwd -6`, but not one of yescrypt or `$2b$`. Write-only: it is never stored in the state or plan. " +
				"If an imported VM already has a password, adding this attribute does not overwrite it. If you remove the attribute, the next change of `cloud_init`, such as of `password_wo_version`, deletes the password.",
		},
		{
			Name: "password_wo_version", Source: settings.Local, Form: settings.Integer{},
			Imported: types.Int64Value(0),
			Doc:      "Change it to set `password_wo` again. It is 0 after an import. If an update fails after it has tried to replace or delete a password, the state gets a negative version, so that the next apply writes the password again.",
		},
	},
	Groups: []*settings.Group{
		{
			Name: "custom",
			Doc: "Custom snippets (`cicustom`) that replace the files that PVE generates, such as `local:snippets/user.yaml`. " +
				"They must already be on the VM's node, because PVE's API cannot upload snippets. An empty string removes the snippet that the VM inherits from its template. Since 9.2.22, PVE requires [a privilege](../guides/tokens-and-privileges.md#snippets) on their storage. `seed` works without them.",
			Settings: []settings.Setting{
				snippetSetting("user", "The user data snippet. It overrides `user`, `password_wo` and `ssh_keys`."),
				snippetSetting("network", "The network configuration snippet. It overrides `interfaces` and `dns`."),
				snippetSetting("vendor", "The vendor data snippet."),
				snippetSetting("meta", "The metadata snippet."),
			},
		},
		{
			Name: "dns",
			Doc:  "The DNS settings. If none are set, PVE uses the node's.",
			Settings: []settings.Setting{
				{
					Name: "servers", Key: "nameserver", Place: settings.Whole{},
					Form: settings.TextList{Spelling: settings.BlankList, Validators: []validator.List{listvalidator.ValueStringsAre(validators.IP())}},
					Live: settings.AtCloudInit,
					Doc:  "The name servers' addresses.",
				},
				{
					Name: "domain", Key: "searchdomain", Place: settings.Whole{},
					Form: settings.Text{Stored: settings.OneLine | settings.Bytes, Validators: []validator.String{stringvalidator.LengthAtLeast(1)}},
					Live: settings.AtCloudInit,
					Doc:  "The search domain.",
				},
			},
		},
		{
			Name: "interfaces", Slots: InterfaceSlots, Live: settings.AtCloudInit,
			Doc: "The IP configuration, by network device (`net0` …).",
			Groups: guestschema.AddressGroups(settings.AtCloudInit,
				guestschema.Methods{Names: []string{methodDHCP}, Doc: "or `dhcp`."},
				guestschema.Methods{Names: []string{methodDHCP, methodAuto}, Doc: "`dhcp`, or `auto` (SLAAC)."},
			),
		},
	},
}

// InterfaceSlots are the slots for the IP configuration of the network devices.
var InterfaceSlots = &settings.Slots{Names: guestconfig.NetworkSlots, Key: "ipconfig", MayBeEmpty: true}

func snippetSetting(name, doc string) settings.Setting {
	return settings.Setting{
		Name: name, Key: "cicustom", Place: settings.Prop{Name: name}, Doc: doc,
		Form: settings.Text{Stored: settings.OneLine | settings.ASCII, Validators: []validator.String{validators.RegexMatches(snippetForm, "must be the volume id of a snippet, such as local:snippets/user.yaml, or empty for none")}},
		Live: settings.AtCloudInit,
	}
}

var snippetForm = lazyregexp.New(`^([A-Za-z][A-Za-z0-9._-]*:snippets/[^/,\s]+)?$`)

// The attributes of cloud_init that set the location of its drive.
const (
	DriveSlotName    = "drive_slot"
	DriveStorageName = "drive_storage"
)
