package snapshot

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// managedName identifies a snapshot among the objects that the resources of a run manage.
func (m *model) managedName() string {
	return fmt.Sprintf("snapshot %d/%s", m.VMID.ValueInt64(), m.Name.ValueString())
}

// checkName rejects a new snapshot whose name is taken. One that a resource of this run manages
// only gets a warning, because the CLI plans a replacement, also of a tainted resource, as a plain create.
func (r *Resource) checkName(ctx context.Context, req resource.ModifyPlanRequest, guest proxmox.Guest, plan model, diags *diag.Diagnostics) {
	client, name, at := r.Data.Client, plan.Name.ValueString(), path.Root("name")
	config, err := client.View.GuestConfig(ctx, guest.Kind, guest.Node, guest.VMID)
	if err != nil {
		return // The apply checks the name.
	}
	action := "create a snapshot of " + guest.String()
	taken := &volumes.SnapshotExistsError{Guest: guest, Name: name}
	isThis := func(state tfsdk.State) bool {
		return new(tfbase.Get[model](ctx, state, diags)).managedName() == plan.managedName()
	}
	switch {
	case !hasSnapshot(ctx, client, config, name):
		explain.AddAttributeError(diags, at, action, volumes.CheckSnapshotName(ctx, client, config, name))
	case r.Data.IsManaged(plan.managedName()), handover.PlanOf(ctx).IsStored(req.State, isThis):
		diags.AddAttributeWarning(at, "An existing snapshot is planned to be created again",
			taken.Error()+", which is in the Terraform state. If this resource is tainted, the snapshot is deleted and taken again; `terraform untaint` "+
				"prevents that. If you renamed or moved the resource, add a moved block.")
	default:
		diags.AddAttributeError(at, "Cannot "+action, taken.Error()+". "+notAdopted(guest.VMID, name))
	}
}

// hasSnapshot reports whether a guest is known to have a snapshot of that name.
func hasSnapshot(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, name string) bool {
	_, exists, _ := volumes.FindSnapshot(ctx, client, config, name)
	return exists
}

func notAdopted(vmid int, name string) string {
	return fmt.Sprintf("An existing snapshot is not adopted. Choose another name, delete it, or import it: terraform import ADDRESS %d/%s", vmid, name)
}
