package pvelab

import (
	"fmt"
	"strings"
	"testing"
)

// placeOf returns a guest's node and whether it runs.
func placeOf(l *Lab, vmid int) (place string) {
	l.locked(func() { place = fmt.Sprint(l.guests[vmid].node, " ", l.guests[vmid].run != nil) })
	return place
}

func wantPlaces(t *testing.T, l *Lab, want map[int]string) {
	t.Helper()
	for vmid, place := range want {
		if got := placeOf(l, vmid); got != place {
			t.Errorf("guest %d: node and running are %q, want %q", vmid, got, place)
		}
	}
}

func TestBulkStartAndStop(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{Speed: 1000})
	c.create("vmid=100", "onboot=1")
	c.create("vmid=101", "protection=1")
	c.create("vmid=102", "machine=pc-i440fx-99.0")
	c.must("POST", "/nodes/pve1/startall")
	wantPlaces(t, l, map[int]string{100: "pve1 true", 101: "pve1 false"})
	c.must("POST", "/nodes/pve1/startall", "force=1")
	wantPlaces(t, l, map[int]string{101: "pve1 true", 102: "pve1 false"})
	c.must("POST", "/nodes/pve1/stopall", "vms=101", "timeout=5")
	wantPlaces(t, l, map[int]string{100: "pve1 true", 101: "pve1 false"})
}

func TestBulkMigrationTakesAVolumeFromItsUser(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{Speed: 1000})
	c.create("vmid=100", "scsi0=local:1")
	c.create("vmid=101", "scsi0=local:100/vm-100-disk-0.raw")
	c.create("vmid=102", "usb0=mapping=none")
	c.start("101")
	c.fails("POST", "/nodes/pve1/migrateall", "target=pve2")
	c.must("POST", "/nodes/pve1/migrateall", "target=pve2", "vms=100,101,102", "maxworkers=1", "with-local-disks=1")
	if exit := c.task("POST", "/nodes/pve1/qemu/102/migrate", "target=pve2"); exit == statusOK {
		t.Error("a VM whose USB mapping does not exist was migrated")
	}
	wantPlaces(t, l, map[int]string{100: "pve2 false", 101: "pve1 true", 102: "pve1 false"})
}

func TestHAAffinityMovesAndBlocks(t *testing.T) {
	t.Parallel()
	l, c := haLab(t, "9.2")
	c.create("vmid=101")
	c.must("POST", "/nodes/pve3/qemu", "vmid=102")
	for _, sid := range words("vm:101 vm:102") {
		c.must("POST", "/cluster/ha/resources", "sid="+sid, "state=stopped")
		eventually(t, "HA to manage "+sid, func() bool { return c.service(sid)["state"] == haStopped })
	}
	c.must("POST", "/cluster/ha/rules", "rule=pair", "type=resource-affinity", "affinity=positive", "resources=vm:100,vm:101")
	c.must("POST", "/cluster/ha/rules", "rule=apart", "type=resource-affinity", "affinity=negative", "resources=vm:101,vm:102")
	check, _ := c.must("GET", "/nodes/pve1/qemu/100/migrate").(map[string]any)
	if got := fmt.Sprint(check["dependent-ha-resources"], check["allowed_nodes"]); got != "[vm:101] [pve2]" {
		t.Errorf("the dependents and the allowed nodes are %s", got)
	}
	if exit := c.task("POST", "/nodes/pve1/qemu/100/migrate", "target=pve3", "online=1"); exit == statusOK {
		t.Error("a migration against a negative rule was accepted")
	}
	c.must("POST", "/nodes/pve1/qemu/100/migrate", "target=pve2", "online=1")
	eventually(t, "both migrations", func() bool { return placeOf(l, 100) == "pve2 true" && placeOf(l, 101) == "pve2 false" })

	c.must("POST", "/cluster/ha/rules", "rule=home", "type=node-affinity", "nodes=pve1", "resources=vm:100")
	eventually(t, "the failback", func() bool { return placeOf(l, 100) == "pve1 true" })
}

func TestHARebalancesOnStart(t *testing.T) {
	t.Parallel()
	l, c := haLab(t, "8.4")
	c.must("PUT", "/cluster/options", "crs=ha-rebalance-on-start=1")
	c.create("vmid=101")
	c.must("POST", "/cluster/ha/resources", "sid=vm:101", "state=started")
	eventually(t, "the start on the idle node", func() bool { return placeOf(l, 101) == "pve2 true" })
}

func TestMissingUSBMappingCrashesAMigration(t *testing.T) {
	t.Parallel()
	_, c := vmLab(t, Options{Speed: 1000})
	c.create("vmid=100", "usb0=mapping=none")
	const crash = "Can't use an undefined value as an ARRAY reference"
	if status, reason := c.fails("GET", "/nodes/pve1/qemu/100/migrate", "target=pve2"); status != 500 || !strings.HasPrefix(reason, crash) {
		t.Errorf("the check fails with %d %s", status, reason)
	}
	if exit := c.task("POST", "/nodes/pve1/qemu/100/migrate", "target=pve2"); exit == statusOK {
		t.Error("the VM was migrated")
	}
	c.must("POST", "/cluster/mapping/usb", "id=none", "map=node=pve2,id=046d:c52b")
	check, _ := c.must("GET", "/nodes/pve1/qemu/100/migrate").(map[string]any)
	if got := fmt.Sprint(check["allowed_nodes"], check["not_allowed_nodes"]); got != "[pve2] map[pve2:map[] pve3:map[unavailable-resources:[usb0]]]" {
		t.Errorf("with a mapping for pve2, the allowed and the other nodes are %s", got)
	}
}

func TestHAKnowsNoNodesBeforeItsFirstRound(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{Speed: 1000})
	l.Faults().HangHA(true)
	for _, vmid := range words("100 101") {
		c.create("vmid=" + vmid)
		c.must("POST", "/cluster/ha/resources", "sid=vm:"+vmid)
	}
	rule := words("rule=apart type=resource-affinity affinity=negative resources=vm:100,vm:101")
	if _, reason := c.fails("POST", "/cluster/ha/rules", rule...); !strings.Contains(reason, "Rule 'apart' is invalid") {
		t.Errorf("the rule fails with %s", reason)
	}
	l.Faults().HangHA(false)
	eventually(t, "the starts", func() bool { return placeOf(l, 100) == "pve1 true" && placeOf(l, 101) == "pve1 true" })
	c.must("POST", "/cluster/ha/rules", rule...)
	// The second also avoids the node that the first is leaving.
	eventually(t, "both migrations", func() bool { return placeOf(l, 100) == "pve2 true" && placeOf(l, 101) == "pve3 true" })
}
