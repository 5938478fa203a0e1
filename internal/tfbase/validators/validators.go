// Package validators provides attribute validators for the names, addresses and keys that Proxmox
// VE accepts.
package validators

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/textfile"
)

// MinVMID and MaxVMID are the limits of PVE's pve-vmid format.
const (
	MinVMID = 100
	MaxVMID = 999_999_999
)

// VMID accepts a valid guest ID.
func VMID() validator.Int64 {
	return int64validator.Between(MinVMID, MaxVMID)
}

// DNSName accepts a valid VM name: dot-separated labels of letters, digits and inner hyphens.
func DNSName() validator.String {
	return matching("a DNS name: letters, digits and hyphens, with dots between labels", dnsName.MatchString)
}

// DNSNames accepts DNS names that are separated by single spaces.
func DNSNames() validator.String {
	return matching("a DNS name: letters, digits and hyphens, with dots between labels; or several, separated by single spaces", func(text string) bool {
		return !slices.ContainsFunc(strings.Split(text, " "), func(name string) bool { return !dnsName.MatchString(name) })
	})
}

// NodeName accepts the name of a node: one DNS label.
func NodeName() validator.String {
	return matching("a node's name: letters, digits and inner hyphens", nodeName.MatchString)
}

// StorageName accepts a storage ID.
func StorageName() validator.String {
	return matching("a storage's name: letters, digits, hyphens, underscores and dots, beginning with a letter", storageName.MatchString)
}

// ConfigName accepts the name of a section in one of PVE's configuration files, such as a job.
func ConfigName() validator.String {
	return matching("a letter, then one or more letters, digits, hyphens or underscores", configName.MatchString)
}

// PoolName accepts a pool ID. Pools can be nested up to three levels, separated by slashes.
func PoolName() validator.String {
	return matching(poolNameForm, poolName.MatchString)
}

// PoolNameOrNone is like [PoolName], and also accepts "".
func PoolNameOrNone() validator.String {
	return matching(`"" or `+poolNameForm, func(name string) bool { return name == "" || poolName.MatchString(name) })
}

const poolNameForm = "a pool's name: letters, digits, hyphens, underscores and dots, at most three levels with slashes between them"

// Tag accepts one tag.
func Tag() validator.String {
	return matching("a tag: letters, digits, underscores, and after the first character also hyphens, dots and plus signs", tag.MatchString)
}

// Slot accepts the slots that PVE provides for a kind of device.
func Slot(slots guestconfig.Slots) validator.String {
	return matching("a slot: "+slots.String(), slots.Accepts)
}

// MAC accepts a unicast MAC address: six colon-separated pairs of hexadecimal digits. PVE rejects
// multicast addresses.
func MAC() validator.String {
	return matching("a unicast MAC address, such as \"BC:24:11:00:00:01\"", func(s string) bool {
		mac, err := net.ParseMAC(s)
		isSixPairs := err == nil && len(mac) == 6 && strings.Count(s, ":") == 5
		return isSixPairs && mac[0]&1 == 0
	})
}

// IPv4CIDR accepts an IPv4 address with its prefix length.
func IPv4CIDR() validator.String {
	return address(`an IPv4 address with its prefix length, such as "10.0.0.11/24"`, func(s string) bool {
		prefix, err := netip.ParsePrefix(s)
		return err == nil && prefix.Addr().Is4()
	})
}

// IPv6CIDR accepts an IPv6 address with its prefix length.
func IPv6CIDR() validator.String {
	return address(`an IPv6 address with its prefix length, such as "2001:db8::11/64"`, func(s string) bool {
		prefix, err := netip.ParsePrefix(s)
		return err == nil && prefix.Addr().Is6()
	})
}

// IPv4 accepts an IPv4 address.
func IPv4() validator.String {
	return matching("an IPv4 address", func(s string) bool {
		address, err := netip.ParseAddr(s)
		return err == nil && address.Is4()
	})
}

// IPv6 accepts an IPv6 address without a zone.
func IPv6() validator.String {
	return matching("an IPv6 address", func(s string) bool {
		address, err := netip.ParseAddr(s)
		return err == nil && address.Is6() && address.Zone() == ""
	})
}

// IP accepts an address of either family without a zone.
func IP() validator.String {
	return matching("an IP address", func(s string) bool {
		address, err := netip.ParseAddr(s)
		return err == nil && address.Zone() == ""
	})
}

// Duration accepts a non-negative duration in Go's notation.
func Duration() validator.String {
	return matching(`a duration, such as "90s" or "5m"`, func(s string) bool {
		duration, err := time.ParseDuration(s)
		return err == nil && duration >= 0
	})
}

var (
	dnsName     = lazyregexp.New(`^` + dnsLabel + `(\.` + dnsLabel + `)*$`)
	nodeName    = lazyregexp.New(`^` + dnsLabel + `$`)
	storageName = lazyregexp.New(`^[A-Za-z][A-Za-z0-9._-]*[A-Za-z0-9]$`)
	configName  = lazyregexp.New(`^[A-Za-z][A-Za-z0-9_-]+$`)
	poolName    = lazyregexp.New(`^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+){0,2}$`)
	tag         = lazyregexp.New(`^[A-Za-z0-9_][A-Za-z0-9_.+-]*$`)
)

const dnsLabel = `[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?`

// matching returns a string validator that uses the accepts function.
func matching(want string, accepts func(string) bool) validator.String {
	return textValidator{want: want, accepts: accepts}
}

// address returns a validator for an interface's address. If the value is a method such as "dhcp",
// the error points to the method attribute.
func address(want string, accepts func(string) bool) validator.String {
	return textValidator{want: want, accepts: accepts, methods: []string{"dhcp", "auto", "manual"}}
}

type textValidator struct {
	want    string
	accepts func(string) bool
	// methods are values that belong in the sibling method attribute.
	methods []string
}

func (v textValidator) Description(context.Context) string {
	return "must be " + v.want
}

func (v textValidator) MarkdownDescription(ctx context.Context) string {
	return v.Description(ctx)
}

func (v textValidator) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if req.ConfigValue.IsNull() || req.ConfigValue.IsUnknown() {
		return
	}
	value := req.ConfigValue.ValueString()
	if v.accepts(value) {
		return
	}
	if textfile.HasPrivateKey(value) {
		AddPrivateKeyError(&resp.Diagnostics, req.Path, "It must be "+v.want+".")
		return
	}
	detail := fmt.Sprintf("%s must be %s; %q is not.", req.Path, v.want, value)
	if slices.Contains(v.methods, value) {
		detail = fmt.Sprintf("%q is a method, not an address. Write method = %q instead of address = %q.", value, value, value)
	}
	resp.Diagnostics.AddAttributeError(req.Path, "Invalid value", detail)
}
