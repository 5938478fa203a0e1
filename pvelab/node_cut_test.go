package pvelab

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// through returns a copy of the client that uses another node's endpoint.
func (c *client) through(l *Lab, node string) *client {
	other := *c
	other.base = l.NodeURL(node)
	return &other
}

func status(list any, id string) any { return element(list, id)["status"] }

// cutLab returns a lab with VM 100 running on pve3, which is partitioned from the cluster.
func cutLab(t *testing.T) (*Lab, *client) {
	t.Helper()
	l, c := vmLab(t, Options{})
	c.create("vmid=100", "memory=64")
	l.locked(func() { l.guests[100].node, l.guests[100].run = "pve3", &guestProcess{} })
	if err := l.Faults().NodeCut("pve3"); err != nil {
		t.Fatal(err)
	}
	return l, c
}

// A node without quorum responds with stale data while the rest of the cluster moves on.
func TestPartitionedNodeServesStaleData(t *testing.T) {
	t.Parallel()
	l, c := cutLab(t)
	cut := c.through(l, "pve3")
	c.create("vmid=101")
	if err := l.Faults().MoveGuestConfig(100, "pve1"); err != nil {
		t.Fatal(err)
	}
	c.must("PUT", "/nodes/pve1/qemu/100/config", "name=moved")

	for node, want := range map[string][]any{"pve1": {1.0, "online", "online", "offline"}, "pve3": {0.0, "offline", "offline", "online"}} {
		asked := c.through(l, node)
		if got := element(asked.must("GET", "/cluster/status"), "cluster")["quorate"]; got != want[0] {
			t.Errorf("%s: quorate is %v", node, got)
		}
		for i, other := range l.Nodes() {
			if got := status(asked.must("GET", "/nodes"), "node/"+other); got != want[i+1] {
				t.Errorf("%s sees %s as %v, want %v", node, other, got, want[i+1])
			}
		}
	}
	if got := cut.must("GET", "/cluster/nextid", "vmid=101"); got != "101" {
		t.Errorf("nextid of a guest created after the partition: got %v, want 101", got)
	}
	if got := cut.must("GET", "/nodes/pve3/qemu/100/status/current").(map[string]any); got["status"] != "running" {
		t.Errorf("the guest on the partitioned node is %v, want running", got)
	}
	if got := c.must("GET", "/nodes/pve1/qemu/100/status/current").(map[string]any); got["status"] != "stopped" || got["name"] != "moved" {
		t.Errorf("the moved guest: %v", got)
	}
	for from, to := range map[*client]string{c: "pve3", cut: "pve1"} {
		if a := from.call("GET", "/nodes/"+to+"/qemu", nil); a.status != statusNoRoute {
			t.Errorf("%s from the other side: %d %s", to, a.status, a.reason)
		}
	}
	if err := l.Faults().NodeJoin("pve3"); err != nil {
		t.Fatal(err)
	}
	if a := cut.call("GET", "/cluster/nextid", form("vmid=101")); a.status != 400 {
		t.Errorf("nextid after the join: %d", a.status)
	}
	if got := element(cut.must("GET", "/cluster/resources"), "qemu/100")["node"]; got != "pve1" {
		t.Errorf("after the join the guest is on %v", got)
	}
}

// Until corosync detects the partition, both sides report each other as online.
func TestUndetectedPartitionShowsNodesOnline(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{})
	l.Faults().DelayStatd(true) // Otherwise pve3's last broadcast would expire.
	if err := l.Faults().NodeCutUnnoticed("pve3"); err != nil {
		t.Fatal(err)
	}
	cut := c.through(l, "pve3")
	if got := element(cut.must("GET", "/cluster/status"), "cluster")["quorate"]; got != 1.0 {
		t.Errorf("quorate is %v, want 1", got)
	}
	if got := status(c.must("GET", "/nodes"), "node/pve3"); got != "online" {
		t.Errorf("pve3 is %v, want online", got)
	}
	if a := cut.call("GET", "/nodes/pve1/qemu", nil); a.status != statusNoRoute {
		t.Errorf("pve1 from pve3: %d %s", a.status, a.reason)
	}
	if err := l.Faults().NodeCut("pve3"); err != nil {
		t.Fatal(err)
	}
	if got := element(cut.must("GET", "/cluster/status"), "cluster")["quorate"]; got != 0.0 {
		t.Errorf("after the partition is detected, quorate is %v, want 0", got)
	}
}

// A guest's state change on the partitioned node persists after the node rejoins.
func TestStopOnPartitionedNodePersists(t *testing.T) {
	t.Parallel()
	l, c := cutLab(t)
	c.through(l, "pve3").must("POST", "/nodes/pve3/qemu/100/status/stop")
	if err := l.Faults().NodeJoin("pve3"); err != nil {
		t.Fatal(err)
	}
	if got := c.must("GET", "/nodes/pve3/qemu/100/status/current").(map[string]any)["status"]; got != "stopped" {
		t.Errorf("the guest is %v, want stopped", got)
	}
}

// A partitioned node that runs an HA guest resets itself, unless HA hangs.
func TestPartitionedNodeFencesItself(t *testing.T) {
	t.Parallel()
	l, c := haLab(t, "9.2")
	l.Faults().HangHA(true)
	if err := l.Faults().NodeCut("pve1"); err != nil {
		t.Fatal(err)
	}
	time.Sleep(l.clock.scale(2 * selfFenceDelay))
	if !l.responds("pve1") {
		t.Fatal("pve1 was fenced although HA is paused")
	}
	l.Faults().HangHA(false)
	eventually(t, "the fence", func() bool { return !l.responds("pve1") })
	eventually(t, "the recovery", func() bool {
		return c.through(l, "pve2").service("vm:100")["state"] == "started"
	})
}

// A node without corosync lists no node as offline and still proxies calls. The expected responses
// come from a real cluster.
func TestNodeWithoutCorosync(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{})
	c.create("vmid=100")
	l.Faults().DelayStatd(true)
	if err := errors.Join(l.Faults().StopCorosync("pve2"), l.Faults().BootWithoutCorosync("pve3")); err != nil {
		t.Fatal(err)
	}
	stopped, booted := c.through(l, "pve2"), c.through(l, "pve3")

	if got := stopped.must("GET", "/cluster/status"); element(got, "cluster")["quorate"] != 1.0 || element(got, "node/pve1")["online"] != 1.0 {
		t.Errorf("with corosync stopped, the status is %v, want quorate and pve1 online", got)
	}
	if got := status(stopped.must("GET", "/nodes"), "node/pve1"); got != "online" {
		t.Errorf("with corosync stopped, pve1 is %v, want online", got)
	}
	for path, want := range map[string]int{"/cluster/status": 1, "/nodes": 1, "/cluster/config/nodes": 3} {
		if got := booted.must("GET", path).([]any); len(got) != want {
			t.Errorf("booted without corosync, %s is %v", path, got)
		}
	}
	if got := status(booted.must("GET", "/cluster/resources"), "qemu/100"); got != "unknown" {
		t.Errorf("booted without corosync, the guest on pve1 is %v, want unknown", got)
	}
	for _, from := range []*client{stopped, booted} {
		if got := element(from.must("GET", "/cluster/ha/status/current"), "quorum"); got["quorate"] != 0.0 {
			t.Errorf("HA's status is %v, want no quorum", got)
		}
		from.must("GET", "/nodes/pve1/qemu")
		if a := from.call("POST", "/pools", form("poolid=late")); !strings.Contains(a.reason, "no quorum") {
			t.Errorf("a write returns %d %s, want no quorum", a.status, a.reason)
		}
	}
}
