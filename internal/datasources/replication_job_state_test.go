package datasources_test

import (
	"maps"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// readJob reads job 102-0, which replicates from pve2 to pve1. It returns nil after an error.
func readJob(t *testing.T, server *protocol.Server, cluster clienttest.Cluster) (protocol.Object, protocol.Diagnostics) {
	t.Helper()
	if diagnostics := server.Configure(t, cluster.Block(t)); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	state, diagnostics := server.ReadDataSource(t, "proxmox_replication", protocol.Object{"job": "102-0"})
	if len(diagnostics.Errors()) != 0 {
		return nil, diagnostics
	}
	return state["jobs"].([]any)[0].(protocol.Object), diagnostics
}

func TestJobStateComesFromTheNodeOfItsGuest(t *testing.T) {
	t.Parallel()

	server := protocol.New(t, provider.New("test")())
	for name, edit := range map[string]func(clienttest.Cluster){
		"the job still names the previous node": func(c clienttest.Cluster) { c.Find("/cluster/replication", "102-0")["source"] = "pve3" },
		"the guest is not listed":               func(c clienttest.Cluster) { c.Find("/cluster/resources", 102)["vmid"] = 104 },
	} {
		cluster := clienttest.NewCluster()
		edit(cluster)
		if job, diagnostics := readJob(t, server, cluster); job["lag_seconds"] != 60.0 {
			t.Errorf("%s: got %v (%s), want the lag that pve2 reports", name, job, diagnostics)
		}
	}
}

func TestNextSyncOfJob(t *testing.T) {
	t.Parallel()

	server := protocol.New(t, provider.New("test")())
	now := int64(clienttest.TimeOn("pve2"))
	format := func(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.RFC3339) }
	for name, test := range map[string]struct {
		state clienttest.Entry
		want  string
	}{
		"scheduled":         {state: clienttest.Entry{"next_sync": now + 900}, want: format(now + 900)},
		"new":               {state: clienttest.Entry{"next_sync": 900, "last_try": 0}, want: format(now)},
		"new and never due": {state: clienttest.Entry{"next_sync": 0, "last_try": 0}},
		"disabled":          {state: clienttest.Entry{"next_sync": now + 900, "disable": 1}},
	} {
		cluster := clienttest.NewCluster()
		maps.Copy(cluster.Find("/nodes/pve2/replication", "102-0"), test.state)
		job, diagnostics := readJob(t, server, cluster)
		if got, _ := job["next_sync"].(string); got != test.want || len(diagnostics) != 0 {
			t.Errorf("%s: got %q (%s), want %q", name, got, diagnostics, test.want)
		}
	}
}

func TestFailedReadOfJobsIsAnError(t *testing.T) {
	t.Parallel()

	server := protocol.New(t, provider.New("test")())
	for _, path := range []string{"/cluster/replication", "/nodes", "/nodes/pve2/replication"} {
		cluster := clienttest.NewCluster()
		cluster[path] = pvetest.On("").Fail(http.StatusBadRequest, "injected failure")
		_, diagnostics := readJob(t, server, cluster)
		diagnostics.Errors().Single(t, "read replication jobs", path, "injected failure")
	}
}
