package sdn

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// warnOfFabricTypos warns of a node or a new interface that does not exist. PVE accepts both, and they may come later.
func warnOfFabricTypos(ctx context.Context, c *objects.Change) {
	name, added := c.Plan.Text("node"), interfaceNames(c.Plan)
	isUpdate := c.State.Exists() && !c.Deletes
	if isUpdate {
		added = slices.DeleteFunc(added, func(each string) bool { return slices.Contains(interfaceNames(c.State), each) })
	}
	addsNothing := isUpdate && len(added) == 0
	if name == "" || addsNothing || handover.IsRepeated(ctx) {
		return
	}
	nodes, err := c.Client.View.Nodes(ctx)
	at := slices.IndexFunc(nodes, func(node proxmox.Node) bool { return node.Node == name })
	switch {
	case err != nil:
	case at < 0:
		names := make([]string, len(nodes))
		for i, node := range nodes {
			names[i] = node.Node
		}
		slices.Sort(names)
		c.Diags.AddAttributeWarning(path.Root("node"), "A node of an SDN fabric is not in the cluster",
			"Correct the name, unless "+name+" joins later: until then, the fabric does not reach it. The cluster's nodes are "+strings.Join(names, ", ")+".")
	case nodes[at].Online() && len(added) > 0:
		warnOfMissingInterfaces(ctx, c, name, added)
	}
}

func interfaceNames(node settings.Document) (names []string) {
	for _, each := range interfacesOf(node) {
		if name := settings.TextOf(settings.Field(each, "name")); name != "" {
			names = append(names, name)
		}
	}
	return names
}

func warnOfMissingInterfaces(ctx context.Context, c *objects.Change, node string, missing []string) {
	network, err := c.Client.View.NetworkConfig(ctx, node)
	if err != nil {
		return
	}
	var listed, alternative []string
	for _, each := range network.Interfaces {
		listed, alternative = append(listed, each["iface"]), append(alternative, strings.Fields(each["altnames"])...)
	}
	exists := func(name string) bool {
		return slices.Contains(listed, name) || slices.Contains(alternative, name) || c.Client.View.ChangesInterface(node, name)
	}
	missing = slices.DeleteFunc(missing, func(name string) bool {
		parent, _, _ := strings.Cut(name, ".") // The fabric's own stanza creates a VLAN such as eth1.20.
		return exists(name) || exists(parent)
	})
	if slices.Sort(listed); len(missing) > 0 {
		c.Diags.AddAttributeWarning(path.Root("interfaces"), "An SDN fabric uses an interface that its node lacks",
			"Node "+node+" has no interface "+strings.Join(missing, ", ")+", so the fabric finds no neighbor there. Correct the name, or create the interface "+
				"and refer to its resource. Proxmox VE lists "+objects.JoinNames(listed)+".")
	}
}

// checkFabric warns of the zones and controllers that take their peers from a removed IPv4 prefix.
func checkFabric(ctx context.Context, c *objects.Change) {
	if c.Deletes || c.State.Text("ipv4_prefix") == "" || !settings.IsNull(c.Plan.Values["ipv4_prefix"]) {
		return
	}
	users, _ := usersOfFabric(ctx, c) // Applying the SDN reports those that the token cannot see.
	c.WarnOfUsers(users, objects.Effect{
		Summary: "The users of an SDN fabric lose their peers", Consequence: "These need the IPv4 addresses of fabric " + c.State.Text("name"),
		Remedy: "Keep ipv4_prefix, unless this plan gives them peers or another fabric.",
	})
}
