package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The placeholders of ready_url and of the hooks.
const (
	NamePlaceholder    = "{name}"
	AddressPlaceholder = "{address}"
)

var (
	// placeholder also matches a shell's ${name}, which is left as it is.
	placeholder = lazyregexp.New(`\$?\{(name|address)\}`)
	// addressAsHost matches a URL up to the placeholder that is its host.
	addressAsHost = lazyregexp.New(`^[^/?#]*//([^/?#]*@)?\{address\}`)
	// plainName matches the names that PVE accepts, which need no quoting in a URL or a shell.
	plainName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9.-]*$`)
	// staticAddress matches an address in a container's network device or a VM's ipconfig.
	staticAddress = lazyregexp.New(`(?:^|,)ip6?=([^,]+)`)
	macAddress    = lazyregexp.New(`(?i)=([0-9a-f]{2}(?::[0-9a-f]{2}){5})(?:,|$)`)
)

// errNoValue reports a guest that lacks what a placeholder stands for.
var errNoValue = errors.New("the guest has no value")

// Values are what the placeholders stand for.
type Values struct {
	Name    string
	Address netip.Addr
}

// Uses reports whether one of the texts has the placeholder.
func Uses(wanted string, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return slices.Contains(placeholder.FindAllString(text, -1), wanted) })
}

// In returns text with its placeholders filled.
func (v Values) In(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(found string) string {
		switch found {
		case NamePlaceholder:
			return v.Name
		case AddressPlaceholder:
			return v.Address.String()
		}
		return found
	})
}

// InURL is like [Values.In], and puts an IPv6 address that is the host in brackets.
func (v Values) InURL(url string) string {
	if start := addressAsHost.FindString(url); start != "" && v.Address.Is6() {
		url = strings.TrimSuffix(start, AddressPlaceholder) + "[" + AddressPlaceholder + "]" + url[len(start):]
	}
	return v.In(url)
}

// valuesFor returns the values that the texts need, for a running guest.
func valuesFor(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, texts ...string) (Values, error) {
	values := Values{Name: config.Name()}
	if Uses(NamePlaceholder, texts...) && !plainName.MatchString(values.Name) {
		return values, fmt.Errorf("%w for %s: it has no valid name", errNoValue, NamePlaceholder)
	}
	if !Uses(AddressPlaceholder, texts...) {
		return values, nil
	}
	reported, err := reportedInterfaces(ctx, client, config)
	if err != nil && !apierrors.IsAgentUnavailable(err) {
		return values, err
	}
	values.Address = addressOf(config, reported)
	if !values.Address.IsValid() {
		return values, cmp.Or(err, fmt.Errorf("%w for %s: it reports no IP address, and has no static one", errNoValue, AddressPlaceholder))
	}
	return values, nil
}

func reportedInterfaces(ctx context.Context, client *proxmox.Client, config *guestconfig.Config) ([]proxmox.AgentInterface, error) {
	switch {
	case config.Kind == guestconfig.KindContainer:
		return client.Containers.Interfaces(ctx, config.Node, config.VMID)
	case config.AgentEnabled():
		return client.VMs.AgentInterfaces(ctx, config.Node, config.VMID)
	}
	return nil, nil
}

// addressOf returns the first IPv4 address of a guest's network devices, or else the first IPv6
// address. What the guest reports cannot be trusted, so an address that would lead to this machine
// or to its link, such as 127.0.0.1 or 169.254.169.254, never counts.
func addressOf(config *guestconfig.Config, reported []proxmox.AgentInterface) netip.Addr {
	slots := slices.DeleteFunc(slices.Collect(maps.Keys(config.Current)), func(key string) bool { return !guestconfig.NetworkSlots.Has(key) })
	slices.SortFunc(slots, compareNames)
	devices := make([]proxmox.NetworkDevice, len(slots))
	for i, slot := range slots {
		devices[i] = deviceIn(config, slot)
	}
	var all []netip.Addr
	for i, each := range proxmox.AssignAddresses(devices, reported) {
		addresses := proxmox.ReachableAddresses(each.IPs, devices[i].Static)
		if len(addresses) == 0 {
			addresses = devices[i].Static
		}
		all = append(all, addresses...)
	}
	all = slices.DeleteFunc(all, func(address netip.Addr) bool { return !address.IsGlobalUnicast() || address.Is4In6() })
	if len(all) == 0 {
		return netip.Addr{}
	}
	return all[max(0, slices.IndexFunc(all, netip.Addr.Is4))]
}

// deviceIn returns the network device in a slot.
func deviceIn(config *guestconfig.Config, slot string) (device proxmox.NetworkDevice) {
	for _, match := range staticAddress.FindAllStringSubmatch(config.Get(slot)+","+config.Get("ipconfig"+strings.TrimPrefix(slot, "net")), -1) {
		if prefix, err := netip.ParsePrefix(match[1]); err == nil {
			device.Static = append(device.Static, prefix.Addr())
		}
		device.Leases = device.Leases || match[1] == "dhcp" || match[1] == "auto"
	}
	if mac := macAddress.FindStringSubmatch(config.Get(slot)); mac != nil {
		device.MAC = mac[1]
	}
	return device
}
