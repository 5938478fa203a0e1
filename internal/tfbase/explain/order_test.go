package explain

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

func TestRemedyComesFirstAndOnlyWhatHelps(t *testing.T) {
	t.Parallel()
	const full, path = "zfs error: cannot create 'tank/vm-1-disk-0': out of space", "/nodes/pve3/qemu/1/migrate"
	lost := &apierrors.Error{Method: http.MethodGet, Path: path, Status: 595, Message: "No route to host"}
	for _, test := range []struct {
		err                 error
		start, once, absent string
		node                string
	}{
		{&apierrors.TaskError{ExitStatus: full, LogTail: []string{"creating", full, "TASK ERROR: " + full}}, "Free space", full, "TASK ERROR", ""},
		{lost, "Try again when the node is back", path, "fallback_endpoints", "pve3"},
		{&apierrors.ConnectionError{Method: http.MethodGet, Path: path, Endpoint: "pve1:8006"}, "The state is unchanged", "fallback_endpoints", "endpoint responds", ""},
		{&apierrors.NodeRemovedError{Node: "pve3", Err: lost}, "The node was removed", "delete /etc/pve/nodes/pve3", "GET", ""},
	} {
		_, detail := describe("do it", test.err)
		if !strings.HasPrefix(detail, test.start) || strings.Count(detail, test.once) != 1 || strings.Contains(detail, test.absent) {
			t.Errorf("want %q first, %q once and no %q, got: %s", test.start, test.once, test.absent, detail)
		}
		if got := UnreachableNode(test.err); got != test.node {
			t.Errorf("%v is due to node %q, want %q", test.err, got, test.node)
		}
	}
}
