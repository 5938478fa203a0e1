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

// Calls replace the standard requests for a kind whose API differs from the usual list and item.
// They must handle lost responses themselves.
type Calls struct {
	// AlwaysExists is set if the object always exists, and only its settings change.
	AlwaysExists bool
	// Importable lets such an object be imported, because creating its resource runs a command.
	Importable bool
	// Read lists objects, each with its identifying keys. With nil names it returns all; otherwise
	// at least the named one. With refresh set it may use responses cached in this run.
	Read func(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error)
	// Write creates the object if found is nil, and updates it otherwise. The parameters are empty
	// if only attributes that PVE does not store have changed. After an error, a new object must
	// be gone again, or the error an [UnfinishedError].
	Write func(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error
	// Delete deletes the object. An error after which the object is gone must be an [UnfinishedError].
	Delete func(ctx context.Context, client *proxmox.Client, state settings.Document) error
	// Apply replaces Write and Delete for a kind that compares State and Plan itself. It fails by returning an
	// error, or by adding one to the change.
	Apply func(context.Context, *Change) error
}

// appliesItself reports whether the kind has [Calls.Apply].
func (k *Kind) appliesItself() bool { return k.Calls != nil && k.Calls.Apply != nil }

// applyAndSave creates or updates an object with [Calls.Apply]. A failure leaves the state as it was.
func (r *Resource) applyAndSave(ctx context.Context, verb string, c *Change, state *tfsdk.State, identity *tfsdk.ResourceIdentity) {
	explain.AddError(c.Diags, verb+" "+r.Kind.describe(c.Plan), r.Kind.Calls.Apply(ctx, c))
	if !c.Diags.HasError() {
		c.Plan.Save(ctx, &state.Raw, c.Diags)
		tfbase.SetIdentity(ctx, identity, r.Kind.identity(c.Plan), c.Diags)
	}
}

// AlwaysExists reports whether the object always exists, so that it is not created, and usually not imported.
func (k *Kind) AlwaysExists() bool {
	return k.Sections != nil || (k.Calls != nil && k.Calls.AlwaysExists)
}
