package guests

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
)

// staticAddresses returns the static addresses that a plan or state configures, by slot.
func staticAddresses(d settings.Document) map[string][]netip.Addr {
	devices := d.Values["network"] // A container's.
	for _, name := range []string{"cloud_init", "seed"} {
		if group := d.Values[name]; !settings.IsNull(group) {
			devices = settings.Fields(group)["interfaces"]
		}
	}
	found := map[string][]netip.Addr{}
	for slot, device := range settings.Entries(devices) {
		fields := settings.Fields(device)
		address := func(family attr.Value) string { return settings.TextOf(settings.Fields(family)["address"]) }
		if static := ParseAddressing(address(fields["ipv4"]), address(fields["ipv6"])).Static; len(static) > 0 {
			found[slot] = static
		}
	}
	return found
}

// addressUsers contains the first guest that this run planned with each static address.
type addressUsers struct {
	mu    sync.Mutex
	users map[networkAddress]addressUser
}

// networkAddress is an address in the network that a bridge and a VLAN form.
type networkAddress struct {
	bridge, vlan string
	address      netip.Addr
}

// addressUser is a planned guest. vmid is 0 while it is unknown.
type addressUser struct {
	kind *Kind
	name string
	vmid int
	// isNew is set if this plan gives the guest the address.
	isNew bool
}

func (u addressUser) String() string {
	if u.vmid == 0 {
		return fmt.Sprintf("the new %s %q", u.kind, u.name)
	}
	return fmt.Sprintf("%s %d %q", u.kind, u.vmid, u.name)
}

// mayBe reports whether two plans may be of the same guest, or of a guest and its replacement.
func (u addressUser) mayBe(other addressUser) bool {
	if u.vmid != 0 && other.vmid != 0 {
		return u.vmid == other.vmid
	}
	return u.kind == other.kind && u.name == other.name && u.name != ""
}

// claim records a user of an address, and returns the one before it. predecessor is the VMID of the
// guest that user replaces, or 0.
func (a *addressUsers) claim(address networkAddress, user addressUser, predecessor int) (other addressUser, shared bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	other, taken := a.users[address]
	if taken && !other.mayBe(user) && (predecessor == 0 || other.vmid != predecessor) {
		return other, true
	}
	if a.users == nil {
		a.users = map[networkAddress]addressUser{}
	}
	a.users[address] = user
	return addressUser{}, false
}

// warnSharedAddresses warns if the plan gives two of this run's guests the same static address in the
// same network. It makes no API call.
func (r *Resource) warnSharedAddresses(d *Draft) {
	if !r.Ready() || r.Data.ForTemplates || len(d.Replaces) > 0 || d.isGone() {
		return
	}
	planned := staticAddresses(d.Plan)
	if len(planned) == 0 {
		return
	}
	users, prior := runfacts.Of[addressUsers](r.Data.Facts), staticAddresses(d.State)
	user := addressUser{kind: d.Kind, name: d.Plan.Text(d.Kind.NameAttribute), vmid: d.Plan.VMID()}
	for slot, addresses := range planned {
		p, known := d.plannedPort(slot)
		if !known || settings.IsTrue(settings.Fields(d.Plan.Network()[slot])["link_down"]) {
			continue
		}
		network, before := p.bridge, portOf(d.Device(slot))
		if p.vlan != "" {
			network += ", VLAN " + p.vlan
		}
		for _, address := range addresses {
			user.isNew = p != before || !slices.Contains(prior[slot], address)
			other, shared := users.claim(networkAddress{p.bridge, p.vlan, address}, user, d.Predecessor)
			if shared && (user.isNew || other.isNew) {
				d.Diags.AddWarning("Two guests have the same IP address",
					fmt.Sprintf("%s is configured for both %s and %s, on %s. Give each guest its own address, unless they never run in the same network at the same time.",
						address, other, user, network))
			}
		}
	}
}
