package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// base stores the data from the provider's Configure.
type base struct {
	// Data is nil until the provider is configured.
	Data *ProviderData
}

// Ready reports whether the API client is available. It is not while the provider's configuration
// is unknown during a plan; plan-time checks are then deferred to apply.
func (b *base) Ready() bool { return b.Data != nil && b.Data.Client != nil }

// Client returns the API client. If there is none, it adds an error that explains why and returns
// nil.
func (b *base) Client(diags *diag.Diagnostics) *proxmox.Client { return b.Data.client(diags) }

// WithReadTimeout applies the provider's read timeout to a read-only operation, such as a plan or
// an import. Without a client there is no timeout. The caller must call cancel.
func (b *base) WithReadTimeout(ctx context.Context) (bounded context.Context, cancel context.CancelFunc) {
	if !b.Ready() {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, b.Data.Timeouts.Read)
}

// Importable is a resource that checks its plans and can be imported by ID or by identity.
type Importable interface {
	resource.ResourceWithConfigure
	resource.ResourceWithModifyPlan
	resource.ResourceWithImportState
	resource.ResourceWithIdentity
}

// ResourceBase is embedded by every resource.
type ResourceBase struct {
	base
	// Name is the type name without the provider prefix.
	Name string
	// MutableIdentity is set if the identity can change without the resource being replaced.
	MutableIdentity bool
}

// Metadata sets the resource's type name and behavior.
func (b *ResourceBase) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + b.Name
	resp.ResourceBehavior.MutableIdentity = b.MutableIdentity
}

// Configure stores the provider data. During validation, Terraform calls it without data because
// the provider is not configured yet.
func (b *ResourceBase) Configure(_ context.Context, req resource.ConfigureRequest, resp *resource.ConfigureResponse) {
	b.Data = providerData(req.ProviderData, &resp.Diagnostics)
}

// RecordDestroyed records that the plan destroys a resource.
func (b *ResourceBase) RecordDestroyed(resourceType, id string) {
	if b.Ready() {
		b.Data.Run().RecordDestroyed(run.ResourceID{Type: resourceType, ID: id})
	}
}

// DataSourceBase is embedded by every data source.
type DataSourceBase struct {
	base
	// Name is the type name without the provider prefix.
	Name string
}

// Metadata sets the data source's type name.
func (b *DataSourceBase) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + b.Name
}

// Configure stores the provider data. During validation, Terraform calls it without data because
// the provider is not configured yet.
func (b *DataSourceBase) Configure(_ context.Context, req datasource.ConfigureRequest, resp *datasource.ConfigureResponse) {
	b.Data = providerData(req.ProviderData, &resp.Diagnostics)
}

// ReadModel implements Read for a data source whose model contains both the arguments and the
// results. It decodes the configuration into model, calls fill under the provider's read timeout,
// and saves the state. The action is passed to [explain.AddError].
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
	state, err := values.ModelToTerraform(ctx, req.Config.Raw.Type(), model)
	if err != nil {
		diags.AddError("Cannot encode the data source's result", "This is a bug in the provider: "+err.Error())
		return
	}
	resp.State.Raw = state
}

// EphemeralBase is embedded by every ephemeral resource.
type EphemeralBase struct {
	base
	// Name is the type name without the provider prefix.
	Name string
}

// Metadata sets the ephemeral resource's type name.
func (b *EphemeralBase) Metadata(_ context.Context, req ephemeral.MetadataRequest, resp *ephemeral.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + b.Name
}

// Configure stores the provider data.
func (b *EphemeralBase) Configure(_ context.Context, req ephemeral.ConfigureRequest, resp *ephemeral.ConfigureResponse) {
	b.Data = providerData(req.ProviderData, &resp.Diagnostics)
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
