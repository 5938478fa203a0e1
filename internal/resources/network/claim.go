package network

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
)

// The two resource types that can manage an interface.
const interfaceResource, nodeResource = "network_interface", "node_network"

// removedEntry stands for an entry that an update removes, which no other proxmox_node_network may list either.
const removedEntry = "removed entry"

// managers has the type of the resource that the run plans for an interface, or [removedEntry], by import ID.
var managers runfacts.Map[string, string]

func claimInterface(_ context.Context, c *objects.Change) { claimFor(c, interfaceResource, c.Plan) }

// claimFor rejects an interface that a resource of the other type manages or deletes.
func claimFor(c *objects.Change, resourceType string, object settings.Document) {
	node, name := object.Text("node"), object.Text("name")
	if node == "" || name == "" {
		return
	}
	if first, _ := managers.Claim(c.Client.Facts, node+"/"+name, resourceType); first == resourceType {
		return
	}
	c.Diags.AddAttributeError(path.Root("name"), "Two resources manage network interface "+node+"/"+name,
		"An entry of a proxmox_node_network and another resource would overwrite or delete each other's interface. Keep one of them. "+
			"To give up a proxmox_network_interface without deleting the interface, replace it with a removed block that has destroy = false. "+
			`To give up an entry, apply on_removal = "keep", and then remove it.`)
}
