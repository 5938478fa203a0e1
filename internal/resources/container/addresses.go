package container

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// findAddresses returns the configured static addresses. Dynamic addresses are read from the
// running container, in one API call.
func findAddresses(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, _ settings.Document, asks bool) guests.Found {
	found := guests.Configured(addressing(config))
	if !tells(found.Given) {
		return found
	}
	if asks {
		if told, err := askAddresses(ctx, client, config); err == nil {
			return told
		}
	}
	found.Stale = true
	return found
}

// askAddresses returns the addresses that a running container reports, plus the configured ones.
func askAddresses(ctx context.Context, client *proxmox.Client, config *guestconfig.Config) (guests.Found, error) {
	found, slots := guests.Configured(addressing(config)), map[string]string{}
	for key, value := range guests.Wanted(config) {
		if mac, ok := (settings.Prop{Name: "hwaddr"}).Get(value); ok && networkGroup.Has(key) {
			slots[strings.ToUpper(mac)] = key
		}
	}
	interfaces, err := client.Containers.Interfaces(ctx, config.Node, config.VMID)
	found.AddByMAC(slots, interfaces)
	return found, err
}

// addressing returns the addressing of each interface that configures any.
func addressing(config *guestconfig.Config) map[string]guests.Addressing {
	given := map[string]guests.Addressing{}
	for key, value := range guests.Wanted(config) {
		if how := guests.AddressingOf(value); networkGroup.Has(key) && (how.Told || len(how.Static) > 0) {
			given[key] = how
		}
	}
	return given
}

// tells reports whether any interface has addresses that only the container can report.
func tells(given map[string]guests.Addressing) bool {
	for _, each := range given {
		if each.Told {
			return true
		}
	}
	return false
}

// addressSources returns the values that an interface's addresses depend on.
func addressSources(d settings.Document, slot string) []attr.Value {
	device := settings.Fields(settings.Entries(d.Values["network"])[slot])
	return []attr.Value{device["mac_address"], device["ipv4"], device["ipv6"]}
}
