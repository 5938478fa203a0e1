package vmmodel

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// agentTimeout limits the single guest agent request of a refresh. PVE itself gives up after three
// seconds.
const agentTimeout = 5 * time.Second

// findAddresses queries the agent of a running guest once, without waiting for it. Without a
// response, it returns the addresses configured in the seed or in cloud-init, marked as stale if
// the agent is enabled.
func findAddresses(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, d settings.Document, asks bool) guestnet.FoundAddresses {
	values := guests.EffectiveValues(config)
	found := guestnet.ConfiguredAddresses(Addressing(values, d))
	if !agentEnabled(values) {
		return found
	}
	return found.OrReported(asks, func() (guestnet.FoundAddresses, error) {
		ctx, cancel := context.WithTimeout(ctx, agentTimeout)
		defer cancel()
		return agentAddresses(ctx, client, config, d)
	})
}

// agentAddresses returns the addresses that the guest agent reports.
func agentAddresses(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, d settings.Document) (guestnet.FoundAddresses, error) {
	interfaces, err := client.VMs.AgentInterfaces(ctx, config.Node, config.VMID)
	values := guests.EffectiveValues(config)
	return ReportedAddresses(values, Addressing(values, d), interfaces), err
}

func agentEnabled(values map[string]string) bool {
	r := &settings.Reader{Values: values, Purpose: settings.Importing}
	return settings.IsTrue(r.Value(&vmsettings.AgentGroup.Settings[0], ""))
}

// Addressing returns how each network device is configured to get its addresses: by the VM's seed
// if it has one, otherwise by PVE's cloud-init.
func Addressing(values map[string]string, d settings.Document) map[string]guestnet.Addressing {
	given := map[string]guestnet.Addressing{}
	seeded := settings.Entries(d.Seed()["interfaces"])
	for _, slot := range vmsettings.NetworkGroup.Slots.Found(values) {
		down, _ := settings.Prop{Name: "link_down"}.Get(values[slot])
		device, isSeeded := seeded[slot]
		value, isGiven := values[vmsettings.InterfaceSlots.KeyOf(slot)]
		switch {
		case down == "1":
		case isSeeded:
			given[slot] = SeededAddressing(device)
		case isGiven && !HasSeedImage(d):
			given[slot] = guestnet.AddressingOf(value)
		}
	}
	return given
}

// SeededAddressing returns the addressing of one of a seed's interfaces.
func SeededAddressing(device attr.Value) guestnet.Addressing {
	how := func(family string) string {
		fields := settings.Fields(settings.Fields(device)[family])
		return cmp.Or(settings.TextOf(fields["address"]), settings.TextOf(fields["method"]))
	}
	return guestnet.ParseAddressing(how("ipv4"), how("ipv6"))
}

// ReportedAddresses assigns the addresses that the agent reports to the network devices.
func ReportedAddresses(values map[string]string, given map[string]guestnet.Addressing, interfaces []proxmox.AgentInterface) guestnet.FoundAddresses {
	macs := map[string]string{}
	for _, slot := range vmsettings.NetworkGroup.Slots.Found(values) {
		if mac, ok := (vmsettings.NICMAC{}).Get(values[slot]); ok {
			macs[slot] = mac
		}
	}
	found := guestnet.FoundAddresses{FromAgent: true, Slots: map[string][]netip.Prefix{}, Interfaces: map[string]string{}, Given: given}
	found.AddReported(macs, interfaces)
	return found
}

// addressInputs returns the values that a network device's addresses depend on, apart from cloud-init's.
func addressInputs(d settings.Document, slot string) []attr.Value {
	agent := d.Values[vmsettings.AgentGroup.Name]
	if !settings.IsUnknown(agent) {
		agent = settings.Fields(agent)["enabled"]
	}
	return []attr.Value{settings.Fields(d.Network()[slot])["mac_address"], agent}
}
