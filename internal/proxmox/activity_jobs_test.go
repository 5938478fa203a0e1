package proxmox_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// paged serves a list in pages, of which PVE's default has 50 entries.
func paged(list []clienttest.Entry) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		start, _ := strconv.Atoi(r.FormValue("start"))
		limit, _ := strconv.Atoi(cmp.Or(r.FormValue("limit"), "50"))
		w.Header().Set("Content-Type", "application/json;charset=UTF-8")
		_ = json.NewEncoder(w).Encode(clienttest.Entry{"total": len(list), "data": list[min(start, len(list)):min(start+limit, len(list))]})
	}
}

// TestScheduledBackupAffectsOnlyItsCurrentGuest covers a job whose task names no guest, and is older than a page of
// other tasks. A second job waits for it. The containers are down and unlocked, so only the log has their power state.
func TestScheduledBackupAffectsOnlyItsCurrentGuest(t *testing.T) {
	t.Parallel()

	begin := func(vmid int, status string, progress int) string {
		return fmt.Sprintf("INFO: Starting Backup of VM %d (lxc)\nINFO: status = %s\nINFO: backup mode: stop\n", vmid, status) + strings.Repeat("INFO: progress\n", progress)
	}
	const finished, failed = "INFO: Finished Backup of VM 111 (00:00:07)\n", "ERROR: Backup of VM 111 failed - no space\n"
	for name, test := range map[string]struct {
		log               string
		affects, restarts int
	}{
		"the first guest":       {begin(111, "running", 1), 111, 111},
		"between two guests":    {begin(111, "running", 1) + finished, 0, 0},
		"after a failure":       {begin(111, "running", 1) + failed, 0, 0},
		"running after stopped": {begin(111, "stopped", 1) + finished + begin(112, "running", 1), 112, 112},
		"stopped after running": {begin(111, "running", 1) + failed + begin(112, "stopped", 1), 112, 0},
		"on the last page":      {begin(111, "stopped", 1100) + finished + begin(112, "running", 1), 112, 112},
		"on a middle page":      {begin(111, "stopped", 600) + finished + begin(112, "running", 1100), 112, 112},
		"across two pages":      {begin(111, "stopped", 495) + finished + begin(112, "running", 1), 112, 112},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const job, waiting = "UPID:pve2:00000001:00000001:6B0CD66F:vzdump::root@pam:", "UPID:pve2:00000002:00000002:6B0CD670:vzdump::root@pam:"
			consoles := slices.Repeat([]clienttest.Entry{{"upid": "UPID:pve2:00000003:00000003:6B0CD671:vncproxy:113:root@pam:"}}, 60)
			var log []clienttest.Entry
			for line := range strings.Lines(test.log) {
				log = append(log, clienttest.Entry{"t": strings.TrimSpace(line)})
			}
			fake := clienttest.NewCluster()
			fake["/nodes/pve2/tasks"] = paged(append(consoles, clienttest.Entry{"upid": waiting}, clienttest.Entry{"upid": job}))
			fake["/nodes/pve2/tasks/"+job+"/log"] = paged(log)
			fake["/nodes/pve2/tasks/"+waiting+"/log"] = paged([]clienttest.Entry{{"t": "INFO: trying to get global lock - waiting..."}})
			c, ctx := fake.Client(t), t.Context()
			if running, err := c.Tasks.Running(ctx, "pve2", ""); len(running) != 62 {
				t.Errorf("got %d running tasks (%v), want 62", len(running), err)
			}
			refresh := func(node string, vmid int) string {
				config := &guestconfig.Config{Kind: guestconfig.KindContainer, VMID: vmid, Node: node}
				return c.OwnPower(ctx, config, proxmox.GuestStatus{Status: "stopped"}, "running")
			}
			if got := refresh("pve1", 110); got != "stopped" {
				t.Errorf("a container on another node is %s, want stopped", got)
			}
			for _, vmid := range []int{111, 112, 113} {
				fake[fmt.Sprintf("/nodes/pve2/lxc/%d/status/current", vmid)] = clienttest.Entry{"vmid": vmid, "status": "stopped"}
				got, err := c.Activity(ctx, proxmox.Guest{Kind: guestconfig.KindContainer, VMID: vmid, Node: "pve2"})
				pvetest.NoError(t, err)
				restarts := vmid == test.restarts
				if (got.Operation == proxmox.OperationBackup) != (vmid == test.affects) || got.Restarts != restarts || got.Steady() == restarts {
					t.Errorf("%d has the operation %q, the power %q, and restarts: %t", vmid, got.Operation, got.Power, got.Restarts)
				}
				if power := refresh("pve2", vmid); (power == "running") != restarts {
					t.Errorf("a refresh reports %d as %s", vmid, power)
				}
			}
		})
	}
}
