// Package guestprobe implements the proxmox_guest_probe data source.
package guestprobe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

type dataSource struct{ tfbase.DataSourceBase }

var _ datasource.DataSourceWithConfigure = (*dataSource)(nil)

// NewDataSource returns the proxmox_guest_probe data source.
func NewDataSource() datasource.DataSource {
	return &dataSource{tfbase.DataSourceBase{Name: "guest_probe"}}
}

// model contains the arguments and the results.
type model struct {
	VMID          types.Int64  `tfsdk:"vmid"`
	Service       types.String `tfsdk:"service"`
	Timeout       types.String `tfsdk:"timeout"`
	Node          types.String `tfsdk:"node"`
	Agent         types.Bool   `tfsdk:"agent_answers"`
	ServiceState  types.String `tfsdk:"service_state"`
	ServiceActive types.Bool   `tfsdk:"service_active"`
}

const defaultTimeout = 30 * time.Second

// Schema describes the data source.
func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Checks whether a VM's guest agent responds, and reads the state of a systemd service.\n\n" +
			"It queries only managed VMs in `vmid_range`, and VMs listed in the provider's `fence_scope.vmids`. The agent check requires VM.GuestAgent.Audit on " +
			"the VM. The service check runs `systemctl is-active` in the guest, and requires VM.GuestAgent.Unrestricted. Proxmox VE 8 requires VM.Monitor for both.",
		Attributes: map[string]schema.Attribute{
			"vmid": schema.Int64Attribute{Required: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: "The VMID of the VM to probe."},
			"service": schema.StringAttribute{
				Optional: true, MarkdownDescription: "The systemd unit to check, such as `postgresql` or `nginx.service`. It is not passed through a shell.",
			},
			"timeout": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.Duration()}, MarkdownDescription: "The timeout for the VM's response. Defaults to `30s`.",
			},
			"node":           computed.String("The node that the VM is on."),
			"agent_answers":  computed.Bool("Whether the guest agent responds. It is `false` for a VM that is off or has no agent."),
			"service_state":  computed.String("The state of `service`, such as `active`, `inactive`, `failed` or `activating`. Null if no service is set or the agent does not respond."),
			"service_active": computed.Bool("Whether the service is `active`. Null when `service_state` is null."),
		},
	}
}

// Read probes the VM.
func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	state, client := tfbase.Begin[model](ctx, d.Data, req.Config, &resp.Diagnostics)
	if client == nil {
		return
	}
	timeout := defaultTimeout
	if !state.Timeout.IsNull() {
		timeout, _ = time.ParseDuration(state.Timeout.ValueString())
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := state.probe(ctx, client); err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("probe VM %d", state.VMID.ValueInt64()), err)
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

func (m *model) probe(ctx context.Context, client *proxmox.Client) error {
	if service := m.Service.ValueString(); !m.Service.IsNull() && !proxmox.IsUnitName(service) {
		return fmt.Errorf("%q is not the name of a systemd unit", service)
	}
	target, err := client.Gate.Probe(ctx, int(m.VMID.ValueInt64()))
	if refused, ok := errors.AsType[*proxmox.OwnershipError](err); ok && refused.Ownership == proxmox.Gone {
		return fmt.Errorf("there is no VM %d", m.VMID.ValueInt64())
	}
	if err != nil {
		return err
	}
	responses, err := client.VMs.AgentResponds(ctx, target)
	if err != nil {
		return err
	}
	m.Node, m.Agent = types.StringValue(target.Config().Node), types.BoolValue(responses)
	m.ServiceState, m.ServiceActive = types.StringNull(), types.BoolNull()
	if m.Service.IsNull() || !responses {
		return nil
	}
	state, err := client.VMs.ServiceState(ctx, target, m.Service.ValueString())
	if err != nil {
		return err
	}
	m.ServiceState, m.ServiceActive = types.StringValue(state), types.BoolValue(state == "active")
	return nil
}
