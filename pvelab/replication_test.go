package pvelab

import (
	"testing"
	"time"
)

// replicated returns a lab with VM 100 on pve1, whose disk is replicated to pve2.
func replicated(t *testing.T, version string) (*Lab, *client) {
	t.Helper()
	l, c := vmLab(t, Options{Version: version, Speed: 3000})
	l.locked(func() { l.addStorage("zfs", "zfspool", 1<<40, map[string]string{"pool": "rpool", "content": "images"}) })
	c.create("vmid=100", "memory=64", "scsi0=zfs:1")
	c.must("POST", "/cluster/replication", "id=100-0", "type=local", "target=pve2", "schedule=*/5")
	return l, c
}

func (c *client) run(id string) map[string]any {
	c.t.Helper()
	s, _ := c.must("GET", "/nodes/pve1/replication/"+id+"/status").(map[string]any)
	return s
}

func TestReplicationRuns(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"9.3", "9.2", "8.4"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			l, c := replicated(t, version)
			eventually(t, "the first sync", func() bool { return c.run("100-0")["last_sync"] != 0.0 })
			first := c.run("100-0")
			if first["fail_count"] != 0.0 || first["duration"] != 3.0 || first["source"] != "pve1" || first["guest"] != 100.0 {
				t.Errorf("after the first sync: %v", first)
			}
			const text = "zfs error: cannot open 'rpool': no such pool"
			l.Faults().FailReplication("100-0", text)
			eventually(t, "a failure", func() bool { return c.run("100-0")["error"] == text })
			failed := c.run("100-0")
			if failed["fail_count"] == 0.0 || failed["last_sync"].(float64) > failed["last_try"].(float64) { //nolint:forcetypeassert // numbers.
				t.Errorf("after a failure: %v", failed)
			}
			l.Faults().FailReplication("100-0", "")
			eventually(t, "the recovery", func() bool { return c.run("100-0")["fail_count"] == 0.0 })
			if err := l.Faults().AgeReplication("100-0", time.Hour); err != nil {
				t.Fatal(err)
			}
			c.must("DELETE", "/cluster/replication/100-0")
			eventually(t, "the removal", func() bool { return len(c.must("GET", "/cluster/replication").([]any)) == 0 }) //nolint:forcetypeassert // a list.
		})
	}
}

// A job whose target is offline fails, and is not retried until the target is back.
func TestReplicationWithoutTarget(t *testing.T) {
	t.Parallel()
	l, c := replicated(t, "9.2")
	if err := l.Faults().NodeOffline("pve2"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a failure", func() bool { return c.run("100-0")["fail_count"] == 1.0 })
	if next := c.run("100-0")["next_sync"]; next != 0.0 {
		t.Errorf("next_sync is %v, want 0", next)
	}
	if err := l.Faults().NodeOnline("pve2"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a sync", func() bool { return c.run("100-0")["last_sync"] != 0.0 })
}

func TestReplicationRejectsInvalidJobs(t *testing.T) {
	t.Parallel()
	_, c := replicated(t, "9.2")
	c.create("vmid=101", "memory=64", "scsi0=local:1")
	c.create("vmid=103", "memory=64", "scsi0=local:1,replicate=0")
	for _, tc := range []struct{ id, target, source, want string }{
		{"100-1", "pve1", "", "Source and target must not be identical"},
		{"100-1", "nope", "", "Target 'nope' does not exist."},
		{"100-1", "pve2", "pve3", "Source 'pve3' does not match current node of guest '100' (pve1)"},
		{"100-0", "pve3", "", "replication job '100-0' already exists"},
		{"100-1", "pve2", "", "replication job for guest '100' to target 'local/pve2' already exists"},
		{"101-0", "pve2", "", "missing replicate feature on volume 'local:101/vm-101-disk-0.raw'"},
		{"103-0", "pve2", "", "No replicatable volumes found"},
		{"102-0", "pve2", "", "Guest '102' does not exist."},
	} {
		pairs := []string{"type=local", "id=" + tc.id, "target=" + tc.target}
		if tc.source != "" {
			pairs = append(pairs, "source="+tc.source)
		}
		if _, reason := c.fails("POST", "/cluster/replication", pairs...); reason != tc.want {
			t.Errorf("%s to %s: %s", tc.id, tc.target, reason)
		}
	}
}

func TestSlowReplicationHasTheMigrationLock(t *testing.T) {
	const timeout = "can't lock file '/var/lock/pve-manager/pve-migrate-100' - got timeout"
	a := newStorageAdmin(t, "9.2")
	a.Faults().SlowReplication("100-0", 100_000*time.Hour)
	a.must("POST qemu vmid=100&scsi0=local-zfs:1", "POST qemu vmid=101", "POST /cluster/replication id=100-0&type=local&target=pve2")
	a.locked(func() { a.dueReplication(nil) })

	a.must("POST qemu/100/snapshot snapname=before", "POST qemu/101/migrate target=pve2")
	a.wantError("POST qemu/100/migrate target=pve2", timeout)
	a.wantError("POST qemu/100/snapshot/before/rollback", timeout)
	a.wantError("POST replication/100-0/schedule_now", timeout)
	a.wantError("DELETE qemu/100/snapshot/before", "Failed to obtain guest migration lock - replication running?")
	a.must("DELETE qemu/100/snapshot/before force=1")
}
