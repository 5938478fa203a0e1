package guests

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase/explain"
)

// WarnOfUnlistedBackups warns if err has kept the provider from listing the backups under a new guest's VMID.
func WarnOfUnlistedBackups(diags *diag.Diagnostics, vmid int, err error) {
	if err == nil {
		return
	}
	diags.AddWarning("A new guest may inherit the backups of an earlier guest",
		fmt.Sprintf("Before the guest is first backed up, check that no earlier guest has left backups with VMID %d, or protect them, because the new guest's "+
			"backups would prune them. The provider could not check that. %s", vmid, explain.Sentence(err.Error())))
}
