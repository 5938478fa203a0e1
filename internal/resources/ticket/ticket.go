// Package ticket implements the proxmox_ticket ephemeral resource.
package ticket

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

type resource struct{ tfbase.EphemeralBase }

type model struct {
	Username types.String `tfsdk:"username"`
	Password types.String `tfsdk:"password"`
	Ticket   types.String `tfsdk:"ticket"`
	CSRF     types.String `tfsdk:"csrf_prevention_token"`
}

var _ ephemeral.EphemeralResourceWithConfigure = (*resource)(nil)

// New returns the proxmox_ticket ephemeral resource.
func New() ephemeral.EphemeralResource {
	return &resource{tfbase.EphemeralBase{Name: "ticket"}}
}

// Schema describes the ephemeral resource.
func (r *resource) Schema(_ context.Context, _ ephemeral.SchemaRequest, resp *ephemeral.SchemaResponse) {
	both := func(other string) []validator.String {
		return []validator.String{stringvalidator.AlsoRequires(path.MatchRoot(other))}
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: "Logs a user in and returns the authentication ticket, for providers and scripts that cannot use an API token.\n\n" +
			"The ticket is valid for two hours, and is not stored in the state or the plan. Ephemeral resources need Terraform 1.10 or OpenTofu 1.11.",
		Attributes: map[string]schema.Attribute{
			"username": schema.StringAttribute{
				Optional: true, Computed: true, Validators: append(both("password"), validators.UserID()),
				MarkdownDescription: "The user to log in as, such as `ann@pve`. Defaults to the provider's user, if it logs in with a password.",
			},
			"password": schema.StringAttribute{
				Optional: true, Sensitive: true, Validators: both("username"), MarkdownDescription: "The user's password.",
			},
			"ticket": schema.StringAttribute{
				Computed: true, Sensitive: true, MarkdownDescription: "The ticket, to send with each request as the cookie `PVEAuthCookie`.",
			},
			"csrf_prevention_token": schema.StringAttribute{
				Computed: true, Sensitive: true, MarkdownDescription: "The token to send with each write request as the header `CSRFPreventionToken`.",
			},
		},
	}
}

// Open logs in.
func (r *resource) Open(ctx context.Context, req ephemeral.OpenRequest, resp *ephemeral.OpenResponse) {
	m, client := tfbase.Begin[model](ctx, r.Data, req.Config, &resp.Diagnostics)
	if client == nil {
		return
	}
	if m.Username.IsNull() {
		user, token := client.Caller()
		if token != "" {
			resp.Diagnostics.AddAttributeError(path.Root("username"), "Cannot get a ticket: no user to log in as", "The provider uses an API token, and tickets need a password. Set username and password.")
			return
		}
		m.Username = types.StringValue(user)
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()

	ticket, err := client.Access.Login(ctx, m.Username.ValueString(), m.Password.ValueString())
	if err != nil {
		explain.AddError(&resp.Diagnostics, "log in as "+m.Username.ValueString(), err)
		return
	}
	m.Ticket, m.CSRF = types.StringValue(ticket.Value), types.StringValue(ticket.CSRF)
	resp.Diagnostics.Append(resp.Result.Set(ctx, &m)...)
}
