package pvelab

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func contentsOn(l *Lab, node string) VolumeContents {
	for _, v := range slices.Concat(l.Volumes(), l.Replicas()) {
		if v.Node == node && v.ID == "zfs:vm-100-disk-0" {
			return v.Contents
		}
	}
	return VolumeContents{}
}

func (c *client) awaitService(sid, node, state string) {
	c.t.Helper()
	eventually(c.t, sid+" to be "+state+" on "+node, func() bool {
		s := c.service(sid)
		return s["node"] == node && s["state"] == state
	})
}

func TestRecoveryNeedsTheReplica(t *testing.T) {
	t.Parallel()
	for node, want := range map[string]struct{ state, failure string }{"pve2": {"started", "exit code 255"}, "pve3": {"error", "dataset does not exist"}} {
		t.Run(node, func(t *testing.T) {
			t.Parallel()
			l, c := replicated(t, "9.2")
			c.must("POST", "/cluster/ha/resources", "sid=vm:100")
			c.must("POST", "/cluster/ha/rules", "rule=home", "type=node-affinity", "resources=vm:100", "nodes=pve1:2,"+node)
			eventually(t, "the first sync", func() bool { return c.run("100-0")["last_sync"] != 0.0 })
			synced := contentsOn(l, "pve1")
			if err := errors.Join(l.Faults().NodeOffline("pve1"), l.WriteVolume("pve1", "zfs:vm-100-disk-0")); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the recovery, and a failed run", func() (done bool) {
				l.locked(func() {
					s, j := l.ha.services["vm:100"], l.replications["100-0"]
					done = s != nil && s.node == node && verboseState(l.ha.resources["vm:100"], s) == want.state && j.lastSync == 0 && strings.Contains(j.failure, want.failure)
				})
				return done
			})
			if got := contentsOn(l, "pve2"); got != synced {
				t.Errorf("pve2 has %v, want the contents of the last run, %v", got, synced)
			}
		})
	}
}

func TestKeptReplicaFailsTheNextJob(t *testing.T) {
	t.Parallel()
	l, c := replicated(t, "9.2")
	isRemoved := func() bool { return element(c.must("GET", "/cluster/replication"), "100-0") == nil }
	eventually(t, "the replica", func() bool { return contentsOn(l, "pve2").Disk != 0 })
	c.must("DELETE", "/cluster/replication/100-0", "keep=1")
	eventually(t, "the removal", isRemoved)
	c.must("POST", "/cluster/replication", "id=100-0", "type=local", "target=pve2", "rate=10.5", "disable=0")
	eventually(t, "the failure", func() bool { return strings.Contains(fmt.Sprint(c.run("100-0")["error"]), "No common base snapshot") })
	if run := c.run("100-0"); run["rate"] != 10.5 || run["disable"] != nil {
		t.Errorf("the job is %v, want a numeric rate and no disable", run)
	}
	c.must("DELETE", "/cluster/replication/100-0")
	eventually(t, "the removal", isRemoved)
	if contentsOn(l, "pve2").Disk != 0 {
		t.Error("the replica has outlived its job")
	}
}

func TestMaintenanceEmptiesANode(t *testing.T) {
	t.Parallel()
	l, c := haLab(t, "9.2")
	c.must("POST", "/cluster/ha/rules", "rule=avoid", "type=node-affinity", "resources=vm:100", "nodes=pve2", "affinity=negative")
	if exit := c.task("POST", "/nodes/pve1/qemu/100/migrate", "target=pve2", "online=1"); exit == "OK" {
		t.Error("a migration to the avoided node is accepted")
	}
	for _, node := range []string{"pve3", "pve1"} {
		if err := l.Faults().NodeMaintenance("pve1", node != "pve1"); err != nil {
			t.Fatal(err)
		}
		c.awaitService("vm:100", node, "started")
	}
}

func TestBalancingSparesExemptGuests(t *testing.T) {
	t.Parallel()
	_, c := haLab(t, "9.2")
	c.must("PUT", "/cluster/ha/resources/vm:100", "auto-rebalance=0")
	c.create("vmid=101", "memory=64")
	c.must("POST", "/cluster/ha/resources", "sid=vm:101")
	c.must("PUT", "/cluster/options", "crs=ha=static,ha-auto-rebalance=1")
	c.awaitService("vm:101", "pve2", "started")
	c.awaitService("vm:100", "pve1", "started")
}
