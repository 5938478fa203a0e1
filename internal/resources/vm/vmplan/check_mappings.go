package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// mappedDevices is a kind of device that can refer to a resource mapping.
type mappedDevices struct {
	// kind is the name in PVE's paths.
	kind, noun, attribute string
	slots                 guestconfig.Slots
	property              settings.Prop
}

var allMappedDevices = []mappedDevices{
	{kind: "pci", noun: "PCI", attribute: "pci", slots: pciSlots, property: settings.Prop{Name: "mapping"}},
	{kind: "usb", noun: "USB", attribute: "usb", slots: guestconfig.Slots{"usb"}, property: settings.Prop{Name: "mapping"}},
	{kind: "dir", noun: "directory", attribute: "virtiofs", slots: guestconfig.Slots{"virtiofs"}, property: settings.Prop{Name: "dirid", Bare: true}},
}

// checkMappings warns of the resource mappings, configured or inherited, with which the VM does not start on its node.
// PVE stores any name, and looks it up only for a start or a hotplug. The check of a migration covers its target.
// The run may create or change a mapping that the CLI has not planned yet.
func checkMappings(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	after, starts := c.After(), boots(c)
	runs := starts || after.Up == predict.Yes
	if !runs || f.HasError() {
		return
	}
	for _, devices := range allMappedDevices {
		for _, slot := range after.Wanted.Keys(devices.slots) {
			name, _ := devices.property.Get(after.Wanted.Get(slot).Text)
			former, _ := devices.property.Get(c.Before().Wanted.Get(slot).Text)
			hasMapping := name != "" && after.Wanted.Get(slot).Knows(devices.property.Name)
			isLookedUp := starts || name != former
			if !hasMapping || !isLookedUp {
				continue
			}
			problem, remedy := devices.problem(ctx, c, f, name)
			if problem == "" {
				continue
			}
			f.MayNotRun(forecast.Settings.Finds(settings.At(devices.attribute).AtMapKey(slot), "A VM may not start: its node lacks a resource mapping",
				fmt.Sprintf("The %s %q has the %s mapping %q in %s, which %s. %s If this apply creates or changes the mapping, refer to its resource, or name that in depends_on.",
					c.Kind, c.Plan.Name(), devices.noun, name, slot, problem, remedy)))
		}
	}
}

// warnOfBusyPCIDevices warns of a new VM whose PCI mapping has no device that other running VMs leave free.
// They may stop before the apply. An estimate is not worth a warning that a read has failed.
func warnOfBusyPCIDevices(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !bootsNewVM(c) || f.HasError() || handover.IsRepeated(ctx) {
		return
	}
	wanted := c.After().Wanted
	for _, slot := range wanted.Keys(pciSlots) {
		name := wholePCIMapping(wanted.Get(slot).Text)
		if name == "" {
			continue
		}
		mapping, _ := c.Client.View.Object(ctx, "/cluster/mapping/pci", "id", name)
		devices := mapping.EntriesFor(c.Node)
		if devices == 0 || mapping["mdev"] == "1" {
			continue
		}
		if users := usersOfPCIMapping(ctx, c, name); len(users) >= devices {
			f.AddAttributeWarning(settings.At("pci").AtMapKey(slot), "A VM may not start: the devices of its PCI mapping are in use",
				fmt.Sprintf("The %s %q has the PCI mapping %q in %s, but all its devices on node %s are in use by %s. Stop a VM that has one before the apply, or add a device to the mapping.",
					c.Kind, c.Plan.Name(), name, slot, c.Node, strings.Join(slices.Compact(users), ", ")))
		}
	}
}

var pciSlots = guestconfig.Slots{"hostpci"}

// wholePCIMapping returns the mapping from which a PCI device is taken whole, or "". VMs share a mediated one.
func wholePCIMapping(device string) string {
	if _, isMediated := (settings.Prop{Name: "mdev"}).Get(device); isMediated {
		return ""
	}
	name, _ := settings.Prop{Name: "mapping"}.Get(device)
	return name
}

// usersOfPCIMapping names a running VM of the node for each device that it has from a mapping, unless the run
// destroys or changes that VM.
func usersOfPCIMapping(ctx context.Context, c *guestplan.Change, name string) (users []string) {
	listed, _ := c.Client.View.Guests(ctx)
	for _, other := range listed {
		if other.Type != string(guestconfig.KindVM) || other.Node != c.Node || other.VMID == c.OldVMID() {
			continue
		}
		reported, _ := other.Reported()
		planned := c.Data.Run().Guest(other.VMID)
		mayReleaseDevice := planned.IsDestroyed || planned.IsReplaced || planned.Update != nil
		if reported.Status != guests.PowerRunning || mayReleaseDevice {
			continue
		}
		config, err := c.Client.View.VMConfig(ctx, other.Node, other.VMID)
		if err != nil {
			continue
		}
		for key, device := range config.Current {
			if pciSlots.Has(key) && wholePCIMapping(device) == name {
				users = append(users, fmt.Sprint("VM ", other.VMID))
			}
		}
	}
	return users
}

// problem returns why a mapping is of no use on the VM's node, as a clause, or "".
func (m mappedDevices) problem(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, name string) (problem, remedy string) {
	what := fmt.Sprintf("the %s mapping %s", m.noun, name)
	mapping, err := c.Client.View.Object(ctx, proxmox.ObjectPath("/cluster/mapping/"+m.kind), "id", name)
	switch {
	case f.CouldNotCheck(what, err), mapping.MapsNode(c.Node):
		return "", ""
	case mapping != nil:
		return "has no entry for node " + c.Node, "Add that entry, or choose another node."
	}
	granted, err := c.Client.View.Permissions(ctx)
	isVisible := slices.ContainsFunc([]string{"Mapping.Use", "Mapping.Audit", "Mapping.Modify"}, func(privilege string) bool {
		return granted.Holds("/mapping/"+m.kind+"/"+name, privilege)
	})
	if f.CouldNotCheck(what, err) || !isVisible {
		return "", ""
	}
	return "does not exist", "Create the mapping, or set mapping to another one."
}
