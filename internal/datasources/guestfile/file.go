// Package guestfile implements proxmox_guest_file, as a data source and as an ephemeral resource.
package guestfile

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/diag"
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

// model contains the arguments and the results.
type model struct {
	VMID          types.Int64  `tfsdk:"vmid"`
	Path          types.String `tfsdk:"path"`
	Wait          types.Bool   `tfsdk:"wait"`
	Optional      types.Bool   `tfsdk:"optional"`
	Timeout       types.String `tfsdk:"timeout"`
	Content       types.String `tfsdk:"content"`
	ContentBase64 types.String `tfsdk:"content_base64"`
}

const (
	defaultTimeout = 5 * time.Minute
	// previewTimeout limits a read that the apply will repeat.
	previewTimeout = 10 * time.Second
)

// The descriptions that both schemas share.
const (
	docLimits = "The VM must be managed by this provider, and its agent must allow the `guest-file` commands, which RHEL and its derivatives disable. " +
		"A file of 16 MiB or more is an error. So is a stopped VM, also in a destroy, unless `optional` is set."
	docVMID     = "The VMID of the VM, inside the provider's `vmid_range`. Containers have no guest agent."
	docPath     = "The file's absolute path in the guest, in ASCII."
	docWait     = "Whether to wait until the file exists, such as one that cloud-init has yet to write. Defaults to `false`."
	docOptional = "Whether a stopped VM or a missing file gives null content instead of an error. Defaults to `false`."
	docTimeout  = "The timeout of the read, including the wait for a booting VM's agent and for the file. Defaults to `5m`."
	docContent  = "The file's text. It is null if the file is not UTF-8: use `content_base64` then."
	docBase64   = "The file's exact bytes in base64."
)

func pathValidators() []validator.String {
	return []validator.String{stringvalidator.LengthBetween(1, maxPath), validators.AgentText("Read the file through a link with an ASCII name.")}
}

// maxPath keeps the encoded request within the 8 KiB that PVE accepts.
const maxPath = 2048

func (m *model) vmid() int { return int(m.VMID.ValueInt64()) }

// read checks the privileges and reads the file. limit shortens the timeout, unless it is 0.
func (m *model) read(ctx context.Context, client *proxmox.Client, limit time.Duration, diags *diag.Diagnostics) {
	timeout := defaultTimeout
	if !m.Timeout.IsNull() {
		timeout, _ = time.ParseDuration(m.Timeout.ValueString())
	}
	if limit != 0 {
		timeout = min(timeout, limit)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	action := fmt.Sprintf("read %s in VM %d", m.Path.ValueString(), m.vmid())
	guest, own, err := agent.FindVM(ctx, client, m.vmid(), "")
	if proxmox.HasOwnership(err, proxmox.Gone) {
		diags.AddError("Cannot "+action+": the VM does not exist", "If this run creates it, add the VM to depends_on, so that the file is read during the apply.")
		return
	}
	if err != nil {
		explain.AddError(diags, action, err)
		return
	}
	use := tfbase.Use{Capability: "guest.file", Action: "read a file in the VM", Scope: privileges.Scope{"vmid": {strconv.Itoa(m.vmid())}}}
	if !use.Check(ctx, client, diags) {
		return
	}
	content, err := agent.ReadFile(ctx, client, guest, agent.FileRequest{Path: m.Path.ValueString(), Wait: m.Wait.ValueBool(), Optional: m.Optional.ValueBool(), Own: own})
	m.Content, m.ContentBase64 = types.StringNull(), types.StringNull()
	stopped, missing := errors.Is(err, agent.ErrVMStopped), apierrors.IsNoAgentFile(err) && !errors.Is(err, context.Canceled)
	switch {
	case err == nil:
		m.ContentBase64 = types.StringValue(base64.StdEncoding.EncodeToString([]byte(content)))
		if utf8.ValidString(content) {
			m.Content = types.StringValue(content)
		}
	case m.Optional.ValueBool() && (stopped || missing):
	case stopped:
		explain.AddError(diags, action, err, "To plan or destroy while it is stopped, set optional = true, which gives null content.")
	case missing && !m.Wait.ValueBool():
		diags.AddError("Cannot "+action+": the file does not exist", "Check the path. If the file has yet to be written, set wait = true.")
	case apierrors.IsAgentRefusal(err) && apierrors.DisabledAgentCommand(err) == "" && !missing:
		explain.AddError(diags, action, err, "The path must be a regular file that the agent may read. SELinux, where it is enforced, denies it most files.")
	default:
		explain.AddError(diags, action, err)
	}
}
