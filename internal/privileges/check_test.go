package privileges_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// TestDeniedNamesPathAndPrivilege checks that the privilege comes from PVE's error or, if that names none, from what
// the token was found to lack. Either way, the error remains a permission error.
func TestDeniedNamesPathAndPrivilege(t *testing.T) {
	t.Parallel()
	named := &apierrors.Error{Status: http.StatusForbidden, Message: "Permission check failed (/vms/9001, VM.Audit)"}
	bare := &apierrors.Error{Status: http.StatusForbidden, Message: "Permission check failed"}
	found := &privileges.MissingError{Err: bare, Lacks: []privileges.Lack{{Path: "/vms/100", Privilege: "VM.Allocate"}}}
	for err, want := range map[error]string{named: "/vms/9001 [VM.Audit] true", found: "/vms/100 [VM.Allocate] true", bare: " [] false"} {
		path, needed, ok := privileges.Denied(fmt.Errorf("make the VM: %w", err))
		if got := fmt.Sprintf("%s %v %t", path, needed, ok); got != want || !apierrors.IsPermission(err) {
			t.Errorf("%v: %q, want a permission error with %q", err, got, want)
		}
	}
}
