package explain

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

func TestSlowStorageOrGuestIsNoUnreachableNode(t *testing.T) {
	t.Parallel()
	const slow, down, content = "the storage did not respond in time", "the node cannot be reached", "/nodes/pve1/storage/ceph/content"
	const slowGuest, status = "the request for the guest timed out", "/nodes/pve1/qemu/100/status/current"
	for _, test := range []struct {
		err  error
		want string
	}{
		{&apierrors.Error{Method: http.MethodGet, Path: content, Status: 596}, slow},
		{&apierrors.ConnectionError{Method: http.MethodGet, Path: content, Err: apierrors.ErrTimedOut}, slow},
		{&apierrors.TaskError{ExitStatus: "unable to create VM 449 - rbd error: 'storage-ceph'-locked command timed out - aborting"}, slow},
		{&apierrors.Error{Method: http.MethodGet, Path: status, Status: 596}, slowGuest},
		{&apierrors.ConnectionError{Method: http.MethodGet, Path: status, Err: apierrors.ErrTimedOut}, slowGuest},
		{&apierrors.Error{Method: http.MethodGet, Path: content, Status: 595}, down},
		{&apierrors.Error{Method: http.MethodGet, Path: "/nodes/pve1/lxc", Status: 596}, "the request timed out"},
	} {
		if got := explain(test.err).cause; got != test.want {
			t.Errorf("%v: %q, want %q", test.err, got, test.want)
		}
	}
}
