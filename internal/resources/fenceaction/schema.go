package fenceaction

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/listplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/mapplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/objectplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/fenceconfig"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the resource.
func (r *Resource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Fences a VM or a node: stops the VM, disconnects its network, or stops all guests of the node, and verifies the result.\n\n" +
			"For a failover, make the standby service depend on this resource, so that it starts only once the primary is known to be down. Preconditions are checked before anything is " +
			"stopped. If the result cannot be verified, `state` is `unknown`, never `fenced`.\n\n" +
			"To fence guests that the provider does not manage, set `foreign = true` and list them in the provider's `fence_scope`.\n\n" +
			"Each refresh verifies the fence again. If somebody or HA has started a guest since, the fence is reported as `lapsed` and not repeated, so that a " +
			"scheduled apply does not stop a failback. To repeat the fence, change a value in `triggers` or set `refence = true`.",
		Attributes: attributes(),
	}
}

func attributes() map[string]schema.Attribute {
	all := map[string]schema.Attribute{
		"unfence_on_destroy": flag("Whether destroying this resource undoes the fence. Undoing waits until the node is online and has quorum, then starts the guests that the fence " +
			"stopped or reconnects the network devices. The requested HA state of those guests returns to `started`. If `false`, destroying " +
			"only removes the resource from the Terraform state."),
		"refence": flag("Whether the next apply repeats the fence when `state` is `lapsed`, meaning that a fenced guest is running or connected again. " +
			"It then stops or disconnects the guest on whichever node that is, without checking `precondition`, and checks `require_durable` only afterwards."),
		"triggers": schema.MapAttribute{
			Optional: true, ElementType: types.StringType,
			MarkdownDescription: "Arbitrary values. Changing one performs the fence again.",
		},
		"state": schema.StringAttribute{
			Computed: true, PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()},
			MarkdownDescription: "The fence's state. `fenced`: verified, and nothing is known that would undo it. `transient`: verified now, but `reasons` lists what could undo it. `unknown`: cannot be verified, " +
				"such as for a node that is off. `attested`: the target cannot be reached, and `attestation` vouches that it is down. `lapsed`: a fenced guest is running or connected again.",
		},
		"reasons": schema.ListAttribute{
			Computed: true, ElementType: types.StringType, PlanModifiers: []planmodifier.List{listplanmodifier.UseStateForUnknown()},
			MarkdownDescription: "The reasons why the `state` attribute is not `fenced`.",
		},
		"checks": schema.MapAttribute{
			Computed: true, ElementType: types.BoolType, PlanModifiers: []planmodifier.Map{mapplanmodifier.UseStateForUnknown()},
			MarkdownDescription: "The checks of the last verification, and whether each passed: `stopped`, `links-down`, `node`, `onboot-off`, `ha` and `guests-visible`. " +
				"Two more appear only as `false`: `not-locked` while a backup, migration or rollback may start a guest, and `kind` if the VMID is no longer a VM.",
		},
		"fenced_at": schema.StringAttribute{
			Computed: true, PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()},
			MarkdownDescription: "When the fence was performed and verified, or attested, in UTC (RFC 3339). Null if the fence failed partway: the next apply then replaces the resource and finishes the fence.",
		},
		"before": beforeAttribute(),
	}
	addTarget(all)
	addConditions(all)
	return all
}

func beforeAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{
		Computed: true, PlanModifiers: []planmodifier.Object{objectplanmodifier.UseStateForUnknown()},
		MarkdownDescription: "The guests that were running and the network devices that were connected before the fence. `unfence_on_destroy` restores them. Null if there were none.",
		Attributes: map[string]schema.Attribute{
			"guests": schema.ListNestedAttribute{
				Computed: true, MarkdownDescription: "The guests that ran before the fence.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"kind":         computed.String("The kind of guest: `vm` or `container`."),
					"vmid":         computed.Int64("The guest's VMID."),
					"ha_requested": computed.String("The guest's requested HA state, such as `started`. Empty if HA does not manage the guest, or the state cannot be read."),
				}},
			},
			"links_up": computed.StringList("The network devices whose links were up before the fence, such as `net0`."),
		},
	}
}

func flag(doc string) schema.Attribute {
	return schema.BoolAttribute{
		Optional: true, Computed: true, PlanModifiers: []planmodifier.Bool{keepDefault{}}, MarkdownDescription: doc + " Defaults to `false`.",
	}
}

// addTarget adds the attributes that select the target. Changing the target forces replacement.
func addTarget(all map[string]schema.Attribute) {
	all["action"] = schema.StringAttribute{
		Required: true, MarkdownDescription: fenceconfig.Docs["action"], Validators: []validator.String{fenceconfig.ActionNames()},
	}
	all["node"] = schema.StringAttribute{
		Required: true, MarkdownDescription: fenceconfig.Docs["node"], Validators: []validator.String{validators.NodeName()},
	}
	all["vmid"] = schema.Int64Attribute{
		Optional: true, MarkdownDescription: fenceconfig.Docs["vmid"], Validators: []validator.Int64{validators.VMID()},
	}
	all["uid"] = schema.StringAttribute{Optional: true, MarkdownDescription: fenceconfig.Docs["uid"]}
	all["nics"] = schema.SetAttribute{
		Optional: true, ElementType: types.StringType, MarkdownDescription: fenceconfig.Docs["nics"],
		Validators: []validator.Set{setvalidator.SizeAtLeast(1), setvalidator.NoNullValues(), setvalidator.ValueStringsAre(validators.Slot(guestconfig.NetworkSlots))},
	}
	all["foreign"] = flag(fenceconfig.Docs["foreign"])
}

func addConditions(all map[string]schema.Attribute) {
	all["timeout"] = duration(fenceconfig.Docs["timeout"], fenceconfig.DefaultTimeout)
	all["guest_timeout"] = duration(fenceconfig.Docs["guest_timeout"], fenceconfig.DefaultGuestTimeout)
	all["attestation"] = schema.StringAttribute{Optional: true, MarkdownDescription: fenceconfig.Docs["attestation"]}
	all["require_durable"] = flag(fenceconfig.Docs["require_durable"])
	all["precondition"] = schema.SingleNestedAttribute{
		Optional: true, MarkdownDescription: fenceconfig.Docs["precondition"],
		Attributes: map[string]schema.Attribute{
			"replication": schema.SingleNestedAttribute{
				Optional: true, MarkdownDescription: fenceconfig.Docs["replication"],
				Attributes: map[string]schema.Attribute{
					"job":     schema.StringAttribute{Required: true, MarkdownDescription: fenceconfig.Docs["job"]},
					"max_lag": schema.StringAttribute{Optional: true, MarkdownDescription: fenceconfig.Docs["max_lag"], Validators: []validator.String{validators.Duration()}},
				},
			},
		},
	}
}

func duration(doc, byDefault string) schema.Attribute {
	return schema.StringAttribute{
		Optional: true, Computed: true, PlanModifiers: []planmodifier.String{keepDefault{byDefault}},
		MarkdownDescription: doc, Validators: []validator.String{validators.Duration()},
	}
}
