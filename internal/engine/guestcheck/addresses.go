package guestcheck

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// SharedAddresses warns if the plan leaves two of this run's guests with the same static address in the same
// network, be it configured or inherited. It makes no API call.
func SharedAddresses(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || c.Data.ForTemplates || len(c.Replaces) > 0 || c.IsGone() {
		return
	}
	after := c.After()
	user := guestnet.User{Kind: c.Kind.Kind, Name: c.Plan.Text(c.Kind.NameAttribute), VMID: c.Plan.VMID()}
	for _, slot := range after.Wanted.Keys(guestconfig.NetworkSlots) {
		addresses := staticAddresses(after.Guest, c.Plan, slot)
		if len(addresses) == 0 {
			continue
		}
		port, isKnown := portOf(after.Guest, slot)
		if isDown, _ := after.Wanted.Get(slot).Property("link_down"); !isKnown || isDown == "1" {
			continue
		}
		network := port.Bridge
		if port.VLAN != "" {
			network += ", VLAN " + port.VLAN
		}
		former, _ := portOf(c.Before(), slot)
		for _, address := range addresses {
			user.IsNew = c.Creates() || port != former || !slices.Contains(staticAddresses(c.Before(), c.State, slot), address)
			other, isShared := runfacts.Of[guestnet.Users](c.Data.Facts).Claim(guestnet.NetworkAddress{Bridge: port.Bridge, VLAN: port.VLAN, Address: address}, user, c.Predecessor)
			if isShared && (user.IsNew || other.IsNew) {
				f.AddWarning("Two guests have the same IP address",
					fmt.Sprintf("%s is configured for both %s and %s, on %s. Give each guest its own address, unless they never run in the same network at the same time.",
						address, other, user, network))
			}
		}
	}
}

// staticAddresses returns the known static addresses of a guest's network device. d is its plan or state, which
// has those of a seed.
func staticAddresses(g predict.Guest, d settings.Document, slot string) []netip.Addr {
	if !settings.IsNull(d.Values["seed"]) {
		return guestnet.StaticAddresses(d)[slot]
	}
	value := g.Wanted.Get(slot)
	if g.Kind == guestconfig.KindVM {
		value = g.Wanted.Get("ipconfig" + strings.TrimPrefix(slot, "net"))
		if value.Text == "" || g.CloudInitDrive() == "" && g.Wanted.KnowsSlots(guestconfig.DiskSlots) {
			return nil
		}
	}
	ipv4, _ := value.Property("ip")
	ipv6, _ := value.Property("ip6")
	return guestnet.ParseAddressing(ipv4, ipv6).Static
}

// portOf returns the port of a guest's network device, and whether it is known.
func portOf(g predict.Guest, slot string) (guestnet.Port, bool) {
	device := g.Wanted.Get(slot)
	port := guestnet.PortOf(device.Text)
	return port, port.Bridge != "" && device.Knows("bridge") && device.Knows("tag") && device.Knows("trunks")
}
