package connection

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// contents are PVE's storage content types.
var contents = []string{"images", "rootdir", "iso", "vztmpl", "import", "snippets", "backup"}

// Schema describes the resource.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := requirementAttributes()
	maps.Copy(attributes, resultAttributes())
	attributes["timeouts"] = timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true})
	resp.Schema = schema.Schema{
		MarkdownDescription: "Checks a configuration's prerequisites: the cluster's identity, the token's privileges, and the storages and bridges on every node.\n\n" +
			"The checks run at each apply and refresh, and all failures are reported together. The resource also creates the pool that holds the provider's guests " +
			"and its record of used VMIDs (VMID reservations).\n\nDestroying this resource changes nothing in Proxmox VE: the pool stays, since it records which VMIDs were used.",
		Attributes: attributes,
	}
}

// requirementAttributes returns the attributes that declare the requirements.
func requirementAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"cluster": schema.StringAttribute{
			Optional: true, Validators: []validator.String{stringvalidator.LengthAtLeast(1)},
			MarkdownDescription: "The expected name of the cluster, or `standalone:<node>` for a node without a cluster. If the endpoint belongs to another cluster, that is an error, regardless of " +
				"`require_ready`. The check requires `Sys.Audit` on `/`.",
		},
		"pool": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.PoolName()},
			MarkdownDescription: "The pool for the provider's guests and for its record of used VMIDs (VMID reservations). Use the same name as in the provider's `defaults.pool`. The pool is created if it does not exist, and never deleted.",
		},
		"capabilities": schema.SetAttribute{
			Optional: true, ElementType: types.StringType,
			Validators:          []validator.Set{setvalidator.NoNullValues(), setvalidator.ValueStringsAre(stringvalidator.OneOf(privileges.CapabilityNames()...))},
			MarkdownDescription: "The capabilities (named sets of privileges) that the token must have, such as `vm.create` or `seed_iso`. [Privileges](../guides/privileges.md) lists them with their privileges.",
		},
		"storage_classes": schema.MapNestedAttribute{
			Optional:            true,
			MarkdownDescription: "Required storages, keyed by a label of your choice. Each must be enabled and active, and allow its content types, on every online node.",
			NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
				"storage": schema.StringAttribute{
					Required: true, Validators: []validator.String{validators.StorageName()},
					MarkdownDescription: "The storage.",
				},
				"content": schema.SetAttribute{
					Required: true, ElementType: types.StringType,
					Validators:          []validator.Set{setvalidator.SizeAtLeast(1), setvalidator.NoNullValues(), setvalidator.ValueStringsAre(stringvalidator.OneOf(contents...))},
					MarkdownDescription: "The content types that the storage must allow: `images`, `rootdir`, `iso`, `vztmpl`, `import`, `snippets` or `backup`.",
				},
			}},
		},
		"network_classes": schema.MapNestedAttribute{
			Optional:            true,
			MarkdownDescription: "Required bridges, keyed by a label of your choice. Each must exist and be active on every online node.",
			NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
				"bridge": schema.StringAttribute{
					Required: true, Validators: []validator.String{stringvalidator.LengthAtLeast(1)},
					MarkdownDescription: "The bridge or VNet.",
				},
			}},
		},
		"templates": schema.SetAttribute{
			Optional: true, ElementType: types.Int64Type, Validators: []validator.Set{setvalidator.NoNullValues()},
			MarkdownDescription: "VMIDs that must be VM templates, outside the provider's `vmid_range`.",
		},
		"require_ready": schema.BoolAttribute{
			Optional: true, Computed: true, // ModifyPlan sets the default.
			MarkdownDescription: "Whether the apply fails if one of this resource's checks finds an unmet condition. With `false`, unmet conditions are only reported in `conditions`. Defaults to `true`.",
		},
	}
}

// resultAttributes returns the computed attributes with the results.
func resultAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"identity":       computed.String("The cluster's name, or `standalone:<node>`. Null when the token may not read it."),
		"version":        computed.String("The Proxmox VE version of the node that serves the API."),
		"answering_node": computed.String("The node that serves the provider's API requests. Null when the token may not read it."),
		"nodes": schema.MapNestedAttribute{
			Computed: true, MarkdownDescription: "The nodes by name.",
			NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
				"online":             computed.Bool("Whether the node is online."),
				"version":            computed.String("The node's Proxmox VE version. Null when it does not respond."),
				"clock_skew_seconds": computed.Int64("How far the node's clock is ahead of the machine that runs Terraform, in steps of ten seconds. Null when the node does not respond, or without `Sys.Audit` on the node."),
			}},
		},
		"failure_domains": computed.StringList("The sorted names of the online nodes, each of which counts as one failure domain."),
		"privileges": schema.MapNestedAttribute{
			Computed: true, MarkdownDescription: "For each named set of privileges in `capabilities`, whether the token has those privileges.",
			NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
				"state":    computed.String("Whether the token has the privileges. `proven`: the privileges are granted on all objects that this resource names or, if it names none, on all objects of that kind. `inferred`: granted on some objects only. `missing`: not granted."),
				"missing":  computed.StringList("The missing privileges, such as `VM.Clone on /vms/9000`."),
				"inferred": computed.StringList("The privileges that are granted on some objects only."),
			}},
		},
		"ready": computed.Bool("`true` unless one of the `conditions` is `unmet`."),
		"conditions": schema.ListNestedAttribute{
			Computed: true, MarkdownDescription: "All conditions that were checked, the unmet ones first.",
			NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
				"type":    computed.String("The kind of check: `cluster`, `quorum`, `version`, `node`, `clock`, `pool`, `capability`, `storage`, `network` or `template`."),
				"subject": computed.String("What was checked, such as a node's name, an entry of `capabilities`, a key of `storage_classes` or `network_classes`, or a template's VMID."),
				"status":  computed.String("The result of the check: `met`, `unmet`, or `unknown` if the token lacks a privilege for the check or the node does not respond."),
				"reason":  computed.String("Why the condition is unmet or, if it is unknown, which privilege the check requires."),
			}},
		},
	}
}
