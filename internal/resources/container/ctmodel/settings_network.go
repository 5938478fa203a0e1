package ctmodel

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Addressing methods of an interface.
const (
	methodDHCP   = "dhcp"
	methodManual = "manual"
	methodAuto   = "auto"
)

// NetworkGroup is the network attribute.
var NetworkGroup = &settings.Group{
	Name: "network", Slots: settings.Numbered("net"), Live: settings.Immediate, InDevices: true,
	Doc: "The network interfaces, by slot (`net0` …). They can be added, changed and removed while the container runs. " +
		"DHCP starts and ends only with a restart, also on a new or renamed interface, unless that is `host_managed`. So does a change to or from SLAAC, and a new prefix length of an IPv6 address. " +
		"After a change of `bridge` or `vlan`, an interface keeps its address from DHCP or SLAAC until a restart. " +
		"Of several gateways, that of the lowest slot gets the default route.",
	Settings: []settings.Setting{
		{
			Name: "name", Place: settings.Prop{Name: "name"}, Policy: settings.RevertIfKnown,
			Form: settings.Text{Validators: []validator.String{validators.RegexMatches(lazyregexp.New(`^[-_.A-Za-z0-9]+$`), "must be an interface name such as eth0")}},
			Live: settings.Immediate,
			Doc:  "The interface name inside the container. Defaults to `eth0` for `net0`, and so on.",
		},
		{
			Name: "mac_address", Place: settings.Prop{Name: "hwaddr"}, Policy: settings.Keep,
			Form: settings.Text{Fold: strings.ToUpper, Validators: []validator.String{validators.MAC()}},
			Live: settings.Immediate, Filled: true,
			Doc: "The MAC address. Defaults to one that Proxmox VE generates.",
		},
		{
			Name: "bridge", Place: settings.Prop{Name: "bridge"}, Policy: settings.RevertIfKnown,
			Form: settings.Text{Validators: []validator.String{stringvalidator.LengthAtLeast(1)}},
			Live: settings.Immediate,
			Doc:  "The bridge or VNet to attach to. Defaults to the provider's `defaults.bridge`.",
		},
		{
			Name: "vlan", Place: settings.Prop{Name: "tag"}, Form: guestschema.VLAN,
			Live: settings.Immediate,
			Doc:  "The VLAN tag, or `0` for none. If it is omitted, a clone keeps the tag of its source. " + guestschema.VLANRequirement,
		},
		{
			Name: "trunks", Place: settings.Prop{Name: "trunks"},
			Form: settings.TextSet{Spelling: settings.SemicolonList, Validators: []validator.Set{setvalidator.ValueStringsAre(
				validators.RegexMatches(lazyregexp.New(`^\d+$`), "must be a VLAN ID such as 20"))}},
			Doc: "The VLAN IDs whose traffic reaches the container with its tags (VLAN trunks), such as `[\"10\", \"20\"]`. Ranges are not supported. " + guestschema.TrunksRequirement,
		},
		{
			Name: "firewall", Place: settings.Prop{Name: "firewall"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Live: settings.Immediate,
			Doc:  "Whether the Proxmox VE firewall filters this interface.",
		},
		{
			Name: "rate_mbps", Place: settings.Prop{Name: "rate"}, Form: settings.Number{},
			Live: settings.Immediate,
			Doc:  "The rate limit in megabytes per second, not megabits: `125` is 1 Gbit/s. Defaults to unlimited.",
		},
		{
			Name: "mtu", Place: settings.Prop{Name: "mtu"}, Form: settings.Integer{Least: 64, Most: 65535},
			Doc: "The MTU in bytes. Defaults to the bridge's MTU.",
		},
		{
			Name: "link_down", Place: settings.Prop{Name: "link_down"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Live: settings.Immediate,
			Doc:  "Whether the link is disconnected.",
		},
		{
			Name: "host_managed", Place: settings.Prop{Name: "host-managed"}, Form: settings.Boolean{}, Since: "9.1", Initial: initialHostManaged,
			Doc: "Whether the node configures the addresses, including DHCP, for a container without its own network management. Requires PVE 9.1. " +
				"Defaults to `true` for each new interface of a container that runs the entrypoint of an OCI image. SLAAC is not supported.",
		},
	},
	Groups: guestschema.AddressGroups(settings.Immediate,
		guestschema.Methods{Names: []string{methodDHCP, methodManual}, Doc: "`dhcp`, or `manual` to configure the address inside the container."},
		guestschema.Methods{Names: []string{methodDHCP, methodAuto, methodManual}, Doc: "`dhcp`, `auto` (SLAAC), or `manual`."},
	),
}
