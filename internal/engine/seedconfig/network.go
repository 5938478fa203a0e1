package seedconfig

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/seed"
)

// network returns the known parts of the configured network. Its interfaces are named by their keys.
func (m Model) network() seed.Network {
	network, elements := seed.Network{Resolver: m.resolver()}, m.Interfaces.Elements()
	ip := func(family attr.Value) seed.IP {
		fields := attributes(family)
		method := text(fields["method"])
		return seed.IP{Address: text(fields["address"]), Gateway: text(fields["gateway"]), DHCP: method == methodDHCP, Auto: method == methodAuto}
	}
	for _, key := range slices.Sorted(maps.Keys(elements)) {
		if device := attributes(elements[key]); !elements[key].IsNull() {
			network.Interfaces = append(network.Interfaces, seed.Interface{Name: key, MAC: text(device["mac_address"]), IPv4: ip(device["ipv4"]), IPv6: ip(device["ipv6"])})
		}
	}
	return network
}

// resolver returns the configured DNS settings.
func (m Model) resolver() seed.Resolver {
	dns := m.DNS.Attributes()
	return seed.Resolver{Servers: settings.ItemsOf(dns["servers"]), Search: strings.Fields(text(dns["domain"]))}
}

// networkIn is like [Model.network], but with the names and MAC addresses that the interfaces have in the guest.
func (m Model) networkIn(c Context) seed.Network {
	network := m.network()
	for i := range network.Interfaces {
		each := &network.Interfaces[i]
		if key := each.Name; c.MACs != nil {
			each.Name, each.MAC = nameInGuest(key, m.Interfaces.Elements()[key]), c.MACs[key]
		}
		each.MAC = strings.ToLower(each.MAC)
	}
	return network
}

// nameInGuest returns the name of a VM's interface, given its slot.
func nameInGuest(slot string, device attr.Value) string {
	return cmp.Or(text(attributes(device)["name"]), "eth"+strings.TrimPrefix(slot, "net"))
}

func (m Model) networkConfigInputs() []attr.Value {
	return []attr.Value{m.NetworkConfig, m.NetworkConfigWOVersion}
}

// hasNetwork reports whether a configuration or a state has a network configuration.
func (m Model) hasNetwork() bool {
	return isSet(m.Interfaces) || slices.ContainsFunc(m.networkConfigInputs(), isSet)
}

// networkConfig renders the interfaces as a network configuration.
func (m Model) networkConfig(c Context, system seed.System) (string, error) {
	network := m.networkIn(c)
	if i := slices.IndexFunc(network.Interfaces, func(each seed.Interface) bool { return each.MAC == "" }); i >= 0 {
		return "", fmt.Errorf("the guest has no network device %s", m.network().Interfaces[i].Name)
	}
	if len(network.Servers) == 0 {
		network.Servers = c.NodeResolver.Servers
	}
	if len(network.Search) == 0 {
		network.Search = c.NodeResolver.Search
	}
	return network.Config(system)
}

// errNetworkForm means that a network configuration is neither a string nor an object.
var errNetworkForm = errors.New("a network configuration must be an object or a YAML string")

// networkText returns the first network configuration that is set, as text. It returns "" if none
// is set or it is unknown.
func networkText(values ...types.Dynamic) (string, error) {
	for _, value := range values {
		switch given := value.UnderlyingValue().(type) {
		case nil:
		case types.String:
			return given.ValueString(), nil
		case types.Object, types.Map:
			return seed.YAML(plain(given))
		default:
			return "", errNetworkForm
		}
	}
	return "", nil
}

// plain converts a Terraform value to plain Go values. Null attributes are omitted.
func plain(value attr.Value) any {
	if value == nil || value.IsNull() || value.IsUnknown() {
		return nil
	}
	switch v := value.(type) {
	case types.String:
		return v.ValueString()
	case types.Bool:
		return v.ValueBool()
	case types.Number:
		return number(v.ValueBigFloat())
	case types.Object:
		return plainMap(v.Attributes())
	case types.Map:
		return plainMap(v.Elements())
	case types.Tuple:
		return plainList(v.Elements())
	case types.List:
		return plainList(v.Elements())
	case types.Set:
		return plainList(v.Elements())
	case types.Dynamic:
		return plain(v.UnderlyingValue())
	}
	return nil
}

func plainMap(values map[string]attr.Value) map[string]any {
	out := map[string]any{}
	for key, value := range values {
		if !value.IsNull() {
			out[key] = plain(value)
		}
	}
	return out
}

func plainList(values []attr.Value) []any {
	out := []any{}
	for _, value := range values {
		out = append(out, plain(value))
	}
	return out
}

func number(n *big.Float) any {
	if whole, accuracy := n.Int64(); accuracy == big.Exact {
		return whole
	}
	fraction, _ := n.Float64()
	return fraction
}
