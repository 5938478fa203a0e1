package replication

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists storage replication jobs, and whether their replicas are up to date.\n\n" +
			"A job's lag is the time since its last successful run started, whether or not the guest's data has changed since. Jobs of guests that the token may not read (VM.Audit) are omitted.",
		Attributes: map[string]schema.Attribute{
			"vmid": schema.Int64Attribute{Optional: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: "Only jobs of the guest with this VMID."},
			"job":  schema.StringAttribute{Optional: true, MarkdownDescription: "Only this job, such as `101-0`."},
			"max_lag": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.Duration()},
				MarkdownDescription: "The maximum age of a replica that counts as ready, such as `5m`. Defaults to no limit.",
			},
			"ready": computed.Bool("Whether at least one job is listed, and every listed job is `ready`."),
			"jobs": schema.ListNestedAttribute{
				Computed: true, MarkdownDescription: "The jobs.",
				NestedObject: schema.NestedAttributeObject{Attributes: jobAttributes()},
			},
		},
	}
}

func jobAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"id":               computed.String("The job's id: the guest's VMID and a number, such as `101-0`."),
		"vmid":             computed.Int64("The guest's VMID."),
		"source":           computed.String("The node that the guest is on."),
		"target":           computed.String("The node that the volumes are copied to."),
		"schedule":         computed.String("When the job runs, as a Proxmox VE calendar event such as `*/15`."),
		"comment":          computed.String("The job's comment."),
		"enabled":          computed.Bool("Whether the job is enabled."),
		"last_sync":        computed.String("When the last successful run started (RFC 3339, UTC)."),
		"last_try":         computed.String("When the last run started, successful or not (RFC 3339, UTC)."),
		"next_sync":        computed.String("When the next run is due (RFC 3339, UTC). It is the current time for a job that is new or was told to run now, and null for a disabled one."),
		"duration_seconds": computed.Float64("How long the last run took, in seconds."),
		"fail_count":       computed.Int64("The number of failures since the last success."),
		"error":            computed.String("The error of the last run."),
		"lag_seconds": computed.Int64("The seconds since the last successful run started, by the node's clock. Without Sys.Audit on the " +
			"node, the clock of the machine that runs Terraform is used."),
		"ready": computed.Bool("Whether the replica is usable: the job is enabled and not being removed, its last run succeeded, its lag is at most `max_lag`, " +
			"and its target is online and has every attached volume that is replicated, in its current size. Without Datastore.Audit on the storage and VM.Config.Disk on the guest, " +
			"the volumes are looked up in the log of the last run instead."),
		"problems": computed.StringList("The reasons why the job is not `ready`. Empty if it is ready."),
	}
}
