package failover

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// onCurrentVersions runs a test on a cluster of each minor version of Proxmox VE 9.
func onCurrentVersions(t *testing.T, test func(*testing.T, cluster)) {
	t.Helper()
	for _, version := range []string{"9.2", "9.3"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			onCluster(t, pvelab.Options{Version: version}, test)
		})
	}
}

// applyWithLongSync creates guest 20000, and returns during the first run of its job, which takes settling.
func (c cluster) applyWithLongSync(guest *protocol.Resource, config o) {
	c.t.Helper()
	c.Faults().SlowReplication("20000-0", settling)
	c.apply(guest, config)
	time.Sleep(time.Minute)
}

// countTasks counts the ended tasks of a type on pve3.
func (c cluster) countTasks(taskType string) int {
	c.t.Helper()
	data, err := c.Do("GET", "/nodes/pve3/tasks", params{"typefilter": taskType})
	protocol.Must(c.t, err)
	tasks, _ := data.([]any)
	return len(tasks)
}

func TestHAContainerMovesAfterASync(t *testing.T) {
	t.Parallel()
	onCurrentVersions(t, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, container), with(replicated(container), o{"ha": o{}})
		c.applyWithLongSync(guest, config)
		c.apply(guest, with(config, o{"node": "pve2"}))
		if attempts := c.countTasks("vzmigrate"); attempts != 1 {
			t.Errorf("HA shut the container down for %d migrations, want 1", attempts)
		}
	})
}

func TestHAContainerGoesDownOnceForAnUnseenSync(t *testing.T) {
	t.Parallel()
	onCurrentVersions(t, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, container), with(replicated(container), o{"ha": o{}})
		c.applyWithLongSync(guest, config)
		c.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve3/replication$", Status: http.StatusInternalServerError, Text: "not now", Times: -1})
		starts := c.countTasks("vzstart")
		moved := with(config, o{"node": "pve2"})
		guest.Run(t, protocol.Step{Config: moved}).Applying.Errors().Single(t, "pve-migrate-20000", "apply again when that task has ended")
		time.Sleep(settling)
		c.wantOn("pve3")
		if restarts := c.countTasks("vzstart") - starts; restarts != 1 {
			t.Errorf("HA restarted the container %d times, want 1", restarts)
		}
		c.apply(guest, moved)
	})
}

func TestSnapshotDeletionWaitsForASync(t *testing.T) {
	t.Parallel()
	for kind, deletion := range map[string]string{vm: "qmdelsnapshot", container: "vzdelsnapshot"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			onCurrentVersions(t, func(t *testing.T, c cluster) {
				guest, snapshot := c.Manage(t, kind), c.Manage(t, "proxmox_snapshot")
				c.applyWithLongSync(guest, replicated(kind))
				c.apply(snapshot, o{"vmid": 20000, "uid": guest.State["uid"], "name": "before"})
				c.apply(snapshot, nil)
				if attempts := c.countTasks(deletion); attempts < 2 {
					t.Errorf("the deletion took %d attempts, so it has not met the lock", attempts)
				}
			})
		})
	}
}

func TestContainerReinstallNeedsItsReplicationTarget(t *testing.T) {
	t.Parallel()
	config := with(replicated(container), o{"ha": o{}, "allowed_nodes": []any{"pve2", "pve3"}, "reinstall": o{"trigger": "1"}})
	reinstall := o{"reinstall": o{"trigger": "2"}}
	for name, test := range map[string]struct {
		offline    string
		removesJob bool
	}{
		"the target returns":          {"pve2", false},
		"the job is removed":          {"pve2", true},
		"the former node returns":     {"pve3", false},
		"the reversed job is removed": {"pve3", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onCurrentVersions(t, func(t *testing.T, c cluster) {
				guest, next := c.Manage(t, container), config
				c.apply(guest, config)
				c.do("POST", "/cluster/ha/rules", params{"rule": "shop", "type": "node-affinity", "resources": "ct:20000", "nodes": "pve2,pve3", "strict": "1"})
				c.kill(test.offline)
				c.plan(guest, with(config, reinstall)).Planning.Errors().Single(t, "its replication target "+test.offline+" is offline")
				wantNone(t, c.plan(guest, with(config, o{"description": "edited"})).Planning, "Cannot reinstall")
				if test.removesJob {
					next = with(config, o{"replication": nil})
					c.apply(guest, next)
				} else {
					c.revive(test.offline)
				}
				c.apply(guest, with(next, reinstall))
			})
		})
	}
	t.Run("an operator's job is deleted with keep", func(t *testing.T) {
		t.Parallel()
		onCurrentVersions(t, func(t *testing.T, c cluster) {
			guest, plain := c.Manage(t, container), with(config, o{"replication": nil})
			c.apply(guest, plain)
			c.do("POST", "/cluster/replication", params{"id": "20000-0", "type": "local", "target": "pve2"})
			time.Sleep(2 * time.Minute)
			c.kill("pve2")
			c.plan(guest, with(plain, reinstall)).Planning.Errors().Single(t, "pvesr delete 20000-0 --keep")
			c.do("DELETE", "/cluster/replication/20000-0", params{"keep": "1"})
			c.apply(guest, with(plain, reinstall))
		})
	})
	t.Run("another node is offline", func(t *testing.T) {
		t.Parallel()
		onCurrentVersions(t, func(t *testing.T, c cluster) {
			guest, toFirst := c.Manage(t, container), with(config, o{"replication": o{"pve1": o{}}})
			c.apply(guest, toFirst)
			c.kill("pve2")
			c.apply(guest, with(toFirst, reinstall))
		})
	})
}
