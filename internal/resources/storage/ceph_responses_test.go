package storage

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

const (
	cephOfPVE1 = "/nodes/pve1/ceph"
	dataStatus = cephOfPVE1 + "/pool/files_data/status"
)

// clusterWithCephFS has the empty file system files, whose metadata pool has the id 2.
func clusterWithCephFS() clienttest.Cluster {
	c := clienttest.NewCluster()
	c.Add(cephOfPVE1+"/pool", clienttest.Entry{"pool_name": "files_data", "pool": 1}, clienttest.Entry{"pool_name": "files_metadata", "pool": 2})
	c.Add(cephOfPVE1+"/fs", clienttest.Entry{"name": "files", "data_pool": "files_data", "metadata_pool": "files_metadata"})
	c[dataStatus] = poolStatus("cephfs", 0, 0)
	c[cephOfPVE1+"/status"] = cephStatus(clienttest.Entry{"state_name": "active+clean", "count": 16})
	return c
}

func poolStatus(application string, objects, bytes any) clienttest.Entry {
	return clienttest.Entry{
		"id": 1, "application_list": []string{application}, "autoscale_status": clienttest.Entry{"pg_num_target": 8},
		"statistics": clienttest.Entry{"objects": objects, "stored": bytes, "max_avail": 1 << 30},
	}
}

func cephStatus(states ...clienttest.Entry) clienttest.Entry {
	return clienttest.Entry{"mgrmap": clienttest.Entry{"available": true}, "pgmap": clienttest.Entry{"pgs_by_state": states}}
}

// wantFailure expects an error with some words, or none for "".
func wantFailure(t *testing.T, err error, words string) {
	t.Helper()
	if (err == nil) != (words == "") || err != nil && !strings.Contains(err.Error(), words) {
		t.Errorf("got the error %v, want %q", err, words)
	}
}

func TestOnlyAFullReportProvesACephPoolEmpty(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		path     string
		response any
		refusal  string
	}{
		"no data":                         {dataStatus, poolStatus("cephfs", 0, 0), ""},
		"what RBD leaves":                 {dataStatus, poolStatus("rbd", 3, 19), ""},
		"further objects without bytes":   {dataStatus, poolStatus("rbd", 5, 19), "contains 5 objects"},
		"further bytes":                   {dataStatus, poolStatus("rbd", 3, 20), "with 20 bytes"},
		"a file of that size":             {dataStatus, poolStatus("cephfs", 1, 19), "contains 1 objects"},
		"empty files":                     {dataStatus, poolStatus("cephfs", 4, 0), "contains 4 objects"},
		"bytes without objects":           {dataStatus, poolStatus("cephfs", 0, 4096), "with 4096 bytes"},
		"no number of objects":            {dataStatus, poolStatus("cephfs", nil, 0), "is not reported"},
		"no number of bytes":              {dataStatus, poolStatus("cephfs", 0, nil), "is not reported"},
		"no status of the pool":           {dataStatus, []clienttest.Entry{}, "cannot read whether"},
		"no status of Ceph":               {cephOfPVE1 + "/status", []clienttest.Entry{}, "cannot read the status of Ceph"},
		"no state of any placement group": {cephOfPVE1 + "/status", cephStatus(), "placement groups is not reported"},
		"no data pool":                    {cephOfPVE1 + "/fs", []clienttest.Entry{{"name": "files"}}, "data pools of files are not reported"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clusterWithCephFS()
			c[test.path] = test.response
			client := c.Client(t)
			existing, err := listFileSystems(t.Context(), client, false)
			pvetest.NoError(t, err)
			wantFailure(t, existing.checkNoFiles(t.Context(), client, existing.named("files")), test.refusal)
		})
	}
}

// TestCephDeletionLeavesANamesake finds another object in its own read. The cluster fails the test for any call that stops or deletes.
func TestCephDeletionLeavesANamesake(t *testing.T) {
	t.Parallel()
	client := clusterWithCephFS().Client(t)
	state := func(name, key string) settings.Document {
		return settings.Document{Values: map[string]attr.Value{"name": types.StringValue(name), key: types.Int64Value(7)}}
	}
	pvetest.NoError(t, deleteFileSystem(t.Context(), client, state("files", "metadata_pool_id")))
	pvetest.NoError(t, deleteCephPool(t.Context(), client, state("files_data", "pool_id")))

	gone := settings.Document{Values: map[string]attr.Value{"name": types.StringValue("gone")}}
	pvetest.NoError(t, deleteFileSystem(t.Context(), client, gone))
}

func TestCephFSDestroyReadsItsResult(t *testing.T) {
	t.Parallel()
	for want, listedAfterwards := range map[string]bool{"still exists after its destroy": true, "pools are left: files_data, files_metadata.": false} {
		c := clusterWithCephFS()
		c[cephOfPVE1+"/fs/files"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if !listedAfterwards {
				c[cephOfPVE1+"/fs"] = []clienttest.Entry{}
			}
			pvetest.Respond(w, pvetest.On(""))
		})
		client := c.Client(t)
		existing, err := listFileSystems(t.Context(), client, false)
		pvetest.NoError(t, err)
		wantFailure(t, existing.destroy(t.Context(), client, existing.named("files")), want)
	}
}

func TestStoragesThatPreventTheDeletionOfACephFS(t *testing.T) {
	t.Parallel()
	existing := cephFileSystems{all: []proxmox.Object{{"name": "files"}}}
	for fileSystem, want := range map[string]string{"files": "the enabled storage mounted uses it", "other": ""} {
		c := clienttest.NewCluster()
		c.Add("/storage", clienttest.Entry{"storage": "mounted", "type": "cephfs", "fs-name": fileSystem})
		wantFailure(t, existing.checkNotMounted(t.Context(), c.Client(t), "files"), want)
	}
}

func TestNodeThatServesCeph(t *testing.T) {
	t.Parallel()
	notInstalled := pvetest.On("").Fail(http.StatusInternalServerError, "binary not installed: /usr/bin/ceph-mon")
	denied := pvetest.On("").Fail(http.StatusForbidden, "Permission check failed (/, Sys.Audit)")
	for name, test := range map[string]struct {
		// pools has each node's response, and nil for one that is offline.
		pools []any
		want  string
	}{
		"an offline node is not asked":        {[]any{nil, []clienttest.Entry{}, notInstalled}, ""},
		"a missing privilege ends the search": {[]any{denied, []clienttest.Entry{}, notInstalled}, "Sys.Audit"},
		"the only node with Ceph is silent":   {[]any{notInstalled, clienttest.Unreachable, notInstalled}, "No route to host"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.NewCluster()
			for i, node := range clienttest.Nodes {
				if test.pools[i] == nil {
					c.Lose(node)
				}
				c["/nodes/"+node+"/ceph/pool"] = test.pools[i]
			}
			_, err := listCeph(t.Context(), c.Client(t), false)
			wantFailure(t, err, test.want)
		})
	}
}

func TestCephPoolsAreListedOncePerPair(t *testing.T) {
	t.Parallel()
	c := clienttest.NewCluster()
	for name, kind := range map[string]string{
		"pair-data": "erasure", "pair-metadata": "replicated", "plain-data": "replicated", "both": "replicated", "both-data": "erasure",
	} {
		c.Add(cephOfPVE1+"/pool", clienttest.Entry{"pool_name": name, "type": kind, "target_size": 0})
	}
	pools, err := readCephPools(t.Context(), c.Client(t), nil, false)
	pvetest.NoError(t, err)
	var got []string
	for _, pool := range pools {
		got = append(got, pool["name"]+" "+pool["type"])
	}
	if want := []string{"both replicated", "both-data erasure", "pair pair", "plain-data replicated"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestCephPoolWithSeveralApplicationsIsOneForRBD keeps an import from replacing the pool, because rbd is the default.
func TestCephPoolWithSeveralApplicationsIsOneForRBD(t *testing.T) {
	t.Parallel()
	c := clienttest.NewCluster()
	applications := clienttest.Entry{"cephfs": clienttest.Entry{}, "rbd": clienttest.Entry{}}
	c.Add(cephOfPVE1+"/pool", clienttest.Entry{"pool_name": "both", "application_metadata": applications, "target_size": 0})
	pools, err := readCephPools(t.Context(), c.Client(t), nil, false)
	if err != nil || len(pools) != 1 || pools[0]["application"] == "cephfs" {
		t.Errorf("got %v and %v", pools, err)
	}
}
