package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// base keeps what the provider's Configure handed over.
type base struct {
	// Data is nil until the provider is configured.
	Data *ProviderData
}

// Ready reports whether the cluster can be asked. In a plan it may not be, as
// long as the provider's own configuration is unknown: what is checked at plan
// is then left to apply.
func (b *base) Ready() bool { return b.Data != nil && b.Data.Client != nil }

// Client returns the client, or nil and an error that says why there is none.
func (b *base) Client(diags *diag.Diagnostics) *proxmox.Client { return b.Data.client(diags) }

// WithReadTimeout bounds what only reads, such as a plan or an import, by the provider's
// timeout, if the cluster can be asked at all. Call cancel when it has ended.
func (b *base) WithReadTimeout(ctx context.Context) (bounded context.Context, cancel context.CancelFunc) {
	if !b.Ready() {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, b.Data.Timeouts.Read)
}

// Importable is a resource that checks its plans, and is imported by id or by identity.
type Importable interface {
	resource.ResourceWithConfigure
	resource.ResourceWithModifyPlan
	resource.ResourceWithImportState
	resource.ResourceWithIdentity
}

// ResourceBase is embedded by every resource.
type ResourceBase struct {
	base
	// Name is that of its type, without the provider's before it.
	Name string
	// MutableIdentity is set where the identity may change while the resource stays.
	MutableIdentity bool
}

// Metadata names the resource.
func (b *ResourceBase) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + b.Name
	resp.ResourceBehavior.MutableIdentity = b.MutableIdentity
}

// Configure keeps the provider's data. Terraform calls it without data before
// the provider is configured, to validate.
func (b *ResourceBase) Configure(_ context.Context, req resource.ConfigureRequest, resp *resource.ConfigureResponse) {
	b.Data = providerData(req.ProviderData, &resp.Diagnostics)
}

// DataSourceBase is embedded by every data source.
type DataSourceBase struct {
	base
	// Name is that of its type, without the provider's before it.
	Name string
}

// Metadata names the data source.
func (b *DataSourceBase) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + b.Name
}

// Configure keeps the provider's data. Terraform calls it without data before
// the provider is configured, to validate.
func (b *DataSourceBase) Configure(_ context.Context, req datasource.ConfigureRequest, resp *datasource.ConfigureResponse) {
	b.Data = providerData(req.ProviderData, &resp.Diagnostics)
}

// ReadModel is the whole of a Read whose model holds both what is asked for and what is
// found: fill completes it within the provider's timeout. The action is [AddError]'s.
func (b *DataSourceBase) ReadModel(
	ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse,
	action string, model any, fill func(context.Context, *proxmox.Client) error,
) {
	diags := &resp.Diagnostics
	diags.Append(req.Config.Get(ctx, model)...)
	client := b.Client(diags)
	if diags.HasError() {
		return
	}
	ctx, cancel := b.WithReadTimeout(ctx)
	defer cancel()

	if err := fill(ctx, client); err != nil {
		explain.AddError(diags, action, err)
		return
	}
	diags.Append(resp.State.Set(ctx, model)...)
}

func providerData(handed any, diags *diag.Diagnostics) *ProviderData {
	if handed == nil {
		return nil
	}
	data, ok := handed.(*ProviderData)
	if !ok {
		diags.AddError("Unexpected provider data", "Configure passed a type other than *tfbase.ProviderData. This is a bug in the provider.")
	}
	return data
}
