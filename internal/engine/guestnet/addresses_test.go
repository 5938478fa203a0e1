package guestnet

import (
	"net/netip"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

func nic(mac string, ipv4, ipv6 []string) attr.Value {
	return types.ObjectValueMust(ElementType.AttrTypes, map[string]attr.Value{
		"mac": types.StringValue(mac), InterfaceName: types.StringNull(),
		"ipv4": types.ListValueMust(types.StringType, settings.Texts(ipv4)),
		"ipv6": types.ListValueMust(types.StringType, settings.Texts(ipv6)),
	})
}

func TestAddressOrderAndStaleFallback(t *testing.T) {
	t.Parallel()
	reported := FoundAddresses{Slots: map[string][]netip.Prefix{"net0": prefixes("10.0.0.10/24", "10.0.0.9/24", "10.0.0.2/32", "127.0.0.1/8", "fe80::1/64", "ff02::1/128", "2001:db8::5/64")}}
	configured := FoundAddresses{Slots: reported.Slots, Given: map[string]Addressing{"net0": ParseAddressing("10.0.0.9/24", "")}}
	stale := ConfiguredAddresses(map[string]Addressing{"net0": ParseAddressing("10.0.0.7/24", "auto")})
	stale.Stale = true
	for name, test := range map[string]struct {
		found      FoundAddresses
		last, want attr.Value
	}{
		"reported addresses in order, floating ones last": {
			reported, nic("", []string{"10.0.0.1"}, nil), nic("AA", []string{"10.0.0.10", "10.0.0.9", "10.0.0.2"}, []string{"2001:db8::5"}),
		},
		"configured address first":                {configured, nil, nic("AA", []string{"10.0.0.9", "10.0.0.10", "10.0.0.2"}, []string{"2001:db8::5"})},
		"stale: last known addresses":             {stale, nic("AA", []string{"10.0.0.5"}, nil), nic("AA", []string{"10.0.0.5"}, nil)},
		"stale, none known: configured addresses": {stale, nic("AA", nil, nil), nic("AA", []string{"10.0.0.7"}, nil)},
	} {
		if got := test.found.Element("net0", "AA", test.last); !got.Equal(test.want) {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}

func TestSettleAddressesFillsOnlyUnknowns(t *testing.T) {
	t.Parallel()
	unknown := types.ListUnknown(types.StringType)
	before, now := nic("AA", []string{"10.0.0.5"}, nil), nic("BB", []string{"10.0.0.6"}, []string{"2001:db8::6"})
	partly := types.ObjectValueMust(ElementType.AttrTypes, map[string]attr.Value{"mac": types.StringValue("AA"), InterfaceName: types.StringUnknown(), "ipv4": unknown, "ipv6": unknown})
	nothing := types.ObjectValueMust(ElementType.AttrTypes, map[string]attr.Value{
		"mac": types.StringValue("AA"), InterfaceName: types.StringNull(), "ipv4": types.ListNull(types.StringType), "ipv6": types.ListNull(types.StringType),
	})
	for name, test := range map[string]struct{ planned, actual, want map[string]attr.Value }{
		"planned values are kept": {
			map[string]attr.Value{"net0": before}, map[string]attr.Value{"net0": now}, map[string]attr.Value{"net0": before},
		},
		"unknown values are filled in": {
			map[string]attr.Value{"net0": partly}, map[string]attr.Value{"net0": now}, map[string]attr.Value{"net0": nic("AA", []string{"10.0.0.6"}, []string{"2001:db8::6"})},
		},
		"a removed device has no addresses, an added one is left out": {
			map[string]attr.Value{"net0": partly}, map[string]attr.Value{"net1": now}, map[string]attr.Value{"net0": nothing},
		},
	} {
		got := types.MapValueMust(ElementType, Settle(test.planned, test.actual))
		if want := types.MapValueMust(ElementType, test.want); !got.Equal(want) {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

func prefixes(texts ...string) []netip.Prefix {
	var all []netip.Prefix
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

func TestMissingAddressesAreNamed(t *testing.T) {
	t.Parallel()
	const noIPv4, noIPv6 = "net0 has no IPv4 address from DHCP", "net0 has no IPv6 address from SLAAC or DHCPv6"
	for name, test := range map[string]struct {
		ipv4, ipv6 string
		reported   string
		want       string
	}{
		"nothing configured or reported": {"", "", "fe80::1/64", "no network device has an IPv4 address"},
		"nothing configured":             {"", "", "10.0.0.5/24", ""},
		"no lease yet":                   {"dhcp", "", "2001:db8::5/64", noIPv4},
		"both families are missing":      {"dhcp", "dhcp", "fe80::1/64", noIPv4 + ", and " + noIPv6},
		"leased":                         {"dhcp", "", "10.0.0.5/24", ""},
		"one family is missing":          {"dhcp", "auto", "10.0.0.5/24", noIPv6},
		"SLAAC, link-local only":         {"", "auto", "fe80::1/64", noIPv6},
		"SLAAC, IPv4 only":               {"", "auto", "10.0.0.5/24", noIPv6},
		"SLAAC":                          {"", "auto", "2001:db8::5/64", ""},
		"another address":                {"10.0.0.6/24", "", "10.0.0.5/24", "net0 does not have the address 10.0.0.6"},
		"the static address":             {"10.0.0.5/24", "", "10.0.0.5/24", ""},
	} {
		found := FoundAddresses{Slots: map[string][]netip.Prefix{"net0": prefixes(test.reported)}}
		if test.ipv4 != "" || test.ipv6 != "" {
			found.Given = map[string]Addressing{"net0": ParseAddressing(test.ipv4, test.ipv6)}
		}
		if got := Expect(found.Given, nil).Missing(found); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
