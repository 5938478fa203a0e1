package container

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Delete destroys the container, and then the holders left by an unfinished reinstall. It succeeds
// if the container is already gone.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx, d, cancel := r.resourceFor(req.State.Raw).BeginDelete(ctx, req, resp)
	defer cancel()
	if d == nil {
		return
	}
	guest := kind.GuestOf(ctx, d.State, req.Private, d.Diags)
	if isTemplate(d.State) && !d.PrepareTemplate(ctx) {
		return
	}
	failed, _ := tfbase.GetPrivate[bool](ctx, req.Private, privateReinstallFailed, d.Diags)
	if d.Destroy(ctx) && (failed || !d.State.Provisioned()) {
		err := destroyHolders(ctx, d.Client, guest)
		explain.AddError(d.Diags, "destroy the temporary container that holds volumes of "+kind.Describe(d.State), err)
	}
}

// destroyHolders destroys the containers that hold volumes of guest.
func destroyHolders(ctx context.Context, client *proxmox.Client, guest proxmox.Guest) error {
	holders, err := ctreinstall.Holders(ctx, client, guest)
	if err != nil {
		return err
	}
	for _, holder := range holders {
		if _, err := lifecycle.Destroy(ctx, client, holder.Guest, lifecycle.DestroyOptions{}); err != nil {
			return fmt.Errorf("destroy %s: %w", holder.Guest, err)
		}
	}
	return nil
}
