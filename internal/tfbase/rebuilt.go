package tfbase

import (
	"context"

	"terraform-provider-proxmox/internal/tfbase/handover"
)

// IsRebuilt reports whether a refresh has met the empty successor of the resource's cluster. A resource
// that no read can find missing, such as the cluster's options, then leaves the state and is created
// again. That changes the cluster, so a token that may overlook guests proves nothing.
func (d *ProviderData) IsRebuilt(ctx context.Context) bool {
	if handover.ClusterOf(ctx) != handover.ClusterRebuilt {
		return false
	}
	granted, err := d.Client.View.Permissions(ctx)
	return err == nil && granted.Below("/vms", "VM.Audit")
}
