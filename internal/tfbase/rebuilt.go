package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Recreation is what it does to a cluster if a resource is created again.
type Recreation bool

// Only a token that overlooks no guest proves a cluster rebuilt well enough to change what it has.
const (
	ChangesCluster Recreation = true
	OnlyAdds       Recreation = false
)

// DropIfRebuilt removes a resource from the state if the refresh has met the empty successor of its cluster, and reports
// whether it has. It is for resources that no read finds missing, such as the cluster's options.
func (d *ProviderData) DropIfRebuilt(ctx context.Context, resp *resource.ReadResponse, recreation Recreation) bool {
	if handover.ClusterOf(ctx) != handover.ClusterRebuilt {
		return false
	}
	if recreation == ChangesCluster {
		if granted, err := d.Client.View.Permissions(ctx); err != nil || !granted.Below("/vms", "VM.Audit") {
			return false
		}
	}
	resp.State.RemoveResource(ctx)
	return true
}
