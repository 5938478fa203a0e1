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

// findAddresses tells the configured addresses of interfaces that have static ones.
// Those that lease theirs are asked of a running container, in one call.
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

// askAddresses are those that a running container has, and the configured ones.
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

// addressing is how the interfaces are configured to have their addresses, as far as they
// are.
func addressing(config *guestconfig.Config) map[string]guests.Addressing {
	given := map[string]guests.Addressing{}
	for key, value := range guests.Wanted(config) {
		if how := guests.AddressingOf(value); networkGroup.Has(key) && (how.Told || len(how.Static) > 0) {
			given[key] = how
		}
	}
	return given
}

// tells reports whether there are addresses that only the container can tell.
func tells(given map[string]guests.Addressing) bool {
	for _, each := range given {
		if each.Told {
			return true
		}
	}
	return false
}

// addressSources are what an interface's addresses depend on.
func addressSources(d settings.Document, slot string) []attr.Value {
	device := settings.Fields(settings.Entries(d.Values["network"])[slot])
	return []attr.Value{device["mac_address"], device["ipv4"], device["ipv6"]}
}
