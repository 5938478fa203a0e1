package datasources_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
)

func TestReadyRequiresEverySelectedJob(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	server := protocol.New(t, provider.New("test")())
	for _, bad := range []struct {
		id, source, target string
		vmid               int
	}{{"101-0", "pve1", "pve2", 101}, {"102-1", "pve2", "pve3", 102}, {"103-1", "pve3", "pve2", 103}} {
		for problem, edit := range map[string]struct{ job, replica clienttest.Entry }{
			"has failed 2 times":  {job: clienttest.Entry{"fail_count": 2}},
			"is disabled":         {job: clienttest.Entry{"disable": 1}},
			"is being removed":    {job: clienttest.Entry{"remove_job": "full"}},
			"has never succeeded": {job: clienttest.Entry{"last_sync": 0, "pid": 4711}},
			"lags 10m0s":          {job: clienttest.Entry{"last_sync": clienttest.TimeOn(bad.source) - 600}},
			"has no state":        {job: clienttest.Entry{"id": "999-0"}},
			"has not copied":      {replica: clienttest.Entry{"volid": "tank:vm-999-disk-0"}},
			"resized or replaced": {replica: clienttest.Entry{"size": 1 << 20}},
		} {
			t.Run(bad.id+" "+problem, func(t *testing.T) {
				cluster := clienttest.NewCluster()
				cluster.Find("/nodes/pve2/replication", "102-0")["pid"] = 4711 // A scheduled run is no problem.
				maps.Copy(cluster.Find("/nodes/"+bad.source+"/replication", bad.id), edit.job)
				maps.Copy(cluster.Find("/nodes/"+bad.target+"/storage/tank/content", bad.vmid), edit.replica)
				if diagnostics := server.Configure(t, cluster.Block(t)); len(diagnostics) != 0 {
					t.Fatal(diagnostics)
				}
				want := func(filter protocol.Object, count int, isReady bool) {
					filter["max_lag"] = "5m"
					state, diagnostics := server.ReadDataSource(t, "proxmox_replication", filter)
					jobs, _ := state["jobs"].([]any)
					if len(diagnostics) != 0 || len(jobs) != count || state["ready"] != isReady {
						t.Fatalf("%v: got %v (%s), want %d jobs and ready = %t", filter, state, diagnostics, count, isReady)
					}
					for _, each := range jobs {
						if got := each.(protocol.Object); got["id"] != bad.id {
							got.Want(t, protocol.Object{"ready": true, "lag_seconds": 60.0})
						} else if got["ready"] != false || !strings.Contains(fmt.Sprint(got["problems"]), problem) {
							t.Errorf("got %v, want a job that is not ready", got)
						}
					}
				}
				want(protocol.Object{}, 6, false)
				want(protocol.Object{"vmid": 102}, 2, bad.vmid != 102)
				want(protocol.Object{"job": "102-0"}, 1, true)
			})
		}
	}
}
