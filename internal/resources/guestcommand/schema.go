package guestcommand

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle/agent"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// model is the resource's configuration, plan or state.
type model struct {
	arguments
	outcome

	Triggers types.Map `tfsdk:"triggers"`
}

// outcome is what the last run of the command left. In a state, a null exit code means that the
// result is unknown.
type outcome struct {
	ExitCode     types.Int64  `tfsdk:"exit_code"`
	Stdout       types.String `tfsdk:"stdout"`
	Stderr       types.String `tfsdk:"stderr"`
	Installation types.String `tfsdk:"installation"`
}

// Schema describes the resource.
func (r *Resource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	const docStream = " Bytes that are not UTF-8 become U+FFFD. It is null if the result is unknown, or beyond the 16 MiB that the agent captures."
	resp.Schema = schema.Schema{
		MarkdownDescription: "Runs a command in a VM through the guest agent, without SSH, and records its result.\n\n" + docLimits + "\n\n" +
			"The command runs again when `vmid`, `command` or `triggers` change, when the VM is replaced, reinstalled or restored to before a reinstall, and after a non-zero exit code. " +
			"The plan shows that as an update with an unknown `exit_code`. Take `vmid` from the VM's resource, so that the VM is applied first.\n\n" +
			"After a lost response, a timeout or an interrupt, the apply fails and the result is unknown. Neither that apply nor a later one repeats the command " +
			"until you change `triggers`. If that was its first run, the resource is tainted: plans warn, and applies fail at this resource until you " +
			"change `triggers` or accept the run with `terraform untaint`. Other resources and `terraform destroy` are not held up.\n\n" +
			"A command may still run twice if a run is killed before it saves the state. In CI, " +
			"[keep `.terraform`](../guides/ci.md#local-files) between plan and apply, or one with `create_before_destroy` may run twice too.\n\n" +
			"Destroying the resource runs nothing. It cannot be imported, because Proxmox VE keeps no record of commands.",
		Attributes: map[string]schema.Attribute{
			"vmid":    schema.Int64Attribute{Required: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: docVMID},
			"command": schema.ListAttribute{Required: true, ElementType: types.StringType, Validators: commandValidators(), MarkdownDescription: docCommand},
			"input": schema.StringAttribute{
				Optional: true, WriteOnly: true, Sensitive: true,
				MarkdownDescription: docInput + " Changing only this value causes no diff: to run the command again, change `triggers` too. If the command prints it, it is in `stdout`. " +
					"Write-only attributes need Terraform or OpenTofu 1.11.",
			},
			"triggers": schema.MapAttribute{
				Optional: true, ElementType: types.StringType, MarkdownDescription: "Arbitrary values whose change runs the command again, such as the hash of a script.",
			},
			"timeout": schema.StringAttribute{Optional: true, Validators: []validator.String{validators.Duration()}, MarkdownDescription: docTimeout},
			"show_output": schema.BoolAttribute{
				Optional:            true,
				MarkdownDescription: "Whether the error of a failed command shows the last 4 KiB of its output, which may contain secrets. Defaults to `false`.",
			},
			"exit_code": computed.Int64("The exit code, or 128 plus the number of the signal that ended the command. It is null if the result is unknown."),
			"stdout":    schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: "The command's standard output." + docStream},
			"stderr":    schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: "The command's standard error." + docStream},
			"installation": computed.String("The system in which the command ran: the VM's `uid` and the number of its reinstalls, " +
				"which the provider counts in the VM's notes."),
		},
	}
}

// ValidateConfig checks the limits.
func (r *Resource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	var config model
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	config.validate(&resp.Diagnostics)
}

// asksTheSame reports whether two models are known to ask for the same run. A null trigger is not listed.
func (m *model) asksTheSame(other model) bool {
	isSameCommand := m.VMID.Equal(other.VMID) && m.Command.Equal(other.Command)
	if !isSameCommand || m.Triggers.IsUnknown() || other.Triggers.IsUnknown() {
		return false
	}
	covers := func(a, b types.Map) bool {
		others := b.Elements()
		for name, value := range a.Elements() {
			if !value.IsNull() && !value.Equal(others[name]) {
				return false
			}
		}
		return true
	}
	return covers(m.Triggers, other.Triggers) && covers(other.Triggers, m.Triggers)
}

func (o *outcome) failed() bool { return o.ExitCode.ValueInt64() != 0 }

func (o *outcome) isUnknown() bool { return o.ExitCode.IsNull() }

func pendingOutcome() outcome {
	return outcome{ExitCode: types.Int64Unknown(), Stdout: types.StringUnknown(), Stderr: types.StringUnknown(), Installation: types.StringUnknown()}
}

// outcomeOf converts the result of a command that was or may have been started.
func outcomeOf(result agent.CommandResult, diags *diag.Diagnostics) outcome {
	o := outcome{Installation: types.StringValue(result.Installation)}
	if result.Exit == nil {
		return o
	}
	stream := func(name, text string, truncated bool) types.String {
		if truncated {
			diags.AddWarning("A command's output was truncated", name+" is null, because the guest agent did not capture all of it. Write it to a file instead.")
			return types.StringNull()
		}
		return types.StringValue(strings.ToValidUTF8(text, "\uFFFD"))
	}
	o.ExitCode = types.Int64Value(int64(result.Exit.Code))
	o.Stdout, o.Stderr = stream("stdout", result.Exit.Stdout, result.Exit.StdoutTruncated), stream("stderr", result.Exit.Stderr, result.Exit.StderrTruncated)
	return o
}
