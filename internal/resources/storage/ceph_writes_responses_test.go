package storage

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

var noMonitors = pvetest.On("").Fail(http.StatusInternalServerError, "no quorum of monitors")

func cephObjectNamed(name string) settings.Document {
	return settings.Document{Values: map[string]attr.Value{"name": types.StringValue(name)}}
}

// TestLostResponseOfCephProvesNothing cuts the connection of a write, and then changes some responses.
func TestLostResponseOfCephProvesNothing(t *testing.T) {
	t.Parallel()
	const pools, fileSystems, tasks = cephOfPVE1 + "/pool", cephOfPVE1 + "/fs", "/nodes/pve2/tasks"
	deletePool := func(t *testing.T, client *proxmox.Client) error {
		return deleteCephPool(t.Context(), client, cephObjectNamed("files_data"))
	}
	createFS := func(t *testing.T, client *proxmox.Client) error {
		return writeFileSystem(t.Context(), client, cephObjectNamed("new"), nil, nil)
	}
	created := []clienttest.Entry{{"name": "new"}}
	for name, test := range map[string]struct {
		write      func(*testing.T, *proxmox.Client) error
		afterwards clienttest.Cluster
		isDone     bool
	}{
		"the pool is gone":                  {deletePool, clienttest.Cluster{pools: []clienttest.Entry{}}, true},
		"the pool is still there":           {deletePool, nil, false},
		"the pools cannot be listed":        {deletePool, clienttest.Cluster{pools: noMonitors}, false},
		"the deletion may still run":        {deletePool, clienttest.Cluster{pools: []clienttest.Entry{}, tasks: clienttest.Unreachable}, false},
		"the file system is there":          {createFS, clienttest.Cluster{fileSystems: created}, true},
		"the file system is missing":        {createFS, nil, false},
		"the file systems cannot be listed": {createFS, clienttest.Cluster{fileSystems: noMonitors}, false},
		"the creation may still run":        {createFS, clienttest.Cluster{fileSystems: created, tasks: clienttest.Unreachable}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clusterWithCephFS()
			c.Add(cephOfPVE1+"/mds", clienttest.Entry{"name": "a", "state": "up:standby"}, clienttest.Entry{"name": "b", "state": "up:active", "fs_name": "new"})
			cut := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				maps.Copy(c, test.afterwards)
				panic(http.ErrAbortHandler)
			})
			c[pools+"/files_data"], c[fileSystems+"/new"] = cut, cut
			if err := test.write(t, c.Client(t)); (err == nil) != test.isDone || apierrors.IsLostResponse(err) == test.isDone {
				t.Errorf("want done: %t, got %v", test.isDone, err)
			}
		})
	}
}

func TestNewCephFSIsUnfinishedWithoutItsOwnActiveServer(t *testing.T) {
	t.Parallel()
	c := clusterWithCephFS()
	c[cephOfPVE1+"/fs/new"] = pvetest.On("")
	c.Add(cephOfPVE1+"/mds", clienttest.Entry{"name": "a", "state": "up:standby"},
		clienttest.Entry{"name": "b", "state": "up:active", "fs_name": "files"}, clienttest.Entry{"name": "c", "state": "up:creating", "fs_name": "new"})
	err := writeFileSystem(t.Context(), c.Client(t), cephObjectNamed("new"), nil, nil)
	if wantFailure(t, err, "no metadata server has become active"); !errors.As(err, new(objects.UnfinishedError)) {
		t.Errorf("the file system exists, but the error %v keeps it out of the state", err)
	}
}

// TestOnlyAProfileThatPVEMadeIsDeletedWithItsPool reads remove_ecprofile, which PVE takes as true unless it is sent.
func TestOnlyAProfileThatPVEMadeIsDeletedWithItsPool(t *testing.T) {
	t.Parallel()
	coding := func(profile types.String) attr.Value {
		return types.ObjectValueMust(map[string]attr.Type{"profile": types.StringType}, map[string]attr.Value{"profile": profile})
	}
	for name, test := range map[string]struct {
		coding attr.Value
		keeps  bool
	}{
		"an imported pool":      {types.ObjectNull(nil), true},
		"a configured profile":  {coding(types.StringValue("racks")), true},
		"a profile of the pool": {coding(types.StringNull()), false},
	} {
		c := clusterWithCephFS()
		c.Add(cephOfPVE1+"/pool", clienttest.Entry{"pool_name": "bulk-data", "pool": 1, "type": "erasure"})
		c[cephOfPVE1+"/pool/bulk-data/status"] = poolStatus("rbd", 0, 0)
		kept := make(chan bool, 1)
		c[cephOfPVE1+"/pool/bulk-data"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			kept <- r.FormValue("remove_ecprofile") == "0"
			pvetest.Respond(w, pvetest.On(""))
		})
		state := cephObjectNamed("bulk")
		state.Values["erasure_coding"] = test.coding
		pvetest.NoError(t, deleteCephPool(t.Context(), c.Client(t), state))
		if len(kept) != 1 || <-kept != test.keeps {
			t.Errorf("%s: want one deletion that keeps the profile: %t", name, test.keeps)
		}
	}
}

// TestUnconfirmedCephPoolGetsNoSettings loses the response of a creation. The cluster fails the test for a call that sets min_size.
func TestUnconfirmedCephPoolGetsNoSettings(t *testing.T) {
	t.Parallel()
	for name, afterwards := range map[string]clienttest.Cluster{
		"the pool is missing":    {cephOfPVE1 + "/pool": []clienttest.Entry{}},
		"the task may still run": {cephOfPVE1 + "/pool": []clienttest.Entry{{"pool_name": "new", "min_size": 1}}, "/nodes/pve2/tasks": clienttest.Unreachable},
	} {
		c := clienttest.NewCluster()
		c[cephOfPVE1+"/pool"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				maps.Copy(c, afterwards)
				panic(http.ErrAbortHandler)
			}
			pvetest.Respond(w, pvetest.On("").Data([]clienttest.Entry{}))
		})
		if err := writeCephPool(t.Context(), c.Client(t), cephObjectNamed("new"), nil, url.Values{}); !apierrors.IsLostResponse(err) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestCephFSThatSomeoneElseHasJustCreatedIsNotTakenOver(t *testing.T) {
	t.Parallel()
	c := clusterWithCephFS()
	c.Add(cephOfPVE1+"/mds", clienttest.Entry{"name": "a", "state": "up:standby"}, clienttest.Entry{"name": "b", "state": "up:active", "fs_name": "new"})
	c[cephOfPVE1+"/fs/new"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		c.Add(cephOfPVE1+"/fs", clienttest.Entry{"name": "new"})
		pvetest.Respond(w, pvetest.On("").Fail(http.StatusInternalServerError, "the name is taken"))
	})
	wantFailure(t, writeFileSystem(t.Context(), c.Client(t), cephObjectNamed("new"), nil, nil), "the name is taken")
}
