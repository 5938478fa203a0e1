package guestplan

import (
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
)

// warnSharedAddresses warns if the plan gives two of this run's guests the same static address in the
// same network. It makes no API call.
func warnSharedAddresses(r *guests.Resource, d *Draft) {
	if !r.Ready() || r.Data.ForTemplates || len(d.Replaces) > 0 || d.isGone() {
		return
	}
	planned := guestnet.StaticAddresses(d.Plan)
	if len(planned) == 0 {
		return
	}
	users, prior := runfacts.Of[guestnet.Users](r.Data.Facts), guestnet.StaticAddresses(d.State)
	user := guestnet.User{Kind: d.Kind.Kind, Name: d.Plan.Text(d.Kind.NameAttribute), VMID: d.Plan.VMID()}
	for slot, addresses := range planned {
		p, known := d.plannedPort(slot)
		if !known || settings.IsTrue(settings.Fields(d.Plan.Network()[slot])["link_down"]) {
			continue
		}
		network, before := p.Bridge, guestnet.PortOf(d.Device(slot))
		if p.VLAN != "" {
			network += ", VLAN " + p.VLAN
		}
		for _, address := range addresses {
			user.IsNew = p != before || !slices.Contains(prior[slot], address)
			other, shared := users.Claim(guestnet.NetworkAddress{Bridge: p.Bridge, VLAN: p.VLAN, Address: address}, user, d.Predecessor)
			isNewConflict := user.IsNew || other.IsNew
			if shared && isNewConflict {
				d.Diags.AddWarning("Two guests have the same IP address",
					fmt.Sprintf("%s is configured for both %s and %s, on %s. Give each guest its own address, unless they never run in the same network at the same time.",
						address, other, user, network))
			}
		}
	}
}
