package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"
)

// Delete destroys the VM and then its seeds. It succeeds if the VM is already gone.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx, d, cancel := r.BeginDelete(ctx, req, resp)
	defer cancel()
	if d == nil {
		return
	}
	deleteHeldSnapshots(ctx, d)
	if d.Destroy(ctx) {
		deleteSeeds(ctx, d.Client, d.State, loadSeedNote(ctx, req.Private, d.Diags), d.Diags)
	}
}
