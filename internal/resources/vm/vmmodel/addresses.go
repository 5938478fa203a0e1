package vmmodel

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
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
	found := guestnet.ConfiguredAddresses(Expected(values, d).Given)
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
	return ReportedAddresses(values, Expected(values, d).Given, interfaces), err
}

func agentEnabled(values map[string]string) bool {
	r := &settings.Reader{Values: values, Purpose: settings.Importing}
	return settings.IsTrue(r.Value(&vmsettings.AgentGroup.Settings[0], ""))
}

// canAwait is the VM's [guests.Kind.CanAwait].
func canAwait(config *guestconfig.Config, what string) bool {
	values := guests.EffectiveValues(config)
	return agentEnabled(values) && (what != guestschema.WaitAddresses || len(guestnet.Devices(values)) > 0)
}

// expectedAtCreation is the VM's [guests.Kind.ExpectedAtCreation]. Only a written agent.enabled suggests that the agent is
// installed: templates often enable it for images that lack it.
func expectedAtCreation(config *guestconfig.Config, plan, managed settings.Document) guestnet.Expected {
	if !settings.IsTrue(settings.Field(managed.Values[vmsettings.AgentGroup.Name], "enabled")) {
		return guestnet.Expected{}
	}
	values := guests.EffectiveValues(config)
	if slots := guestnet.Devices(values); choosesDHCP(config, plan, managed) && len(slots) > 0 {
		return guestnet.Expect(map[string]guestnet.Addressing{slots[0]: guestnet.ParseAddressing("dhcp", "")}, values)
	}
	return Expected(values, plan)
}

// choosesDHCP reports whether a new VM has a system that nothing tells its addresses, which then asks DHCP on its first
// device. So does cloud-init with a seed that has no network (see [FallbackDevice]), and an appliance without cloud-init.
// A VM with only empty disks has yet to be installed.
func choosesDHCP(config *guestconfig.Config, plan, managed settings.Document) bool {
	if HasSeedImage(plan) {
		return !seedHasNetwork(managed)
	}
	if DriveLocationOf(config).Slot != "" {
		return false
	}
	return IsClone(managed) || guests.IsRestored(managed) || len(ConfiguredImages(managed)) > 0
}

// Expected returns how each network device is configured to get its addresses: by the VM's seed
// if it has one, otherwise by PVE's cloud-init.
func Expected(values map[string]string, d settings.Document) guestnet.Expected {
	given := map[string]guestnet.Addressing{}
	seeded := settings.Entries(d.Seed()["interfaces"])
	for _, slot := range vmsettings.NetworkGroup.Slots.Found(values) {
		device, isSeeded := seeded[slot]
		value, isGiven := values[vmsettings.InterfaceSlots.KeyOf(slot)]
		switch {
		case isSeeded:
			given[slot] = SeededAddressing(device)
		case isGiven && !HasSeedImage(d):
			given[slot] = guestnet.AddressingOf(value)
		}
	}
	return guestnet.Expect(given, values)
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
