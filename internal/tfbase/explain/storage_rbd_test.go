package explain

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

func TestHalfRemovedImageIsNamedAsTheCause(t *testing.T) {
	t.Parallel()
	listing := &apierrors.Error{
		Method: http.MethodGet, Path: "/nodes/pve1/storage/ceph/content", Status: http.StatusInternalServerError,
		Reason: "rbd error: rbd: listing images failed: (2) No such file or directory",
	}
	left := &lifecycle.LeftoverError{VMID: 20500, Volumes: []string{"ceph:vm-20500-disk-0"}, Orphaned: true, Held: true, Err: listing}
	for _, err := range []error{listing, left} {
		if got := explain(err).remedy; !strings.Contains(got, "rbd rm") || strings.Contains(got, "once the storage is available") {
			t.Errorf("the remedy for %v is %q, want it to name rbd rm", err, got)
		}
	}
}
