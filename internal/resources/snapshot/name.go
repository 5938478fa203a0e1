package snapshot

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Claim returns the snapshot of a state.
func (r *Resource) Claim(state claim.Value) claim.Thing {
	return thingOf(state.At("vmid").Text(), state.At("name").Text())
}

func thingOf(vmid, name string) claim.Thing {
	if vmid == "" || name == "" {
		return claim.Thing{}
	}
	thing := claim.Named("snapshot", vmid+"/"+name)
	thing.Recreatable = true
	return thing
}

// checkName rejects a new snapshot whose name is taken, unless the run may destroy the existing one and can.
func (r *Resource) checkName(ctx context.Context, guest proxmox.Guest, plan model, diags *diag.Diagnostics) {
	client, name, at := r.Data.Client.Planned(), plan.Name.ValueString(), path.Root("name")
	config, err := client.View.GuestConfig(ctx, guest.Kind, guest.Node, guest.VMID)
	if err != nil {
		return // The apply checks the name.
	}
	action := "create a snapshot of " + guest.String()
	taken := &volumes.SnapshotExistsError{Guest: guest, Name: name}
	switch {
	case !hasSnapshot(ctx, client, config, name):
		explain.AddAttributeError(diags, at, action, volumes.CheckSnapshotName(ctx, client, config, name))
	case !handover.PlanOf(ctx).Recreates(thingOf(plan.VMID.String(), name)):
		diags.AddAttributeError(at, "Cannot "+action, taken.Error()+". "+notAdopted(guest.VMID, name))
	default:
		addDeletionError(diags, name, checkDeletable(ctx, client, config, name, diags), fmt.Sprintf(
			"The name is taken: %s. That snapshot is deleted only if the state has it and this run replaces or destroys it. "+
				"Otherwise choose another name, or import it: terraform import ADDRESS %d/%s", taken, guest.VMID, name))
	}
}

// hasSnapshot reports whether a guest is known to have a snapshot of that name.
func hasSnapshot(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, name string) bool {
	_, exists, _ := findListed(ctx, client, config, name)
	return exists
}

func notAdopted(vmid int, name string) string {
	return fmt.Sprintf("An existing snapshot is not adopted. If it is replaced under the same name, remove create_before_destroy. "+
		"Otherwise choose another name, delete it, or import it: terraform import ADDRESS %d/%s", vmid, name)
}
