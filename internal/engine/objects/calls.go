package objects

import (
	"context"
	"net/url"

	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Calls has custom functions that read, write and delete a type of object whose API does not have the usual list and
// item paths. Each function must itself handle a request whose response was lost.
type Calls struct {
	// AlwaysExists is set if the object always exists, and only its settings change.
	AlwaysExists bool
	// Importable allows importing an object that always exists. Set it if creating the resource runs a command.
	Importable bool
	// Read lists objects, each with its identifying keys. If the argument names is nil, Read returns all objects, and
	// otherwise at least the object with those identifying keys. If refresh is set, it may use responses that were
	// cached in this run.
	Read func(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error)
	// Write creates or updates the object. The argument found is the object as it is in PVE, or nil for a creation.
	// params is empty if only attributes that PVE does not store have changed. If a creation fails, Write must either
	// leave no object behind or return an [UnfinishedError].
	Write func(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error
	// Delete deletes the object. If it fails after the object is already gone, it must return an [UnfinishedError].
	Delete func(ctx context.Context, client *proxmox.Client, state settings.Document) error
	// Apply replaces Write and Delete for a type of object that compares State and Plan itself. To fail, it returns
	// an error or adds an error to the change's diagnostics.
	Apply func(context.Context, *Change) error
}

// appliesItself reports whether this type of object is written by its own [Calls.Apply].
func (k *Kind) appliesItself() bool { return k.Calls != nil && k.Calls.Apply != nil }

// applyAndSave creates or updates an object with [Calls.Apply]. A failure leaves the state as it was.
func (r *Resource) applyAndSave(ctx context.Context, verb string, c *Change, state *tfsdk.State, identity *tfsdk.ResourceIdentity) {
	explain.AddError(c.Diags, verb+" "+r.Kind.describe(c.Plan), r.Kind.Calls.Apply(ctx, c))
	if !c.Diags.HasError() {
		c.Plan.Save(ctx, &state.Raw, c.Diags)
		tfbase.SetIdentity(ctx, identity, r.Kind.identity(c.Plan), c.Diags)
	}
}

// AlwaysExists reports whether the object always exists in PVE, like the cluster's options. Such an object is never
// created, and usually cannot be imported.
func (k *Kind) AlwaysExists() bool {
	return k.Sections != nil || (k.Calls != nil && k.Calls.AlwaysExists)
}
