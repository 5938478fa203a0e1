package failover

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

type (
	cluster = clienttest.Cluster
	entry   = clienttest.Entry
)

func set(list string, of any, key string, value any) func(cluster) {
	return func(c cluster) { c.Find(list, of)[key] = value }
}

func TestSafeRequiresEveryGuestOnEveryNode(t *testing.T) {
	t.Parallel()

	const first, second, third = "safe [pve2 pve3]", "safe [pve1 pve3]", "safe [pve1 pve2]"
	failsToPVE3 := set("/nodes/pve1/replication", "101-1", "fail_count", 1)
	withRule := func(rule entry) func(cluster) {
		return func(c cluster) {
			failsToPVE3(c)
			all := entry{"rule": "web", "type": "node-affinity", "resources": "vm:101"}
			maps.Copy(all, rule)
			c.Add("/cluster/ha/rules", all)
		}
	}
	for name, test := range map[string]struct {
		edit func(cluster)
		// want has the status and the nodes of each guest.
		want [3]string
	}{
		"a job is running":     {set("/nodes/pve1/replication", "101-0", "pid", 4711), [3]string{first, second, third}},
		"the first job fails":  {set("/nodes/pve1/replication", "101-0", "fail_count", 1), [3]string{"unsafe [pve3]", second, third}},
		"the second job fails": {failsToPVE3, [3]string{"unsafe [pve2]", second, third}},
		"the last job lags":    {set("/nodes/pve3/replication", "103-1", "last_sync", clienttest.TimeOn("pve3")-600), [3]string{first, second, "unsafe [pve1]"}},
		"a job is removed":     {set("/cluster/replication", "102-0", "remove_job", "full"), [3]string{first, "unsafe [pve3]", third}},
		"a replica is smaller": {set("/nodes/pve3/storage/tank/content", 102, "size", 1), [3]string{first, "unsafe [pve1]", third}},
		"a storage is down":    {set("/nodes/pve3/storage", "tank", "active", 0), [3]string{"unsafe [pve2]", "unsafe [pve1]", third}},
		"a bridge is missing":  {set("/nodes/pve2/network", "vmbr0", "iface", "vmbr1"), [3]string{"unsafe [pve3]", second, "unsafe [pve1]"}},
		"HA ignores a guest":   {set(clienttest.HAStatus, "vm:102", "request_state", "ignored"), [3]string{first, "unsafe []", third}},
		"HA has given up":      {set(clienttest.HAStatus, "vm:101", "crm_state", "error"), [3]string{"unsafe []", second, third}},
		"maintenance mode":     {set(clienttest.HAStatus, "lrm:pve3", "status", "pve3 (maintenance mode, now)"), [3]string{"safe [pve2]", "safe [pve1]", third}},
		"a node is offline":    {func(c cluster) { c.Lose("pve3") }, [3]string{"unsafe [pve2]", "unsafe [pve1]", "unknown []"}},
		"a state is unknown":   {func(c cluster) { c["/nodes/pve2/replication"] = clienttest.Unreachable }, [3]string{first, "unknown [pve1 pve3]", third}},
		"a problem beside an unknown": {func(c cluster) {
			c["/nodes/pve1/replication"], c["/nodes/pve2/network"] = pvetest.On("").Fail(http.StatusInternalServerError, "cannot read the state"), []entry{}
		}, [3]string{"unsafe [pve3]", second, "unsafe [pve1]"}},
		"a second disk is on one target": {func(c cluster) {
			c.Add("/nodes/pve1/qemu/101/pending", entry{"key": "scsi1", "value": "tank:vm-101-disk-1"})
			for _, node := range []string{"pve1", "pve2"} {
				c.Add("/nodes/"+node+"/storage/tank/content", entry{"volid": "tank:vm-101-disk-1", "size": 1})
			}
		}, [3]string{"unsafe [pve2]", second, third}},
		"a rule excludes the bad target": {withRule(entry{"nodes": "pve1,pve2", "strict": 1}), [3]string{"safe [pve2]", second, third}},
		"that rule is disabled":          {withRule(entry{"nodes": "pve1,pve2", "strict": 1, "disable": 1}), [3]string{"unsafe [pve2]", second, third}},
		"a rule prefers the good target": {withRule(entry{"nodes": "pve1:3,pve2:2,pve3:1"}), [3]string{"safe [pve2]", second, third}},
		"a rule prefers the bad target":  {withRule(entry{"nodes": "pve1:3,pve2:1,pve3:2"}), [3]string{"unsafe []", second, third}},
		"two guests stay apart": {
			withRule(entry{"type": "resource-affinity", "affinity": "negative", "resources": "vm:101,vm:103"}), [3]string{"safe [pve2]", second, "safe [pve2]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, m := clienttest.NewCluster(), model{MaxLag: types.StringValue("5m")}
			test.edit(c)
			pvetest.NoError(t, m.read(t.Context(), c.Client(t)))
			areSafe := true
			for i, want := range test.want {
				got, isSafe := m.Guests[strconv.Itoa(101+i)], strings.HasPrefix(want, "safe")
				if fmt.Sprint(got.Status, " ", got.Nodes) != want || got.Safe != isSafe {
					t.Errorf("got %+v, want %s", got, want)
				}
				areSafe = areSafe && isSafe
			}
			if m.Safe.ValueBool() != areSafe || (len(m.Problems) == 0) != areSafe {
				t.Errorf("safe is %s with the problems %q, want %t", m.Safe, m.Problems, areSafe)
			}
		})
	}
}

func TestReplicaAgeIsTheOldestThatHAMayUse(t *testing.T) {
	t.Parallel()

	c, m := clienttest.NewCluster(), model{}
	for node, job := range map[string]string{"pve1": "101-0", "pve2": "102-1", "pve3": "103-1"} {
		c.Find("/nodes/"+node+"/replication", job)["last_sync"] = clienttest.TimeOn(node) - 900
	}
	c.Add("/cluster/ha/rules", entry{"rule": "web", "type": "node-affinity", "resources": "vm:103", "nodes": "pve1,pve3", "strict": 1})
	pvetest.NoError(t, m.read(t.Context(), c.Client(t)))
	for vmid, want := range map[string]int64{"101": 900, "102": 900, "103": 60} {
		if got := *cmp.Or(m.Guests[vmid].ReplicaAgeSeconds, new(int64)); got != want {
			t.Errorf("the replica of %s is %d seconds old, want %d", vmid, got, want)
		}
	}
}
