package explain

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

func TestSlowStorageIsNoUnreachableNode(t *testing.T) {
	t.Parallel()
	const slow, down, content = "the storage did not respond in time", "the node cannot be reached", "/nodes/pve1/storage/ceph/content"
	for _, test := range []struct {
		err  error
		want string
	}{
		{&apierrors.Error{Method: http.MethodGet, Path: content, Status: 596}, slow},
		{&apierrors.ConnectionError{Method: http.MethodGet, Path: content, Err: apierrors.ErrStorageTimedOut}, slow},
		{&apierrors.TaskError{ExitStatus: "unable to create VM 449 - rbd error: 'storage-ceph'-locked command timed out - aborting"}, slow},
		{&apierrors.Error{Method: http.MethodGet, Path: content, Status: 595}, down},
		{&apierrors.Error{Method: http.MethodGet, Path: "/nodes/pve1/version", Status: 596}, down},
	} {
		if got := explain(test.err).cause; got != test.want {
			t.Errorf("%v: %q, want %q", test.err, got, test.want)
		}
	}
}
