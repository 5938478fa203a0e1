package container

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// restoreGateways puts back the configured gateways that a new method such as DHCP has removed, along
// with the static address that they usually belong to.
func (a *containerApply) restoreGateways(values map[string]string) (err error) {
	for slot, device := range settings.Entries(a.Managed.Values[ctmodel.NetworkGroup.Name]) {
		for family, property := range map[string]string{"ipv4": "gw", "ipv6": "gw6"} {
			address, place := settings.Fields(settings.Fields(device)[family]), settings.Prop{Name: property}
			_, has := place.Get(values[slot])
			lacksGateway := !has && values[slot] != ""
			setsGatewayAndMethod := settings.IsKnown(address["gateway"]) && settings.IsKnown(address["method"])
			if !lacksGateway || !setsGatewayAndMethod || a.Config.Leaves(settings.At(ctmodel.NetworkGroup.Name).AtMapKey(slot).AtName(family).AtName("method")) {
				continue
			}
			if values[slot], err = place.Put(values[slot], settings.TextOf(address["gateway"])); err != nil {
				return err
			}
		}
	}
	return nil
}

// postponeGateways takes the gateways out of an update that a running container has to get last, to keep its default
// routes. Proxmox VE sets a route only for a gateway that changes, so one that stays is removed for that moment.
func (a *containerApply) postponeGateways(before, after map[string]string, update *proxmox.ConfigUpdate) predict.Gateways {
	if a.Power.Status() != guests.PowerRunning {
		return nil
	}
	postponed := ctmodel.GatewaysIn(a.Managed).Postpone(before, after)
	set := map[string]string{}
	maps.Copy(set, update.Set)
	for _, gateway := range postponed {
		set[gateway.Slot] = postponed.Omit(after)[gateway.Slot]
		update.Set = set
	}
	return postponed
}

// writeGateways gives the interfaces that lack their postponed gateways those of a configuration. It also follows a
// rejected update, of which Proxmox VE keeps the interfaces that it has changed so far.
func (a *containerApply) writeGateways(ctx context.Context, postponed predict.Gateways, from map[string]string) error {
	if len(postponed) == 0 {
		return nil
	}
	err := a.Config.Write(proxmox.Recovering(ctx), func(config *guestconfig.Config) (update proxmox.ConfigUpdate, err error) {
		update.Set, err = withGateways(config.Current, postponed, from)
		return update, err
	})
	if err != nil {
		return fmt.Errorf("the container may have no default route until the next apply, because the gateway of %s was not set: %w", postponed[0].Slot, err)
	}
	return nil
}

// withGateways returns the interfaces that lack one of the gateways, each with that of another configuration.
func withGateways(values map[string]string, gateways predict.Gateways, from map[string]string) (changed map[string]string, err error) {
	changed = map[string]string{}
	for _, gateway := range gateways {
		place, device := settings.Prop{Name: gateway.Property}, cmp.Or(changed[gateway.Slot], values[gateway.Slot])
		address, isWanted := place.Get(from[gateway.Slot])
		if _, has := place.Get(device); has || !isWanted || device == "" {
			continue
		}
		if changed[gateway.Slot], err = place.Put(device, address); err != nil {
			return nil, err
		}
	}
	return changed, nil
}
