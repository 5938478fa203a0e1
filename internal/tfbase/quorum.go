package tfbase

import (
	"context"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/tfbase/explain"
)

// quorum remembers that the warning about it was given: once a run is enough.
type quorum struct{ once sync.Once }

// KeepsState reports, where a resource is read, that no node has quorum which could
// tell how it is: its state is to be left as it was. That is warned of once in a run.
func (d *ProviderData) KeepsState(ctx context.Context, diags *diag.Diagnostics) bool {
	err := d.Client.View.CheckQuorum(ctx)
	if err == nil {
		return false
	}
	d.quorum.once.Do(func() {
		diags.AddWarning("Refresh skipped: no reachable node has quorum", explain.Sentence(err.Error())+" The last known state is kept.\n\n"+explain.QuorumRemedy)
	})
	return true
}

// RequireQuorum reports whether a node has quorum, so that what is planned can be
// done, and adds the error where none has.
func (d *ProviderData) RequireQuorum(ctx context.Context, diags *diag.Diagnostics) bool {
	err := d.Client.View.CheckQuorum(ctx)
	explain.AddError(diags, "change anything", err)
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
