package vmplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// checkStart rejects the settings with which PVE would not start the VM. facts has what the cluster tells.
func (d *vmDraft) checkStart(actual attr.Value, facts startcheck.Facts) {
	bootsOnce := d.Creates() && settings.IsKnown(d.Config.Values[vmmodel.CustomizeName])
	facts.Running, facts.AwaitsTemplate = d.changesRunning(), d.AwaitsTemplate("template")
	startcheck.Check(d.Draft, actual, facts, d.Kind.OnlyTemplates && !bootsOnce)
}

// changesRunning reports whether the update is certain to write to a running VM.
func (d *vmDraft) changesRunning() bool {
	mayStop := d.Plan.Power() == guests.PowerStopped || vmmodel.IsUnknown(d.Plan.Values["power"]) || d.RunsReinstall || len(d.Replaces) > 0
	return !d.Creates() && d.State.Status() == guests.PowerRunning && !mayStop
}

// checkStartInCluster is [vmDraft.checkStart] with what only the cluster knows.
func (d *vmDraft) checkStartInCluster(ctx context.Context, c *guestplan.Checker) {
	node := startcheck.NodeOf(ctx, d.Draft, c.Node)
	node.OpensByPath = func(slot string) bool { return d.opensByPath(ctx, c, slot) }
	d.checkStart(startcheck.Actual(ctx, d.Draft, node), startcheck.Facts{Major: majorVersion(ctx, c), Node: node})
}

// opensByPath is [startcheck.Node.OpensByPath].
func (d *vmDraft) opensByPath(ctx context.Context, c *guestplan.Checker, slot string) bool {
	given := settings.Fields(d.Config.Disks()[slot])
	disk, _ := d.diskInState(slot)
	disk.Volume = cmp.Or(settings.TextOf(given[vmsettings.HeldName]), vmmodel.LUNIn(d.Config, slot), disk.Volume, settings.TextOf(given["attach"]), settings.TextOf(given["host_device"]))
	switch {
	case vmsettings.IsHostDevice(disk.Volume):
		return true
	case c.Node == "", slices.ContainsFunc([]attr.Value{given["storage"], given["attach"], given[vmsettings.HeldName], given[vmsettings.LUNName]}, vmmodel.IsUnknown):
		return false
	}
	storages, _ := c.Client.View.Storages(ctx, c.Node) // The check is then left to PVE.
	return storages.Usable(cmp.Or(settings.TextOf(given["storage"]), disk.Storage(), d.storageOfNew(slot))).Features().OpenedByPath
}

// majorVersion returns a function that reads the major version of the VM's node, or 0 if it cannot.
func majorVersion(ctx context.Context, c *guestplan.Checker) func() int {
	return func() int {
		if c.Node == "" {
			return 0
		}
		version, _ := proxmox.Remember(ctx, c.Client.View, "version of "+c.Node, func(ctx context.Context) (proxmox.Version, error) {
			return c.Client.Nodes.Version(ctx, c.Node)
		})
		return version.Major
	}
}

// checkMediated warns of mdev on a mapping without mediated devices. It is no error, because the same
// apply may change the mapping.
func (d *vmDraft) checkMediated(ctx context.Context, c *guestplan.Checker, at path.Path) {
	device := settings.Fields(d.Config.At(at))
	name := settings.TextOf(device["mapping"])
	if name == "" || !settings.IsKnown(device["mdev"]) {
		return
	}
	mappings, err := c.Client.View.List(ctx, "/cluster/mapping/pci", nil, nil)
	if err == nil && slices.ContainsFunc(mappings, func(m proxmox.Object) bool { return m["id"] == name && m["mdev"] != "1" }) {
		d.Diags.AddAttributeWarning(at.AtName("mdev"), "mdev needs a mapping of mediated devices",
			fmt.Sprintf("The PCI mapping %s is not mediated, so Proxmox VE would not start the VM. Remove mdev, or use a mapping with mediated = true.", name))
	}
}
