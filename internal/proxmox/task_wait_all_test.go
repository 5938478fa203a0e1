package proxmox_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestWaitAllOutlastsTheTasksOfOtherNodes runs a task on pve2, which each case disturbs, and one on pve3.
func TestWaitAllOutlastsTheTasksOfOtherNodes(t *testing.T) {
	t.Parallel()

	taskOn := func(node string) string {
		return "UPID:" + node + ":0000A2C5:000C7B33:6B0CD66F:srvreload:networking:root@pam:"
	}
	pathOn := func(node string) string { return "/nodes/" + node + "/tasks/" + taskOn(node) }
	failure := pvetest.On("").Fail(http.StatusBadRequest, "injected failure")
	var interrupt context.CancelFunc
	for name, test := range map[string]struct {
		prepare func(clienttest.Cluster)
		err     string
	}{
		"the task fails": {
			prepare: func(c clienttest.Cluster) {
				c[pathOn("pve2")+"/status"] = clienttest.Entry{"status": "stopped", "exitstatus": "received interrupt"}
				c[pathOn("pve2")+"/log"] = []clienttest.Entry{}
			},
		},
		"the node is offline": {
			prepare: func(c clienttest.Cluster) { c.Lose("pve2") },
		},
		"the node goes offline": {
			prepare: func(c clienttest.Cluster) {
				c[pathOn("pve2")+"/status"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					c.Lose("pve2")
					pvetest.Respond(w, clienttest.Unreachable)
				})
			},
		},
		"the wait is interrupted": {
			prepare: func(c clienttest.Cluster) {
				c[pathOn("pve2")+"/status"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					interrupt()
					pvetest.Respond(w, pvetest.On("").Data(clienttest.Entry{"status": "running"}))
				})
			},
			err: taskOn("pve2"),
		},
		"the nodes cannot be listed": {
			prepare: func(c clienttest.Cluster) { c["/nodes"] = failure },
			err:     "injected failure",
		},
		"the tasks cannot be listed": {
			prepare: func(c clienttest.Cluster) { c["/nodes/pve2/tasks"] = failure },
			err:     "running tasks on pve2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second) // The client retries only until a deadline.
			defer cancel()
			interrupt = cancel
			var isAwaited atomic.Bool
			cluster := clienttest.NewCluster()
			cluster.Add("/nodes/pve2/tasks", clienttest.Entry{"upid": taskOn("pve2")})
			cluster.Add("/nodes/pve3/tasks", clienttest.Entry{"upid": taskOn("pve3")})
			cluster[pathOn("pve3")+"/status"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				isAwaited.Store(true)
				pvetest.Respond(w, pvetest.On("").Data(clienttest.Entry{"status": "stopped", "exitstatus": "OK"}))
			})
			test.prepare(cluster)
			err := cluster.Client(t).Tasks.WaitAll(ctx, "srvreload")
			if (err == nil) != (test.err == "") || !strings.Contains(fmt.Sprint(err), test.err) {
				t.Errorf("got %v, want %q", err, test.err)
			}
			if err == nil && !isAwaited.Load() {
				t.Error("the task on pve3 was not awaited")
			}
		})
	}
}
