package proxmox

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

func TestLoggedFailuresOfNodesAndVolumes(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		task, line, effect string
		needsLog           bool
	}{
		{"srvreload", "vmbr8 : warning: vmbr8: post-up cmd 'false' failed: returned 1 ", "network interface", true},
		{"move_volume", "WARN: Failed to remove replication snapshots on volume 'mp0'.", "replication job", false},
	} {
		_, log := WithFailureLog(t.Context())
		task := codec.UPID{Node: "pve1", Type: test.task}
		if got := log.needsLogOf(task); got != test.needsLog {
			t.Errorf("%s: the log of a task that ends OK is read: %v, want %v", test.task, got, test.needsLog)
		}
		log.add(codec.UPID{Node: "pve1", Type: "qmclone"}, TaskLog{test.line})
		log.add(task, TaskLog{"another line", test.line, "TASK OK"})
		log.add(task, TaskLog{test.line})
		if all := log.All(); len(all) != 1 || all[0].Task.Type != test.task || len(all[0].Lines) != 1 || !strings.Contains(all[0].Effect, test.effect) {
			t.Errorf("%s: got %+v, want one failure about %q", test.line, all, test.effect)
		}
	}
}
