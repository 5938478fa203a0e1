package framework

import (
	"context"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// quorum remembers that the warning about it was given: once a run is enough.
type quorum struct{ once sync.Once }

const quorumRemedy = "A node without quorum responds with stale data, so the provider neither trusts its responses nor makes changes through it. " +
	"Restore quorum (`pvecm status` on a node shows what is missing), or set endpoint or fallback_endpoints to a node that has quorum."

// KeepsState reports, where a resource is read, that no node has quorum which could
// tell how it is: its state is to be left as it was. That is warned of once in a run.
func (d *ProviderData) KeepsState(ctx context.Context, diags *diag.Diagnostics) bool {
	err := d.Client.View.CheckQuorum(ctx)
	if err == nil {
		return false
	}
	d.quorum.once.Do(func() {
		diags.AddWarning("Refresh skipped: no reachable node has quorum", sentence(err.Error())+" The last known state is kept.\n\n"+quorumRemedy)
	})
	return true
}

// RequireQuorum reports whether a node has quorum, so that what is planned can be
// done, and adds the error where none has.
func (d *ProviderData) RequireQuorum(ctx context.Context, diags *diag.Diagnostics) bool {
	err := d.Client.View.CheckQuorum(ctx)
	AddError(diags, "change anything", err)
	return err == nil
}

// MayChange is [ProviderData.RequireQuorum] for a plan as it stands, a destruction too. It
// asks nothing where nothing changes, or the cluster cannot be asked yet.
func (b *ResourceBase) MayChange(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) bool {
	if !b.Ready() || resp.Plan.Raw.Equal(req.State.Raw) {
		return true
	}
	ctx, cancel := b.WithReadTimeout(ctx)
	defer cancel()
	return b.Data.RequireQuorum(ctx, &resp.Diagnostics)
}

// withoutQuorum explains why a node that answers is not believed, and writes nothing.
func withoutQuorum(err error) (explanation, bool) {
	if !apierrors.IsNoQuorum(err) {
		return explanation{}, false
	}
	return explanation{cause: "the API node has no quorum", remedy: quorumRemedy}, true
}
