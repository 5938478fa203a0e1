package guestplan

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
)

// addressAttributes lists the attributes that report addresses.
var addressAttributes = []string{"addresses", "addresses_stale", "ipv4_address", "ipv6_address"}

// addressPlan works out which IP addresses of a guest an update may change.
type addressPlan struct {
	*Change
	// listed is the prior state without the devices that were only imported and are not in the Terraform configuration.
	// The plan drops those devices from the state.
	listed settings.Document
}

// planAddresses marks the addresses that the update may change as unknown. If the power state changes, the addresses of
// all network devices become unknown.
func (d *Draft) planAddresses() {
	devices, changed := d.Plan.Addresses(), d.nicsChange()
	if changed && (devices == nil || d.HasUnknown("network")) {
		d.Plan.SetUnknown(addressAttributes...)
		return
	}
	for _, slot := range d.Removed("network") {
		delete(devices, slot)
	}
	starts := d.MayChangePower() || d.reinstallChangesPower() || d.IsOpen // An open update may still be waiting for the addresses.
	listed := d.Kind.ConfiguredPaths(d.Plan)
	maps.Copy(listed, d.Applied)
	a := addressPlan{d.Change, d.Kind.Table.WithoutUnlisted(listed, d.State)}
	for slot, device := range devices {
		fields, open := settings.Fields(device), guestnet.Families
		reconfigured := a.changesCloudInitOf(slot)
		getsOtherConfig := reconfigured || a.isPending(slot) || a.changesNetworkConfig()
		changesAtBoot := getsOtherConfig || a.movesLease(slot)
		switch {
		case !d.newMAC(slot).IsNull():
			fields["mac"] = types.StringUnknown()
		case starts, a.mayChange(slot), changesAtBoot && !a.isNotRestarted():
		case d.Decided.Rebuild.Runs() && d.State.Status() != guests.PowerStopped:
			open = slices.DeleteFunc(slices.Clone(guestnet.Families), func(family string) bool { return a.isOnlyStatic(slot, fields[family]) })
		case reconfigured, d.Decided.Rebuild.Runs():
			open = nil
		default:
			continue
		}
		if open != nil {
			fields[guestnet.InterfaceName] = types.StringUnknown()
		}
		for _, family := range open {
			fields[family] = types.ListUnknown(types.StringType)
		}
		devices[slot], changed = types.ObjectValueMust(guestnet.ElementType.AttrTypes, fields), true
	}
	if !changed {
		return
	}
	for slot := range d.Plan.Network() {
		if devices[slot] == nil {
			devices[slot] = guestnet.UnknownElement
		}
	}
	d.Plan.SetUnknown("addresses_stale")
	d.Plan.Values["addresses"] = types.MapValueMust(guestnet.ElementType, devices)
	for _, family := range guestnet.Families {
		d.Plan.Values[family+"_address"] = guestnet.FirstAddress(devices, family)
	}
}

// planUnfinishedAddresses marks all addresses of a guest that is not fully provisioned as unknown. If the slots of the
// network devices are known, the plan still lists them as the keys of addresses.
func (d *Draft) planUnfinishedAddresses() {
	d.Plan.SetUnknown(addressAttributes...)
	devices, dropped := d.State.Addresses(), d.Config.Values[guestschema.DropName]
	if devices == nil || d.HasUnknown("network") || !settings.IsFullyKnown(dropped) {
		return
	}
	gone := d.Removed("network")
	if d.Unfinished() && d.IsAsCopied() {
		gone = append(gone, d.Kind.Dropped(d.Config, guests.DevicesIn(d.State))...)
	}
	maps.Copy(devices, d.Config.Network())
	maps.DeleteFunc(devices, func(slot string, _ attr.Value) bool { return slices.Contains(gone, slot) })
	for slot := range devices {
		devices[slot] = guestnet.UnknownElement
	}
	d.Plan.Values["addresses"] = types.MapValueMust(guestnet.ElementType, devices)
}

// mayChange reports whether a network device's addresses may change without a boot.
func (a addressPlan) mayChange(slot string) bool {
	return !slices.EqualFunc(a.Kind.AddressInputs(a.Plan, slot), a.Kind.AddressInputs(a.listed, slot), settings.IsSame)
}

// movesLease reports whether a container's interface that uses DHCP or SLAAC may get another bridge or VLAN.
func (a addressPlan) movesLease(slot string) bool {
	differs := func(name string) bool {
		return !settings.IsSame(settings.Fields(a.Plan.Network()[slot])[name], settings.Fields(a.listed.Network()[slot])[name])
	}
	if !differs("bridge") && !differs("vlan") {
		return false
	}
	addressing := guestnet.AddressingOf(a.LastKnown(slot).Text)
	return addressing.Leases4 || addressing.Leases6
}

// changesCloudInitOf reports whether cloud-init configures a network device differently at the next boot.
func (a addressPlan) changesCloudInitOf(slot string) bool {
	return a.Changes() && !slices.EqualFunc(cloudInitInterfaces(a.Plan, slot), cloudInitInterfaces(a.listed, slot), settings.IsSame)
}

// changesNetworkConfig reports whether the guest's seed image gets another network configuration. The plan does not
// parse that configuration, so any address may change.
func (a addressPlan) changesNetworkConfig() bool {
	if !a.Changes() {
		return false
	}
	differs := func(name string) bool { return !settings.IsSame(a.Plan.Seed()[name], a.State.Seed()[name]) }
	return differs("network_config") || differs("network_config_wo_version") || SwapsSharedSeed(a.Plan, a.State)
}

// cloudInitInterfaces returns the settings that the attributes cloud_init and seed have for a network device. An
// element is nil if its attribute does not configure the device.
func cloudInitInterfaces(d settings.Document, slot string) []attr.Value {
	of := func(name string) attr.Value {
		group := d.Values[name]
		if all := settings.Fields(group)["interfaces"]; all != nil {
			group = all
		}
		if group != nil && group.IsUnknown() {
			return group
		}
		return settings.Entries(group)[slot]
	}
	return []attr.Value{of("cloud_init"), of("seed")}
}

// isPending reports whether an earlier update may have changed the address that a network
// device gets at the next boot.
func (a addressPlan) isPending(slot string) bool {
	pending := a.State.RebootRequired()
	return a.isStale(slot) || slices.Contains(pending, guests.SeedKey) || slices.Contains(pending, "ipconfig"+strings.TrimPrefix(slot, "net"))
}

// isNotRestarted reports whether the guest is up, and the update is certain not to restart it.
func (a addressPlan) isNotRestarted() bool {
	mayStopToMove := a.Decided.StopsToMove || a.MayStopToMove
	mayRestart := a.Decided.Rebuild.Runs() || a.Decided.Restarts || mayStopToMove
	return a.State.Status() != guests.PowerStopped && !mayRestart
}

// isOnlyStatic reports whether a list of addresses contains nothing but the configured static address of the network
// device in a slot.
func (a addressPlan) isOnlyStatic(slot string, list attr.Value) bool {
	prior := settings.ItemsOf(list)
	return len(prior) == 1 && slices.ContainsFunc(guestnet.StaticAddresses(a.Plan)[slot], func(address netip.Addr) bool { return address.String() == prior[0] })
}
