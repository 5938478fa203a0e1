package firewall

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema defines the resource's schema.
func (r *Resource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages the firewall of a guest, a node, a VNet or the cluster, or a security group: options, ordered rules, IP " +
			"sets and aliases.\n\nThe resource manages its own rules around those of others, unless `ownership` is `exclusive`. It applies a change " +
			"with the fewest calls, in an order that allows no traffic which neither the old nor the new list allows, unless an alias moves to an unrelated address in the same apply. " +
			"Restrictions come first and relaxations last. In between, the resource adds rules from first to last and removes them from last to " +
			"first. The firewall is enabled last and disabled first. If someone else changes the firewall meanwhile, the provider " +
			"detects that from Proxmox VE's digest, reads the firewall again and continues.\n\nA guest's firewall is changed only if the guest has this " +
			"provider's ownership marker, which the provider puts on guests that it creates or adopts. Anything that is not configured is left unchanged: options, other IP sets and aliases, and the " +
			"rules if `rules` is omitted. When the guest is replaced, the same apply writes the firewall of the new one.\n\nProxmox " +
			"VE stores each firewall in a file of at most 1 MiB. The cluster's file also contains all security groups. The plan " +
			"fails if the resource's configuration cannot fit in that size.",
		Attributes: map[string]schema.Attribute{
			"id":      computed.String("The firewall's scope and import id, such as `vm/20001`, `node/pve1`, `vnet/web`, `cluster` or `security_group/web`, followed by `:tag` if only tagged rules are managed."),
			"scope":   scopeAttribute(),
			"reapply": tfbase.ReapplyAttribute(),
			"foreign": schema.BoolAttribute{
				Optional: true,
				MarkdownDescription: "Must be `true` for the firewall of a node, a VNet or the cluster, and for a security group. It confirms that you intend to change a firewall that does not " +
					"belong to a managed guest.",
			},
			"ownership": schema.StringAttribute{
				Optional: true, Computed: true,
				Validators: []validator.String{stringvalidator.OneOf(ownsAll, ownsTagged)},
				MarkdownDescription: "Which rules this resource manages. `exclusive` manages the whole list of rules and removes all others. `tagged` manages only the rules whose comment ends with the `tag`, and leaves the " +
					"others and their order unchanged. If omitted, the resource manages the rules that it has applied, and those of others stay. The plan then fails if it would delete " +
					"members of IP sets or addresses of aliases that existed before the resource managed them. Only a written `exclusive` deletes those.",
			},
			"tag": schema.StringAttribute{
				Optional: true, Validators: []validator.String{nameLike("a tag")},
				MarkdownDescription: "With `ownership = \"tagged\"`, the tag that identifies this resource's rules. It is appended to their comments as `[terraform:tag]`. Resources that " +
					"share a list of rules need different tags. Changing this forces replacement.",
			},
			"comment": schema.StringAttribute{
				Optional: true, Computed: true, MarkdownDescription: "The comment of a security group.",
			},
			"options": schema.SingleNestedAttribute{
				Optional: true, Computed: true, Attributes: optionAttributes(),
				MarkdownDescription: "The firewall's options. An option that was never configured is left unchanged. Removing one from the configuration resets it to Proxmox VE's default.",
			},
			"rules": schema.ListNestedAttribute{
				Optional: true, Computed: true, NestedObject: schema.NestedAttributeObject{Attributes: ruleAttributes()},
				MarkdownDescription: "The rules, in order: the first that matches applies. If omitted, existing rules are left unchanged. An empty list removes those that the resource manages.",
			},
			"ip_sets": schema.MapAttribute{
				Optional: true, Computed: true, ElementType: membersType,
				MarkdownDescription: "IP sets by their lower-case name. Members are addresses, networks or aliases; the prefix `!` excludes one. Rules refer to a set as `+name`.",
			},
			"aliases": schema.MapAttribute{
				Optional: true, Computed: true, ElementType: types.StringType,
				MarkdownDescription: "Aliases by name: an address or a network that rules and IP sets can refer to.",
			},
			"comments": schema.MapAttribute{
				Optional: true, Computed: true, ElementType: types.StringType,
				MarkdownDescription: "Comments, keyed by alias (`office`), IP set (`+admins`) or member of a set (`+admins/10.0.9.0/24`). A comment that was never configured is left " +
					"unchanged. Removing one from the configuration deletes it.",
			},
			"spoof_protection": schema.MapAttribute{
				Optional: true, Computed: true, ElementType: membersType,
				MarkdownDescription: "The source addresses that a guest may use, by network device (`net0`). Packets from other addresses, and frames with another MAC address than the " +
					"device's, are dropped. This manages Proxmox VE's IP set `ipfilter-net0` and relies on the MAC filter (`options.mac_filter`).",
			},
			"accept_lockout_risk": schema.BoolAttribute{
				Optional: true,
				MarkdownDescription: "Whether to enable the cluster's firewall even if no rule is known to keep the API (port 8006) and SSH reachable from where the provider runs. Access " +
					"then depends on Proxmox VE's built-in exceptions for the nodes' local network and the IP set `management`. `true` also allows a change of the cluster's firewall, a node's rules or a security group " +
					"that blocks this access, or traffic between the nodes.",
			},
		},
	}
}

func scopeAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{
		Required:            true,
		MarkdownDescription: "What the firewall belongs to. Set exactly one attribute. Changing this forces replacement.",
		Attributes: map[string]schema.Attribute{
			"vm": schema.Int64Attribute{
				Optional: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: "The VMID of a virtual machine.",
			},
			"container": schema.Int64Attribute{
				Optional: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: "The VMID of a container.",
			},
			"node": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.NodeName()}, MarkdownDescription: "The name of a node.",
			},
			"vnet": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.RegexMatches(vnetName, "must be two to eight letters and digits, beginning with a letter")},
				MarkdownDescription: "The name of an SDN VNet, which must be applied first. Its `forward` rules take effect only on nodes with `options.nftables`.",
			},
			"cluster": schema.BoolAttribute{
				Optional: true, MarkdownDescription: "`true` for the cluster.",
			},
			"security_group": schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.LengthAtMost(maxGroupNameLength), nameLike("a security group's name")},
				MarkdownDescription: "The name of a security group, in lower case: a list of rules that other firewalls can use. It is created if it does not exist.",
			},
		},
	}
}

// maxGroupNameLength is the maximum length of a security group's name.
const maxGroupNameLength = 18

// nameLike accepts lowercase names, which PVE stores unchanged.
func nameLike(what string) validator.String {
	return validators.RegexMatches(lowerName, "must be "+what+": two or more lower-case letters, digits, hyphens and underscores, beginning with a letter")
}

func optionAttributes() map[string]schema.Attribute {
	attributes := make(map[string]schema.Attribute, len(options))
	for _, o := range options {
		about := o.description + " For " + o.scopeNames() + "."
		switch o.kind {
		case boolean:
			attributes[o.name] = schema.BoolAttribute{Optional: true, Computed: true, MarkdownDescription: about}
		case number:
			attributes[o.name] = schema.Int64Attribute{Optional: true, Computed: true, Validators: o.bounds(), MarkdownDescription: about}
		case text:
			attribute := schema.StringAttribute{Optional: true, Computed: true, MarkdownDescription: about}
			if len(o.values) > 0 {
				attribute.Validators = []validator.String{stringvalidator.OneOf(o.values...)}
				attribute.MarkdownDescription += " One of `" + strings.Join(o.values, "`, `") + "`."
			}
			attributes[o.name] = attribute
		}
	}
	return attributes
}

func (o option) bounds() []validator.Int64 {
	if o.maximum == 0 {
		return []validator.Int64{int64validator.AtLeast(o.minimum)}
	}
	return []validator.Int64{int64validator.Between(o.minimum, o.maximum)}
}

// scopeNames describes the scopes that have the option.
func (o option) scopeNames() string {
	switch {
	case len(o.scopes) == len(everywhere):
		return "guests, nodes, VNets and the cluster"
	case o.appliesTo("vnet") && o.appliesTo("cluster"):
		return "VNets and the cluster"
	case o.appliesTo("vnet"):
		return "nodes and VNets"
	case o.appliesTo("vm") && o.appliesTo("cluster"):
		return "guests and the cluster"
	case o.appliesTo("vm") && o.appliesTo("node"):
		return "guests and nodes"
	case o.appliesTo("vm"):
		return "guests"
	case o.appliesTo("node"):
		return "nodes"
	}
	return "the cluster"
}

func ruleAttributes() map[string]schema.Attribute {
	text := func(about string, validators ...validator.String) schema.Attribute {
		return schema.StringAttribute{Optional: true, Validators: validators, MarkdownDescription: about}
	}
	return map[string]schema.Attribute{
		"direction": schema.StringAttribute{
			Required: true, Validators: []validator.String{stringvalidator.OneOf(directionIn, "out", directionForward, directionGroup)},
			MarkdownDescription: "The direction of the traffic: `in`, `out` or `forward`. Use `group` to insert the rules of a security group.",
		},
		"action": schema.StringAttribute{
			Required: true, MarkdownDescription: "`ACCEPT`, `DROP` or `REJECT`, or the security group's name if `direction` is `group`.",
		},
		"enabled": schema.BoolAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "Whether the rule is enabled. Defaults to `true`.",
		},
		"macro":            text("One of Proxmox VE's predefined sets of protocols and ports, such as `HTTPS`."),
		"protocol":         text("The protocol, such as `tcp`, `udp`, `icmp` or `icmpv6`."),
		"source_port":      text("The source ports: numbers, ranges such as `8000:8080`, or service names, separated by commas."),
		"destination_port": text("The destination ports, in the same form as `source_port`. With ICMP it is an older spelling of `icmp_type`."),
		"icmp_type":        text("The type of ICMP message, such as `echo-request`."),
		"source":           text("The source: addresses or networks separated by commas, an address range, an alias, or an IP set as `+name`."),
		"destination":      text("The destination, in the same form as `source`."),
		"interface":        text("The interface that the rule applies to. For a guest, the slot of its network device, such as `net0`."),
		"log_level":        text("The log level for matching traffic: `emerg`, `alert`, `crit`, `err`, `warning`, `notice`, `info`, `debug`, or `nolog` for no logging.", stringvalidator.OneOf(logLevels...)),
		"comment":          text(fmt.Sprintf("A one-line comment. With `%s` ownership, the tag is appended to it.", ownsTagged)),
	}
}
