package container

import (
	"regexp"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/guests"
	"terraform-provider-proxmox/internal/framework/settings"
)

// Ways in which an interface has its address.
const (
	methodDHCP   = "dhcp"
	methodManual = "manual"
	methodAuto   = "auto"
)

var networkGroup = &settings.Group{
	Name: "network", Slots: settings.Numbered("net"), Live: settings.AtOnce, InDevices: true,
	Doc: "The network interfaces, by slot (`net0` …). They come, go and change while the container runs.",
	Settings: []settings.Setting{
		{
			Name: "name", Live: settings.AtOnce, Place: settings.Prop{Name: "name"}, Kept: true,
			Form: settings.Text{Validators: []validator.String{stringvalidator.RegexMatches(regexp.MustCompile(`^[-_.A-Za-z0-9]+$`), "is the name of an interface such as eth0")}},
			Doc:  "Its name inside the container; `eth0` of `net0` and so on unless set.",
		},
		guests.DeprecatedAddresses("ipv4"), guests.DeprecatedAddresses("ipv6"),
		{
			Name: "mac_address", Live: settings.AtOnce, Place: settings.Prop{Name: "hwaddr"}, Kept: true, Filled: true,
			Form: settings.Text{Fold: strings.ToUpper, Validators: []validator.String{framework.MAC()}},
			Doc:  "The address. PVE gives each new interface one.",
		},
		{
			Name: "bridge", Live: settings.AtOnce, Place: settings.Prop{Name: "bridge"}, Kept: true,
			Form: settings.Text{Validators: []validator.String{stringvalidator.LengthAtLeast(1)}},
			Doc:  "The bridge or VNet that it is attached to; the provider's default unless set.",
		},
		{
			Name: "vlan", Live: settings.AtOnce, Place: settings.Prop{Name: "tag"}, Form: guests.VLAN,
			Doc: "The VLAN that the bridge puts it into.",
		},
		{
			Name: "trunks", Live: settings.AtOnce, Place: settings.Prop{Name: "trunks"},
			Form: settings.TextSet{Spelling: settings.SemicolonList, Validators: []validator.Set{setvalidator.ValueStringsAre(
				stringvalidator.RegexMatches(regexp.MustCompile(`^\d+$`), "is a VLAN such as 20"))}},
			Doc: "The VLANs that reach the container with their tags, such as `[\"10\", \"20\"]`; PVE takes no ranges here.",
		},
		{
			Name: "firewall", Live: settings.AtOnce, Place: settings.Prop{Name: "firewall"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether PVE's firewall filters it. PVE's default is `false`.",
		},
		{
			Name: "rate_mbps", Live: settings.AtOnce, Place: settings.Prop{Name: "rate"}, Form: settings.Number{},
			Doc: "The most that it may transfer, in MB per second; unlimited unless set.",
		},
		{
			Name: "mtu", Live: settings.Unnoticed, Place: settings.Prop{Name: "mtu"}, Form: settings.Integer{Least: 64, Most: 65535},
			Doc: "The size of its largest packet in bytes; the bridge's unless set. A change is in force from the next start on, which PVE does not tell.",
		},
		{
			Name: "link_down", Live: settings.AtOnce, Place: settings.Prop{Name: "link_down"}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the cable is pulled. PVE's default is `false`.",
		},
		{
			Name: "host_managed", Live: settings.AtOnce, Place: settings.Prop{Name: "host-managed"}, Form: settings.Boolean{}, Since: "9.1",
			Doc: "Whether the node sees to the addresses, DHCP included, for a container that has nothing to do so itself, from PVE 9.1 on. " +
				"PVE turns it on for the interfaces with which a container is made from an OCI image; it does no SLAAC.",
		},
	},
	Groups: guests.AddressGroups(
		guests.Methods{Names: []string{methodDHCP, methodManual}, Doc: "`dhcp`, or `manual`: the container sees to it itself."},
		guests.Methods{Names: []string{methodDHCP, methodAuto, methodManual}, Doc: "`dhcp`, `auto` (SLAAC), or `manual`."},
	),
}
