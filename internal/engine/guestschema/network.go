package guestschema

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// These sentences are part of the descriptions of vlan and trunks, and name the bridges that support each attribute.
const (
	VLANRequirement   = "It needs a bridge that has a port or is VLAN-aware, or a VLAN-aware VNet."
	TrunksRequirement = "They need a VLAN-aware bridge or VNet, or Open vSwitch."
)

// VLAN is the type and range of a network device's VLAN tag. 0 means no tag.
var VLAN = settings.Integer{Most: 4094, ZeroIsUnset: true}

// Methods are the addressing methods of an interface other than "static".
type Methods struct {
	Names []string
	// Doc lists the methods in the description of the method attribute, where it follows the method "static".
	Doc string
}

// AddressGroups returns the nested attributes ipv4 and ipv6 of an interface, which PVE stores in the property string of
// the interface's slot. The argument live specifies when a change takes effect.
func AddressGroups(live settings.Live, ipv4, ipv6 Methods) []*settings.Group {
	return []*settings.Group{
		addressGroup(live, "ipv4", "IPv4", "10.0.0.11/24", "", validators.IPv4CIDR(), validators.IPv4(), ipv4),
		addressGroup(live, "ipv6", "IPv6", "2001:db8::11/64", "6", validators.IPv6CIDR(), validators.IPv6(), ipv6),
	}
}

func addressGroup(live settings.Live, name, title, example, suffix string, address, gateway validator.String, methods Methods) *settings.Group {
	ip, gw := settings.Prop{Name: "ip" + suffix}, "gw"+suffix
	static := settings.IPAddress{Prop: ip}
	if isOfVM := live == settings.AtCloudInit; isOfVM {
		static.Gateway = gw
	}
	return &settings.Group{
		Name: name, Arrange: arrangeAddress, Doc: "The " + title + " address.",
		Settings: []settings.Setting{
			{
				Name: "address", Place: static, Form: settings.Text{Validators: []validator.String{address}},
				Live: live,
				Doc:  "A static address with its prefix length, such as `" + example + "`.",
			},
			{
				Name: "gateway", Place: settings.Prop{Name: gw}, Form: settings.Text{Validators: []validator.String{gateway}},
				Live: live,
				Doc:  "The gateway. For a VM it requires a static address.",
			},
			{
				Name: "method", Place: settings.IPMethod{Prop: ip, Gateway: gw, Others: methods.Names},
				Form: settings.Choice(append([]string{settings.MethodStatic}, methods.Names...)...),
				Live: live,
				Doc:  "How the address is assigned: `static`, which an `address` implies, " + methods.Doc,
			},
		},
	}
}

// arrangeAddress keeps imported values from contradicting the configuration: a configured address
// implies the static method, and any other configured method clears the address and gateway.
func arrangeAddress(config, planned, _ map[string]attr.Value) {
	method := config["method"]
	switch {
	case !settings.IsNull(config["address"]) && settings.IsNull(method):
		if settings.TextOf(planned["method"]) != settings.MethodStatic {
			planned["method"] = types.StringNull()
		}
	case settings.IsKnown(method) && settings.TextOf(method) != settings.MethodStatic && settings.IsNull(config["address"]):
		planned["address"] = types.StringNull()
		if settings.IsNull(config["gateway"]) {
			planned["gateway"] = types.StringNull()
		}
	}
}
