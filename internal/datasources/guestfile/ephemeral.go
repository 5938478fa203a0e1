package guestfile

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

type ephemeralFile struct{ tfbase.EphemeralBase }

var _ ephemeral.EphemeralResourceWithConfigure = (*ephemeralFile)(nil)

// NewEphemeral returns the proxmox_guest_file ephemeral resource.
func NewEphemeral() ephemeral.EphemeralResource {
	return &ephemeralFile{tfbase.EphemeralBase{Name: "guest_file"}}
}

// Schema describes the ephemeral resource.
func (e *ephemeralFile) Schema(_ context.Context, _ ephemeral.SchemaRequest, resp *ephemeral.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Reads a file in a VM through the guest agent, without storing it in the state or the plan.\n\n" +
			"The file is read in every plan and apply. If the plan creates or changes the VM, or runs a `proxmox_guest_command` in it, and the file cannot be read yet, " +
			"its content is unknown until the apply. " +
			"Ephemeral resources need Terraform 1.10 or OpenTofu 1.11.\n\n" + docLimits,
		Attributes: map[string]schema.Attribute{
			"vmid":           schema.Int64Attribute{Required: true, Validators: []validator.Int64{validators.VMID()}, MarkdownDescription: docVMID},
			"path":           schema.StringAttribute{Required: true, Validators: pathValidators(), MarkdownDescription: docPath},
			"wait":           schema.BoolAttribute{Optional: true, MarkdownDescription: docWait},
			"optional":       schema.BoolAttribute{Optional: true, MarkdownDescription: docOptional},
			"timeout":        schema.StringAttribute{Optional: true, Validators: []validator.String{validators.Duration()}, MarkdownDescription: docTimeout},
			"content":        schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: docContent},
			"content_base64": schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: docBase64},
		},
	}
}

// Open reads the file.
func (e *ephemeralFile) Open(ctx context.Context, req ephemeral.OpenRequest, resp *ephemeral.OpenResponse) {
	diags := &resp.Diagnostics
	m, client := tfbase.Begin[model](ctx, e.Data, req.Config, diags)
	if client == nil {
		return
	}
	if e.Data.Run().IsChanging(m.vmid()) {
		m.preview(ctx, e.Data, diags)
	} else {
		m.read(ctx, client, 0, diags)
	}
	if !diags.HasError() {
		diags.Append(resp.Result.Set(ctx, &m)...)
	}
}

// preview reads the file of a VM whose change is only planned. Terraform does not defer that, as it
// does for a data source, so whatever the apply may yet change gives unknown content.
func (m *model) preview(ctx context.Context, data *tfbase.ProviderData, diags *diag.Diagnostics) {
	ctx, cancel := context.WithTimeout(ctx, data.Timeouts.Read)
	defer cancel()
	m.Content, m.ContentBase64 = types.StringUnknown(), types.StringUnknown()
	if use := (tfbase.Use{Capability: "guest.file", Action: "read a file in the VM"}); !use.Check(ctx, data.Client, diags) || data.Run().Guest(m.vmid()).LosesSystem() {
		return
	}
	attempt := *m
	attempt.Wait, attempt.Optional = types.BoolValue(false), types.BoolValue(true)
	attempt.read(ctx, data.Client, previewTimeout, new(diag.Diagnostics)) // The apply reports any error.
	if attempt.ContentBase64.IsNull() || attempt.ContentBase64.IsUnknown() {
		return
	}
	m.Content, m.ContentBase64 = attempt.Content, attempt.ContentBase64
}
