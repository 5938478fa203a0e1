package ctmodel

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// findAddresses returns the configured static addresses. Dynamic addresses are read from the
// running container, in one API call.
func findAddresses(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, _ settings.Document, asks bool) guestnet.FoundAddresses {
	found := configuredAddresses(config)
	if !hasDynamicAddresses(found.Given) {
		return found
	}
	return found.OrReported(asks, func() (guestnet.FoundAddresses, error) {
		return withReported(ctx, client, config, configuredAddresses(config))
	})
}

// missingAddresses is the container's [guests.Kind.Awaited]. A static address counts once the container has it, or if
// the container cannot get it because its interface has a pending change.
func missingAddresses(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, _ settings.Document, _ string) (string, error) {
	found := configuredAddresses(config)
	maps.DeleteFunc(found.Slots, func(slot string, _ []netip.Prefix) bool { return !slices.Contains(config.PendingKeys(), slot) })
	found, err := withReported(ctx, client, config, found)
	return Expected(config).Missing(found), err
}

// Expected returns the addresses that a wait may ask of a container.
func Expected(config *guestconfig.Config) guestnet.Expected {
	return guestnet.Expect(addressing(config), guests.EffectiveValues(config))
}

// canAwait is the container's [guests.Kind.CanAwait]. PVE does not bring up an interface without an address.
func canAwait(config *guestconfig.Config, _ string) bool { return len(addressing(config)) > 0 }

// expectedAtCreation is the container's [guests.Kind.ExpectedAtCreation].
func expectedAtCreation(config *guestconfig.Config, _, _ settings.Document) guestnet.Expected {
	return Expected(config)
}

// configuredAddresses returns the static addresses, and the names of the interfaces.
func configuredAddresses(config *guestconfig.Config) guestnet.FoundAddresses {
	found := guestnet.ConfiguredAddresses(addressing(config))
	for key, value := range guests.EffectiveValues(config) {
		if NetworkGroup.Has(key) {
			found.Interfaces[key], _ = settings.Prop{Name: "name"}.Get(value)
		}
	}
	return found
}

// withReported adds the addresses that a running container reports.
func withReported(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, found guestnet.FoundAddresses) (guestnet.FoundAddresses, error) {
	macs := map[string]string{}
	for key, value := range guests.EffectiveValues(config) {
		if mac, ok := (settings.Prop{Name: "hwaddr"}).Get(value); ok && NetworkGroup.Has(key) {
			macs[key] = mac
		}
	}
	interfaces, err := client.Containers.Interfaces(ctx, config.Node, config.VMID)
	found.AddReported(macs, interfaces)
	return found, err
}

// addressing returns the addressing of each interface that configures any.
func addressing(config *guestconfig.Config) map[string]guestnet.Addressing {
	given := map[string]guestnet.Addressing{}
	for key, value := range guests.EffectiveValues(config) {
		how := guestnet.AddressingOf(value)
		hasAddress := how.Dynamic || len(how.Static) > 0
		if NetworkGroup.Has(key) && hasAddress {
			given[key] = how
		}
	}
	return given
}

// hasDynamicAddresses reports whether any interface has addresses that only the container can report.
func hasDynamicAddresses(given map[string]guestnet.Addressing) bool {
	for _, each := range given {
		if each.Dynamic {
			return true
		}
	}
	return false
}

// addressInputs returns the values that an interface's addresses depend on.
func addressInputs(d settings.Document, slot string) []attr.Value {
	device := settings.Fields(d.Network()[slot])
	return []attr.Value{device["mac_address"], device["ipv4"], device["ipv6"], device["name"]}
}
