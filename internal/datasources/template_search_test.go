package datasources_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// listGuest adds a VM to a cluster, and returns its entry in the lists.
func listGuest(c clienttest.Cluster, node string, vmid int) clienttest.Entry {
	entry := pvetest.VMResource(vmid, node, "debian")
	entry["tags"] = "base"
	c.Add("/cluster/resources", entry)
	c.Add("/nodes/"+node+"/qemu", entry)
	c[pvetest.VMPath(node, vmid, "pending")] = pvetest.PendingOf(map[string]string{"digest": "d1", "name": "debian"})
	return entry
}

func listTemplate(c clienttest.Cluster, node string, vmid int) {
	entry := listGuest(c, node, vmid)
	entry["template"] = 1
	c[pvetest.VMPath(node, vmid, "pending")] = pvetest.PendingOf(map[string]string{"digest": "d1", "name": "debian", "template": "1"})
}

// loseUnnamedGuest takes pve2 offline, so long ago that the cluster lists its VM without a name.
func loseUnnamedGuest(c clienttest.Cluster, vmid int) {
	delete(listGuest(c, "pve2", vmid), "name")
	c.Lose("pve2")
}

// searchCase is a search in a cluster whose managed guests have the VMIDs 100 to 199.
type searchCase struct {
	prepare func(clienttest.Cluster)
	config  protocol.Object

	vmid         float64
	err, warning string
}

func runSearches(t *testing.T, cases map[string]searchCase) {
	t.Helper()
	server := protocol.New(t, provider.New("test")())
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			cluster := clienttest.NewCluster()
			test.prepare(cluster)
			block := cluster.Block(t)
			block["vmid_range"] = protocol.Object{"first": 100, "last": 199}
			if diagnostics := server.Configure(t, block).Errors(); len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
			state, diagnostics := server.ReadDataSource(t, "proxmox_template", test.config)
			switch {
			case test.err != "":
				diagnostics.Errors().Single(t, test.err)
				return
			case test.warning != "":
				diagnostics.Warnings().Single(t, test.warning)
			case len(diagnostics) != 0:
				t.Fatal(diagnostics)
			}
			state.Want(t, protocol.Object{"vmid": test.vmid})
		})
	}
}

func TestSearchWhileANodeIsDown(t *testing.T) {
	t.Parallel()

	byName, newest := protocol.Object{"name": "debian"}, protocol.Object{"name": "debian", "most_recent": true}
	mayBe := func(vmid int) string {
		return fmt.Sprintf("Node pve2 does not respond, and its VM %d may be that template", vmid)
	}
	runSearches(t, map[string]searchCase{
		"it has the VMID": {
			prepare: func(c clienttest.Cluster) { loseUnnamedGuest(c, 9001) },
			config:  protocol.Object{"vmid": 9001}, err: mayBe(9001),
		},
		"allow_missing keeps the VMID": {
			prepare: func(c clienttest.Cluster) { loseUnnamedGuest(c, 9001) },
			config:  protocol.Object{"vmid": 9001, "allow_missing": true}, vmid: 9001, warning: mayBe(9001),
		},
		"it has a template of that name": {
			prepare: func(c clienttest.Cluster) {
				listTemplate(c, "pve1", 9000)
				listTemplate(c, "pve2", 9001)
				c.Lose("pve2")
			},
			config: newest, err: mayBe(9001),
		},
		"it has only a VM of that name": {
			prepare: func(c clienttest.Cluster) {
				listTemplate(c, "pve1", 9000)
				listGuest(c, "pve2", 9001)
				c.Lose("pve2")
			},
			config: newest, vmid: 9000,
		},
		"no other node has a match": {
			prepare: func(c clienttest.Cluster) { loseUnnamedGuest(c, 9001) },
			config:  byName, err: mayBe(9001),
		},
		"another node has a match": {
			prepare: func(c clienttest.Cluster) {
				listTemplate(c, "pve1", 9000)
				loseUnnamedGuest(c, 9001)
			},
			config: byName, vmid: 9000,
		},
		"it may have a newer match": {
			prepare: func(c clienttest.Cluster) {
				listTemplate(c, "pve1", 9000)
				loseUnnamedGuest(c, 9001)
			},
			config: newest, err: mayBe(9001),
		},
		"it has only a managed clone": {
			prepare: func(c clienttest.Cluster) {
				listTemplate(c, "pve1", 9000)
				loseUnnamedGuest(c, 151)
			},
			config: newest, vmid: 9000,
		},
		"the managed guests are templates": {
			prepare: func(c clienttest.Cluster) {
				listTemplate(c, "pve1", 150)
				loseUnnamedGuest(c, 151)
			},
			config: newest, err: mayBe(151),
		},
	})
}

func TestSearchFindsOnlyVMTemplates(t *testing.T) {
	t.Parallel()

	withContainer := func(c clienttest.Cluster) {
		listTemplate(c, "pve1", 9000)
		container := clienttest.Entry{"type": "lxc", "vmid": 9001, "node": "pve2", "name": "debian", "template": 1}
		c.Add("/cluster/resources", container)
		c.Add("/nodes/pve2/lxc", container)
	}
	runSearches(t, map[string]searchCase{
		"a container has the name too": {prepare: withContainer, config: protocol.Object{"name": "debian"}, vmid: 9000},
		"a container has the VMID":     {prepare: withContainer, config: protocol.Object{"vmid": 9001}, err: "9001 is a container"},
		"only a clone has the tags": {
			prepare: func(c clienttest.Cluster) { listGuest(c, "pve1", 150) },
			config:  protocol.Object{"with_tags": []any{"base"}}, err: "sees no template with the tags base",
		},
	})
}

func TestAllowMissingDoesNotHideAFailedSearch(t *testing.T) {
	t.Parallel()

	failure := pvetest.On("").Fail(http.StatusBadRequest, "injected failure")
	byName := protocol.Object{"name": "debian", "allow_missing": true}
	runSearches(t, map[string]searchCase{
		"the list": {
			prepare: func(c clienttest.Cluster) { c["/nodes/pve2/qemu"] = failure },
			config:  byName, err: "injected failure",
		},
		"the configuration": {
			prepare: func(c clienttest.Cluster) {
				listTemplate(c, "pve1", 9000)
				c[pvetest.VMPath("pve1", 9000, "pending")] = failure
			},
			config: byName, err: "read VM 9000",
		},
		"the check of the VMID": {
			prepare: func(c clienttest.Cluster) { c["/cluster/nextid"] = failure },
			config:  protocol.Object{"vmid": 9000, "allow_missing": true}, err: "injected failure",
		},
	})
}

func TestNodeSelectsAmongTemplatesOfOneName(t *testing.T) {
	t.Parallel()

	twins := func(c clienttest.Cluster) {
		listTemplate(c, "pve1", 9000)
		listTemplate(c, "pve2", 9001)
	}
	runSearches(t, map[string]searchCase{
		"no node":          {prepare: twins, config: protocol.Object{"name": "debian"}, err: "2 templates match"},
		"pve1":             {prepare: twins, config: protocol.Object{"name": "debian", "node": "pve1"}, vmid: 9000},
		"pve2":             {prepare: twins, config: protocol.Object{"name": "debian", "node": "pve2"}, vmid: 9001},
		"the other's VMID": {prepare: twins, config: protocol.Object{"vmid": 9000, "node": "pve2"}, err: `VM 9000 is on node "pve1"`},
	})
}
