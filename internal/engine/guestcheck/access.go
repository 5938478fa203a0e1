package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// The checks in this file cover storages, bridges and mappings that the Terraform configuration does not name. The
// guest has them from its template or backup, or from an earlier apply.

// sourceAccess rejects a clone or restore if the API token may not use the storages, bridges and devices that its
// template or backup refers to. PVE checks these privileges even if the configuration replaces those values afterwards.
// storage is the target storage of all volumes, or "" if each volume keeps its storage.
func sourceAccess(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, source *guestconfig.Config, storage string) {
	action, cloned := "clone "+c.Kind.String()+" "+strconv.Itoa(source.VMID), source.VMID != 0 // A backup has no VMID.
	if !cloned {
		action = "restore the backup"
	}
	var needs []privileges.Need
	if cloned && storage == "" && !storageIsUnknown(c) {
		for slot, volid := range source.Volumes() {
			if !guests.IsDetached(slot) {
				needs = append(needs, needSpace(codec.Disk{Volume: volid}.Storage(), "create the clone's volumes"))
			}
		}
	}
	if name := source.Get("vmstatestorage"); cloned && name != "" {
		needs = append(needs, needSpace(name, "inherit vm_state_storage"))
	}
	for _, drive := range source.CDROMs() {
		if cloned && drive.Volume == "cdrom" {
			needs = append(needs, privileges.Need{Path: "/", Privilege: "Sys.Console", Why: "inherit the node's CD-ROM drive"})
		}
	}
	if slices.ContainsFunc(strings.Split(source.Get("rng0"), ","), func(property string) bool { return strings.TrimPrefix(property, "source=") == "/dev/hwrng" }) {
		needs = append(needs, privileges.Need{Path: "/mapping/hwrng", Privilege: "Mapping.Use", Why: "inherit the node's source of random numbers"})
	}
	if cloned {
		needs = append(needs, needsOfCPUModel(ctx, c, source)...)
	}
	var ports []guestnet.Port
	for key, value := range source.Current {
		if guestconfig.NetworkSlots.Has(key) {
			ports = append(ports, guestnet.PortOf(value))
		}
	}
	requirePrivileges(ctx, c, f, action, append(needs, needsOfMappings(source)...), ports)
}

// needsOfMappings returns the privileges on the resource mappings that a VM's devices use.
func needsOfMappings(source *guestconfig.Config) (needs []privileges.Need) {
	kinds := map[string]string{"usb": "usb", "hostpci": "pci", "virtiofs": "dir"}
	for slot, value := range source.Current {
		kind, property := kinds[strings.TrimRight(slot, "0123456789")], settings.Prop{Name: "mapping"}
		if kind == "dir" {
			property = settings.Prop{Name: "dirid", Bare: true}
		}
		if name, _ := property.Get(value); kind != "" && name != "" {
			needs = append(needs, privileges.Need{Path: "/mapping/" + kind + "/" + name, Privilege: "Mapping.Use", Why: "inherit " + slot})
		}
	}
	return needs
}

// needsOfCPUModel returns the privilege on a VM's custom CPU model, which a clone needs since PVE 9.2.
func needsOfCPUModel(ctx context.Context, c *guestplan.Change, source *guestconfig.Config) []privileges.Need {
	cpuType, _ := settings.Prop{Name: "cputype", Bare: true}.Get(source.Get("cpu"))
	name := proxmox.CustomCPUModel(cpuType)
	if name == "" {
		return nil
	}
	if version, err := c.Client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 2) {
		return nil
	}
	return []privileges.Need{{Path: "/mapping/cpu/" + name, Privilege: "Mapping.Use", Why: "inherit the custom CPU model"}}
}

// storageIsUnknown reports whether the storage of a VM or of a container's root volume is unknown.
func storageIsUnknown(c *guestplan.Change) bool {
	root := c.Config.Values["root_volume"]
	return slices.ContainsFunc([]attr.Value{c.Config.Values["storage"], root, settings.Fields(root)["storage"]}, settings.IsUnknown)
}

// InheritedAccess checks that the API token may use the storages of existing volumes that grow or are recreated, and
// the bridges and VLANs of the network devices that are written.
func InheritedAccess(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	requirePrivileges(ctx, c, f, "configure the "+c.Kind.String(), spaceForExistingVolumes(c), writtenPorts(ctx, c))
	checkUnknownVLANs(ctx, c, f)
}

// checkUnknownVLANs rejects a replacement with a VLAN that is unknown, if the token may use only some VLANs of the
// bridge. The VLAN is known only once the old guest is destroyed.
func checkUnknownVLANs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.OldVMID() == 0 || c.FollowsDestroy {
		return
	}
	for slot, device := range c.Elements("network") {
		bridge, isKnown := c.After().Wanted.Get(slot).Property("bridge")
		if !isKnown || (settings.IsFullyKnown(device["vlan"]) && settings.IsFullyKnown(device["trunks"])) { //nolint:contextcheck // It makes no call.
			continue
		}
		if granted, err := c.Client.View.Permissions(ctx); err == nil && guestnet.GrantsOnlySomeVLANs(granted, bridge) {
			f.Forecast(forecast.Privileges.Finds(settings.At("network").AtMapKey(slot), "Cannot check the token's privilege on a VLAN that is unknown",
				fmt.Sprintf("The token may use only some VLANs of %s, and the VLAN of %s is known only after the old guest is destroyed. "+
					"Apply the resource that it comes from first, with -target.", bridge, slot)))
		}
	}
}

// spaceForExistingVolumes returns the privileges on the storages of volumes that grow or are recreated.
func spaceForExistingVolumes(c *guestplan.Change) []privileges.Need {
	var needs []privileges.Need
	for slot, given := range configuredVolumes(c) {
		disk, want := codec.ParseMount(c.Device(slot)), given["size_gib"]
		areSizesKnown := settings.IsKnown(want) && disk.Size != nil
		grows := areSizesKnown && settings.BytesOf(want) > *disk.Size && !disk.Size.Satisfies(settings.BytesOf(want))
		if grows && !c.Decided.Rebuild.Runs() {
			needs = append(needs, needSpace(disk.Storage(), "grow "+slot))
		}
	}
	for slot, effect := range settings.Entries(c.Plan.Values["reinstallation"]) {
		recreated := slices.Contains([]string{"replaced", "rebuilt"}, settings.TextOf(effect))
		if c.Decided.Rebuild.Runs() && recreated && settings.IsNull(configuredVolumes(c)[slot]["storage"]) {
			needs = append(needs, needSpace(codec.Disk{Volume: codec.VolumeIn(c.Device(slot))}.Storage(), "recreate "+slot))
		}
	}
	return needs
}

// writtenPorts returns the bridge and VLANs of each network device that the apply writes. A configured or default
// bridge that the node does not list is left to [Bridges]. The node lists one if the token may use any of its VLANs.
func writtenPorts(ctx context.Context, c *guestplan.Change) []guestnet.Port {
	slots := map[string]bool{}
	add := func(_ *settings.Setting, at path.Path, _, _ attr.Value) {
		steps := at.Steps()
		if steps[0] != path.PathStepAttributeName("network") || len(steps) < 2 {
			return
		}
		key, _ := steps[1].(path.PathStepElementKeyString)
		slots[string(key)] = true
	}
	c.EachChange(add)
	for _, r := range c.Reverts().Changed() {
		add(r.Row, r.At, r.Result, r.Prior)
	}
	var ports []guestnet.Port
	for _, slot := range c.After().Wanted.Keys(guestconfig.NetworkSlots) {
		p, isKnown := portOf(c.After().Guest, slot)
		if isWritten := slots[slot] || c.Recreates(); !isWritten || !isKnown {
			continue
		}
		isDefault := p.Bridge == c.Defaults.Bridge && c.Device(slot) == ""
		isInherited := !isDefault && settings.IsNull(settings.Fields(c.Config.Network()[slot])["bridge"])
		if isInherited || listsBridge(ctx, c, p.Bridge) {
			ports = append(ports, p)
		}
	}
	return ports
}

func listsBridge(ctx context.Context, c *guestplan.Change, name string) bool {
	if c.Node == "" || c.FollowsDestroy { // The guest is down, and a read that has failed would be repeated.
		return false
	}
	bridges, _ := c.Client.View.Bridges(ctx, c.Node) // Bridges reports the error.
	_, isListed := bridges.Lookup(name)
	return isListed
}

// configuredVolumes returns the attributes of the configured volumes, by slot.
func configuredVolumes(c *guestplan.Change) map[string]map[string]attr.Value {
	volumes := map[string]map[string]attr.Value{}
	for _, g := range c.Kind.Table.Groups {
		switch {
		case g.Volume == nil:
		case g.Slots == nil:
			volumes[g.Device] = settings.Fields(c.Config.Values[g.Name])
		default:
			maps.Insert(volumes, c.Elements(g.Name))
		}
	}
	return volumes
}

func needSpace(storage, why string) privileges.Need {
	return privileges.Need{Path: guests.StoragesPath + storage, Privilege: "Datastore.AllocateSpace", Why: why}
}

// requirePrivileges rejects the plan if the API token lacks one of the privileges in needs, or may not use the bridge
// or VLANs of one of the ports.
func requirePrivileges(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, action string, needs []privileges.Need, ports []guestnet.Port) {
	// A device without a volume has no storage name.
	needs = slices.DeleteFunc(needs, func(need privileges.Need) bool { return need.Path == guests.StoragesPath })
	if len(needs) == 0 && len(ports) == 0 {
		return
	}
	granted, err := c.Client.View.Permissions(ctx)
	if err != nil {
		f.Forecast(forecast.Privileges.CannotRead(path.Empty(), "read the API token's privileges", err))
		return
	}
	for _, each := range ports {
		var version proxmox.Version
		if each.Trunks != "" {
			version, _ = c.Client.Cluster.Version(ctx) // Without it, the rules of older versions apply.
		}
		if lacking := each.ForbiddenPath(granted, version); lacking != "" {
			needs = append(needs, privileges.Need{Path: lacking, Privilege: guestnet.UsePrivilege, Why: "attach a guest to the bridge"})
		}
	}
	slices.SortFunc(needs, func(a, b privileges.Need) int { return strings.Compare(a.Path+" "+a.Why, b.Path+" "+b.Why) })
	_, lacks := privileges.CheckNeeds(granted, slices.Compact(needs), nil, proxmox.Version{})
	tfbase.ReportLacks(ctx, action, granted, lacks, &f.Diagnostics)
}
