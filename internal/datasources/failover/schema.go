package failover

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Reports whether HA could start each guest on another node if the guest's node failed now.\n\n" +
			"It checks quorum and HA's state, rules and groups. On each node that HA may choose, it checks the guest's storages, replicas, seed, ISO images, " +
			"snippets, bridges and resource mappings. It does not check free memory or CPUs, and counts one vote for each node. " +
			"A guest that HA keeps stopped is judged like the others, and stays stopped after its recovery. See [When a node fails or is retired](../guides/node-failure.md).",
		Attributes: map[string]schema.Attribute{
			"vmids": schema.ListAttribute{ // The framework takes quadratic time for a set.
				Optional: true, ElementType: types.Int64Type, Validators: []validator.List{listvalidator.NoNullValues(), listvalidator.ValueInt64sAre(validators.VMID())},
				MarkdownDescription: "The VMIDs of the guests to check. Defaults to all guests that HA manages.",
			},
			"max_lag": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.Duration()},
				MarkdownDescription: "The maximum age of a replica that counts as safe, such as `15m`. Defaults to no limit.",
			},
			"safe":     computed.Bool("Whether every guest is `safe`. Without `vmids`, it is also false if no guest is found."),
			"problems": computed.StringList("The problems of all guests, each with its guest's name, for an `error_message`. Empty if `safe` is true."),
			"guests": schema.MapNestedAttribute{
				Computed: true, MarkdownDescription: "The guests, by VMID.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"vmid": computed.Int64("The guest's VMID."),
					"name": computed.String("The guest's name. Null if the token cannot see the guest."),
					"node": computed.String("The node that the guest is on. Null if the token cannot see the guest."),
					"status": computed.String("`safe` if the guest can start on every node that HA may choose, `unsafe` if it cannot or HA would not recover it, " +
						"and `unknown` if something that it needs cannot be read."),
					"safe":     computed.Bool("Whether `status` is `safe`."),
					"nodes":    computed.StringList("The nodes that HA may choose, without those on which the guest is known not to start."),
					"problems": computed.StringList("Why the guest is not `safe`, with the remedies."),
					"replica_age_seconds": computed.Int64("The age in seconds of the oldest replica on a node that HA may choose. A failover loses the writes of that time. " +
						"Null without such a replica."),
				}},
			},
		},
	}
}
