package container_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

// TestACLEntryThatAResumedReinstallRestoresCanBeCreated covers a proxmox_acl that a refresh has dropped from the state
// while its container did not exist.
func TestACLEntryThatAResumedReinstallRestoresCanBeCreated(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	giveAccess(t, lab)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1, Status: http.StatusInternalServerError, Text: "not now"})
	guest.Apply(t, changed).Errors().WantContains(t, "not now")

	refresh(t, lab, guest)
	apply(t, guest, changed)
	entry := object{"path": "/vms/20000", "role": "PVEVMUser", "principal": "@appteam", "propagate": false}
	if diagnostics := lab.Manage(t, "proxmox_acl").Apply(t, entry).Errors(); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
}
