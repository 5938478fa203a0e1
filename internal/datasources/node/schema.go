package node

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	attributes := nodeAttributes()
	attributes["name"] = schema.StringAttribute{
		Required: true, Validators: []validator.String{validators.NodeName()},
		MarkdownDescription: "The node's name.",
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: "Reads a node's status and version, and the bridges and storages that guests can use on it.",
		Attributes:          attributes,
	}
}

// Schema describes the data source.
func (d *listDataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	attributes := nodeAttributes()
	attributes["name"] = computed.String("The node's name.")
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists all nodes of the cluster.\n\nA node that does not respond is listed with the values that are known.",
		Attributes: map[string]schema.Attribute{
			"nodes": schema.MapNestedAttribute{
				Computed:            true,
				MarkdownDescription: "The nodes by name.",
				NestedObject:        schema.NestedAttributeObject{Attributes: attributes},
			},
			"online": computed.StringList("The names of the nodes that are online, sorted. Do not build `for_each` or a guest's `node` from it: the plan would destroy or migrate guests whenever a node is down. Use `keys(nodes)`."),
		},
	}
}

// nodeAttributes returns the attributes of a node. Each is null if its value is not known.
func nodeAttributes() map[string]schema.Attribute {
	attributes := map[string]schema.Attribute{
		"status":          computed.String("The node's status as the cluster sees it: `online`, `offline` or `unknown`."),
		"answers_api":     computed.Bool("Whether this node serves the provider's API requests. Null without `Sys.Audit` on `/`."),
		"version":         computed.String("The version of Proxmox VE on the node, such as `9.2.11`. Null when the node does not respond."),
		"architecture":    computed.String("The architecture of the node's processor: `x86_64` or `aarch64`. Null before Proxmox VE 9.2, and if the node has not reported it."),
		"tls_fingerprint": computed.String("The SHA-256 fingerprint of the node's certificate, in the format of the provider's `tls_fingerprint` setting. Null when the fingerprint is not known."),
		"bridges": schema.MapNestedAttribute{
			Computed: true,
			MarkdownDescription: "The bridges and VNets that guests can be attached to, by name. Includes only those that the token may " +
				"see (`SDN.Use` or `SDN.Audit`). Null when the node does not respond.",
			NestedObject: schema.NestedAttributeObject{Attributes: bridgeAttributes()},
		},
		"storages": schema.MapNestedAttribute{
			Computed: true,
			MarkdownDescription: "The node's storages, by name. Includes only those that the token may see (`Datastore.Audit` or " +
				"`Datastore.AllocateSpace`). Null when the node does not respond.",
			NestedObject: schema.NestedAttributeObject{Attributes: storageAttributes()},
		},
	}
	maps.Copy(attributes, sizeAttributes())
	return attributes
}

func sizeAttributes() map[string]schema.Attribute {
	const audit = " Null without `Sys.Audit` on the node, or when the node is offline."
	return map[string]schema.Attribute{
		"cpus":              computed.Int64("The number of logical processors." + audit),
		"memory_bytes":      computed.Int64("The node's total memory, in bytes." + audit),
		"memory_used_bytes": computed.Int64("The node's memory in use, in bytes." + audit),
	}
}

func bridgeAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"type":       computed.String("The kind of bridge: `bridge`, `OVSBridge` or `vnet`."),
		"active":     computed.Bool("Whether the bridge is up."),
		"cidr":       computed.String("The node's own IPv4 address on the bridge, in CIDR notation. Null when it has none."),
		"vlan_aware": computed.Bool("Whether the bridge is VLAN-aware."),
	}
}

func storageAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"type":            computed.String("The kind of storage, such as `dir`, `lvmthin` or `nfs`."),
		"content_types":   computed.StringSet("The allowed content types: `images` (VM disks), `rootdir` (container volumes), `iso`, `vztmpl`, `backup`, `snippets`, `import`."),
		"enabled":         computed.Bool("Whether the storage is enabled."),
		"active":          computed.Bool("Whether the node can use the storage now. Null if the node timed out reading its storages."),
		"shared":          computed.Bool("Whether the storage is shared: all nodes see the same content."),
		"available_bytes": computed.Int64("The free space, in bytes. Null when the storage is not active."),
	}
}
