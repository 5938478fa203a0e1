// Package guestcommand implements proxmox_guest_command, as a resource and as an action.
package guestcommand

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle/agent"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// arguments are what the resource and the action share.
type arguments struct {
	VMID       types.Int64  `tfsdk:"vmid"`
	Command    types.List   `tfsdk:"command"`
	Input      types.String `tfsdk:"input"`
	Timeout    types.String `tfsdk:"timeout"`
	ShowOutput types.Bool   `tfsdk:"show_output"`
}

const defaultTimeout = 10 * time.Minute

// The descriptions that both schemas share.
const (
	docLimits = "The command runs as the agent's user, usually root, and a non-zero exit code is an error. The VM must be managed by this provider, " +
		"and its agent must allow `guest-exec`, which RHEL and its derivatives disable."
	docVMID    = "The VMID of the VM, inside the provider's `vmid_range`. Containers have no guest agent."
	docCommand = "The program and its arguments, in ASCII and up to 40 KiB. No shell is implied: for pipes or variables, use `[\"sh\", \"-c\", \"…\"]`, " +
		"or `[\"sh\"]` with the script as `input`."
	docInput   = "The command's standard input, up to 64 KiB of any text. It is not logged, or stored in the plan or the state."
	docTimeout = "The timeout of the command, including the wait for a booting VM's agent. A command that times out is not stopped. Defaults to `10m`."
)

func commandValidators() []validator.List {
	return []validator.List{listvalidator.SizeAtLeast(1), listvalidator.NoNullValues()}
}

func (a *arguments) vmid() int { return int(a.VMID.ValueInt64()) }

func (a *arguments) action() string { return fmt.Sprintf("run the command in VM %d", a.vmid()) }

// words returns the command. An unknown element is empty.
func (a *arguments) words() []string {
	words := make([]string, len(a.Command.Elements()))
	for i, element := range a.Command.Elements() {
		word, _ := element.(types.String)
		words[i] = word.ValueString()
	}
	return words
}

// validate rejects what PVE cannot pass to the agent, without showing any value.
func (a *arguments) validate(diags *diag.Diagnostics) {
	if size := len(a.Input.ValueString()); size > proxmox.MaxAgentInput {
		diags.AddAttributeError(path.Root("input"), "The input is too large",
			fmt.Sprintf("It has %d bytes, and Proxmox VE accepts %d. Split it over several commands, or let the guest download it.", size, proxmox.MaxAgentInput))
	}
	size := 0
	for i, word := range a.words() {
		size += len(word) + proxmox.ArgumentOverhead
		validators.CheckAgentText(path.Root("command").AtListIndex(i), word, `Pass it as input instead, for example in a script for command = ["sh"].`, diags)
	}
	if size > proxmox.MaxAgentCommand {
		diags.AddAttributeError(path.Root("command"), "The command is too long",
			fmt.Sprintf(`It has %d bytes, and the limit is %d. Pass a script as input to command = ["sh"] instead.`, size, proxmox.MaxAgentCommand))
	}
	if elements := a.Command.Elements(); len(elements) > 0 && elements[0].Equal(types.StringValue("")) {
		diags.AddAttributeError(path.Root("command").AtListIndex(0), "The command has no program", "Its first element must be the program's name or path.")
	}
}

// check rejects a command that the range, the guest or the token does not allow. Of a VM that this
// run may still create, only the privileges are checked.
func (a *arguments) check(ctx context.Context, data *tfbase.ProviderData, uid string, diags *diag.Diagnostics) {
	if !data.RequireVMIDRange(diags) {
		return
	}
	use := tfbase.Use{Capability: "guest.command", Action: "run a command in the VM"}
	scope := privileges.Scope{"vmid": {strconv.Itoa(a.vmid())}}
	switch {
	case a.VMID.IsUnknown():
	case len(data.Run().Guest(a.vmid()).Created) > 0:
		use.Scope = scope
	case !data.Run().Guest(a.vmid()).LosesSystem():
		switch err := agent.CheckVM(ctx, data.Client, a.vmid(), uid); {
		case err == nil:
			use.Scope = scope
		case !proxmox.HasOwnership(err, proxmox.Gone) && !data.Run().IsChanging(a.vmid()): // The change may adopt it.
			explain.AddAttributeError(diags, path.Root("vmid"), a.action(), err)
			return
		}
	}
	use.Check(ctx, data.Client, diags)
}

// withTimeout limits the command. The caller must call cancel.
func (a *arguments) withTimeout(ctx context.Context) (bounded context.Context, cancel context.CancelFunc) {
	timeout := defaultTimeout
	if !a.Timeout.IsNull() {
		timeout, _ = time.ParseDuration(a.Timeout.ValueString())
	}
	return context.WithTimeout(ctx, timeout)
}

// addFailure reports a non-zero exit code. hidden says how to see the output if it is not shown.
func (a *arguments) addFailure(exit *proxmox.Exit, input, hidden string, diags *diag.Diagnostics) {
	detail := hidden
	if a.ShowOutput.ValueBool() {
		detail = showOutput(exit, input)
	}
	diags.AddError(fmt.Sprintf("The command in VM %d failed with exit code %d", a.vmid(), exit.Code), detail)
}

// shownBytes is how much of the end of each stream is shown.
const shownBytes = 4096

// showOutput formats the end of a command's output, without the input and without control
// characters, which the guest could aim at the terminal.
func showOutput(exit *proxmox.Exit, input string) string {
	var parts []string
	for _, stream := range []struct{ name, text string }{{"stdout", exit.Stdout}, {"stderr", exit.Stderr}} {
		text := stream.text
		if secret := strings.TrimSpace(input); secret != "" {
			text = strings.ReplaceAll(text, secret, "(input)")
		}
		text = strings.Map(func(r rune) rune {
			if unicode.IsControl(r) && r != '\n' && r != '\t' {
				return -1
			}
			return r
		}, text[max(0, len(text)-shownBytes):])
		text = strings.TrimRight(text, "\n")
		if text != "" {
			parts = append(parts, stream.name+":\n  "+strings.ReplaceAll(text, "\n", "\n  "))
		}
	}
	if len(parts) == 0 {
		return "The command wrote no output."
	}
	return strings.Join(parts, "\n\n")
}

// addError reports a command that did not start, or whose result is unknown. unknown says what to
// do then.
func (a *arguments) addError(err error, unknown string, diags *diag.Diagnostics) {
	switch {
	case isUnknown(err):
		explain.AddError(diags, fmt.Sprintf("finish the command in VM %d", a.vmid()), err, unknown)
	case apierrors.IsAgentRefusal(err) && apierrors.DisabledAgentCommand(err) == "":
		explain.AddError(diags, a.action(), err, "The command was not started. Its first element must be a program in the guest, without arguments: no shell is implied.")
	default:
		explain.AddError(diags, a.action(), err, "The command was not started.")
	}
}

func isUnknown(err error) bool {
	return errors.As(err, new(*agent.UnknownResultError))
}
