package guests

import (
	"context"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase/explain"
)

// foreignUses refuses to destroy a guest while another guest has one of its volumes attached. PVE
// would delete the volume all the same.
func (r *Resource) foreignUses(ctx context.Context, vmid int, diags *diag.Diagnostics) []refusal {
	uses, err := r.Data.Client.View.ForeignUses(ctx, vmid)
	explain.AddWarning(diags, "check whether other guests use the volumes of a guest that is destroyed", err)
	var kept []string
	for _, use := range uses {
		if !r.Data.IsDestroyed("guest", strconv.Itoa(use.User.VMID)) {
			kept = append(kept, use.String())
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return []refusal{{
		cause: "another guest uses its volumes",
		remedy: strings.Join(kept, "; ") + ". Proxmox VE deletes a volume with the guest that owns it. Detach the volume from the other guest, or destroy " +
			"that guest, in a separate apply first. To keep the data, reassign the volume in Proxmox VE (Reassign Owner).",
	}}
}
