package mapping

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// mappingUse describes how VMs refer to a kind of mapping.
type mappingUse struct {
	// noun names the kind in messages; attribute is the set of its entries.
	noun, attribute string
	device          string
	// onePerNode is set if a node can have only one entry.
	onePerNode bool
}

var (
	pciUse       = mappingUse{noun: "PCI mapping", attribute: "devices", device: inuse.PCI}
	usbUse       = mappingUse{noun: "USB mapping", attribute: "devices", device: inuse.USB, onePerNode: true}
	directoryUse = mappingUse{noun: "directory mapping", attribute: "directories", device: inuse.Directory, onePerNode: true}
)

// entries returns the devices or directories of a mapping.
func (m mappingUse) entries(d settings.Document) []map[string]attr.Value {
	set, _ := d.Values[m.attribute].(types.Set)
	var entries []map[string]attr.Value
	for _, each := range set.Elements() {
		entries = append(entries, settings.Fields(each))
	}
	return entries
}

// nodes returns the sorted nodes of the entries, with "" for an unknown value.
func (m mappingUse) nodes(d settings.Document) []string {
	var nodes []string
	for _, entry := range m.entries(d) {
		nodes = append(nodes, settings.TextOf(entry["node"]))
	}
	slices.Sort(nodes)
	return nodes
}

func (m mappingUse) byGuests(name string) inuse.GuestUse {
	return inuse.Named(m.device, name)
}

// loss returns the nodes that lose their entry. A VM reads a mapping only when it starts, so a replacement under the same
// name takes nothing else.
func (m mappingUse) loss(ctx context.Context, c *objects.Change) objects.Loss {
	return objects.Loss{Nodes: c.RemovedNodes(ctx, slices.Compact(m.nodes(c.State)), slices.Compact(m.nodes(c.Plan)))}
}

func (m mappingUse) uses() []objects.Use { return []objects.Use{{Find: m.users, FollowsLoss: true}} }

// users returns the VMs that lose the mapping on their node.
func (m mappingUse) users(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	if c.Loss().IsEmpty() {
		return nil, objects.Effect{}
	}
	name, advice := c.State.Text("name"), "Without it, they could not start. Remove their devices, or give those another mapping."
	if !c.Loss().Object {
		advice += " Or move them to a node that has an entry, which works in the same apply if they are stopped and refer to this resource."
	}
	return m.byGuests(name).Losing(c.Loss(), "").Blockers(ctx, c, m.noun+" "+name, advice)
}

// check rejects two entries for one node where only one is allowed, and warns of changed entries.
func (m mappingUse) check(ctx context.Context, c *objects.Change) {
	after := m.nodes(c.Plan)
	for i, node := range after {
		repeatsNode := i > 0 && node != "" && node == after[i-1]
		if m.onePerNode && repeatsNode {
			c.Diags.AddAttributeError(path.Root(m.attribute), "A mapping has two entries for one node", fmt.Sprintf("A %s can have only one entry for node %s. Move the other "+
				"entry to a separate mapping.", m.noun, node))
		}
	}
	m.warnOfChangedEntries(ctx, c)
}

// warnOfChangedEntries warns of the running VMs on nodes whose entry gets another device or directory.
func (m mappingUse) warnOfChangedEntries(ctx context.Context, c *objects.Change) {
	var changed []string
	for _, former := range m.entries(c.State) {
		isKept := slices.ContainsFunc(m.entries(c.Plan), func(entry map[string]attr.Value) bool {
			return settings.IsSame(entry["node"], former["node"]) && settings.IsSame(entry["id"], former["id"]) && settings.IsSame(entry["path"], former["path"])
		})
		if node := settings.TextOf(former["node"]); !isKept && slices.Contains(m.nodes(c.Plan), node) {
			changed = append(changed, node)
		}
	}
	if c.Deletes || len(changed) == 0 {
		return
	}
	use := m.byGuests(c.State.Text("name"))
	use.OnlyRunning, use.OnNode = true, func(node string) bool { return slices.Contains(changed, node) }
	use.Warn(ctx, c, "Running VMs get a changed mapping only at their next start", m.noun+" "+c.State.Text("name"), "Reboot them from Proxmox VE after the apply.")
}

// checkPCIMapping compares the entries with the nodes' devices. PVE creates a mapping without
// checking it, but starts a VM only if every property matches the device.
func checkPCIMapping(ctx context.Context, c *objects.Change) {
	pciUse.check(ctx, c)
	mediated := c.Plan.Values["mediated"]
	if settings.IsSame(c.Plan.Values["devices"], c.State.Values["devices"]) && settings.IsSame(mediated, c.State.Values["mediated"]) {
		return
	}
	for _, entry := range pciUse.entries(c.Plan) {
		node, paths := settings.TextOf(entry["node"]), settings.TextOf(entry["path"])
		if paths == "" || !isOnline(ctx, c.Client, node) {
			continue
		}
		devices, err := c.Client.View.List(ctx, "/nodes/{node}/hardware/pci", map[string]string{"node": node}, url.Values{"pci-class-blacklist": {""}})
		if err != nil {
			continue // Listing hardware needs Sys.Audit on /. The check after the apply does not.
		}
		address, _, _ := strings.Cut(paths, ";")
		at := slices.IndexFunc(devices, func(device proxmox.Object) bool { return device["id"] == address || device["id"] == address+".0" })
		if at < 0 {
			c.Diags.AddAttributeWarning(path.Root("devices"), "A PCI mapping names a device that does not exist",
				fmt.Sprintf("Node %s has no device %s, so VMs that use this entry cannot start on that node. `lspci -Dn` on the node lists the addresses.", node, address))
			continue
		}
		if fixes := pciFixes(entry, mediated, devices[at]); len(fixes) > 0 {
			c.Diags.AddAttributeError(path.Root("devices"), "A PCI mapping does not match its device",
				fmt.Sprintf("Proxmox VE starts no VM with device %s of node %s unless the mapping describes it exactly. If that is the right device, set:\n  %s", address, node, strings.Join(fixes, "\n  ")))
		}
	}
}

// pciFixes returns the assignments that make an entry match a device.
func pciFixes(entry map[string]attr.Value, mediated attr.Value, device proxmox.Object) []string {
	id := func(prefix string) string {
		if device[prefix+"vendor"] == "" || device[prefix+"device"] == "" {
			return "null"
		}
		return strings.ReplaceAll(`"`+device[prefix+"vendor"]+":"+device[prefix+"device"]+`"`, "0x", "")
	}
	group := cmp.Or(strings.TrimPrefix(device["iommugroup"], "-1"), "null")
	var fixes []string
	for _, has := range []struct{ name, value string }{{"id", id("")}, {"subsystem_id", id("subsystem_")}, {"iommu_group", group}} {
		given := entry[has.name]
		if !given.IsUnknown() && strings.Trim(strings.ToLower(given.String()), "<>") != has.value {
			fixes = append(fixes, has.name+" = "+has.value)
		}
	}
	if can := device["mdev"] == "1"; !rows.IsUnknown(mediated) && settings.IsTrue(mediated) != can {
		fixes = append(fixes, fmt.Sprintf("mediated = %t (on the resource, not in devices)", can))
	}
	return fixes
}

func isOnline(ctx context.Context, client *proxmox.Client, name string) bool {
	nodes, _ := client.View.Nodes(ctx)
	return slices.ContainsFunc(nodes, func(node proxmox.Node) bool { return node.Node == name && node.Online() })
}

// verifyPCIMapping reports the problems that the nodes themselves find with a mapping. It runs
// after each write and refresh, because a new kernel or another slot changes what a device reports.
func verifyPCIMapping(ctx context.Context, c *objects.Change) {
	name := c.State.Text("name")
	for _, node := range slices.Compact(pciUse.nodes(c.State)) {
		if !isOnline(ctx, c.Client, node) {
			continue
		}
		all, err := c.Client.View.List(ctx, pciMappingsPath, nil, url.Values{"check-node": {node}})
		explain.AddWarningAs(c.Diags, "Cannot check the PCI mappings on a node", "check the PCI mappings on node "+node, err)
		at := slices.IndexFunc(all, func(each proxmox.Object) bool { return each["id"] == name })
		if at < 0 {
			continue
		}
		for _, check := range proxmox.NestedObjects(all[at]["checks"]) {
			c.Diags.AddWarning("A PCI mapping has a problem that keeps VMs from starting", fmt.Sprintf("Set id, subsystem_id, iommu_group and mediated to what "+
				"`pvesh get /nodes/%[1]s/hardware/pci` shows for the device.\n\nNode %[1]s reports this for mapping %[2]s: %[3]s", node, name, strings.TrimSpace(check["message"])))
		}
	}
}
