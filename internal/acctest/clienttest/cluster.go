package clienttest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// Entry is an object in a response.
type Entry = map[string]any

// Cluster is a fake PVE for table tests whose nodes or items differ, also in ways that the lab cannot simulate.
// It maps each API path to the data of its response, or to a [pvetest.Step] or an [http.HandlerFunc].
// Edit it only between calls.
type Cluster map[string]any

// Nodes are the nodes of [NewCluster].
var Nodes = []string{"pve1", "pve2", "pve3"}

// Unreachable is the response for a node to which the endpoint cannot connect.
var Unreachable = pvetest.On("").Fail(apierrors.StatusNoConnection, "No route to host")

// HAStatus is the path of the HA manager's status.
const HAStatus = "/cluster/ha/status/current"

// TimeOn returns the Unix time on a node. The clocks of the nodes are an hour apart.
func TimeOn(node string) int { return 1796000000 + 3600*slices.Index(Nodes, node) }

// NewCluster returns a healthy cluster with the HA guests 101, 102 and 103, one on each node. Each was replicated a
// minute ago: by its job 0 to the first of the other nodes, and by its job 1 to the second.
func NewCluster() Cluster {
	c := Cluster{
		"/version":            Entry{"version": "9.2.11"},
		"/access/permissions": Entry{"/": Entry{"Sys.Audit": 1, "VM.Audit": 1, "Datastore.Audit": 1, "Datastore.Allocate": 1}},
		"/storage":            []Entry{{"storage": "tank", "type": "zfspool", "content": "images"}},
		"/cluster/status":     []Entry{{"type": "cluster", "name": "lab", "quorate": 1}},
		"/cluster/ha/rules":   []Entry{},
		"/cluster/ha/groups":  []Entry{},
		HAStatus:              []Entry{{"type": "quorum", "node": "pve1", "quorate": 1}},
	}
	c["/nodes/localhost/certificates/info"] = []Entry{}
	for i, node := range Nodes {
		at := "/nodes/" + node
		c.Add("/nodes", Entry{"node": node, "status": "online"})
		c.Add("/cluster/status", Entry{"type": "node", "name": node, "online": 1, "local": i == 0})
		c.Add("/cluster/resources", Entry{"id": "node/" + node, "type": "node", "node": node, "status": "online"})
		c.Add(HAStatus, Entry{"id": "lrm:" + node, "type": "lrm", "node": node, "status": node + " (active, Tue Dec 22 19:14:58 2026)"})
		c.Add(at+"/storage", Entry{"storage": "tank", "type": "zfspool", "content": "images", "enabled": 1, "active": 1})
		c.Add(at+"/network", Entry{"iface": "vmbr0", "type": "bridge", "active": 1})
		c[at+"/version"], c[at+"/time"] = c["/version"], Entry{"time": TimeOn(node)}
		c[at+"/tasks"], c[at+"/lxc"] = []Entry{}, []Entry{}
		c.addGuest(node, 101+i)
	}
	return c
}

func (c Cluster) addGuest(node string, vmid int) {
	disk := fmt.Sprintf("tank:vm-%d-disk-0", vmid)
	c.Add("/cluster/resources", pvetest.VMResource(vmid, node, "web"))
	c.Add("/nodes/"+node+"/qemu", Entry{"vmid": vmid, "name": "web", "status": "running"})
	c.Add(HAStatus, Entry{"type": "service", "sid": fmt.Sprint("vm:", vmid), "node": node, "request_state": "started", "crm_state": "started"})
	c[pvetest.VMPath(node, vmid, "pending")] = pvetest.PendingOf(map[string]string{"digest": "d1", "scsi0": disk, "net0": "virtio,bridge=vmbr0"})
	number := 0
	for _, target := range Nodes {
		c.Add("/nodes/"+target+"/storage/tank/content", Entry{"volid": disk, "vmid": vmid, "content": "images", "size": 1 << 30})
		if target == node {
			continue
		}
		job := Entry{"id": fmt.Sprint(vmid, "-", number), "guest": vmid, "source": node, "target": target}
		c.Add("/cluster/replication", maps.Clone(job))
		job["vmtype"], job["last_sync"], job["last_try"] = "qemu", TimeOn(node)-60, TimeOn(node)-60
		c.Add("/nodes/"+node+"/replication", job)
		number++
	}
}

// Add appends entries to a list.
func (c Cluster) Add(path string, entries ...Entry) {
	list, _ := c[path].([]Entry)
	c[path] = append(list, entries...)
}

// Find returns the first entry of a list that has a value, for editing. It returns nil if there is none.
func (c Cluster) Find(path string, value any) Entry {
	list, _ := c[path].([]Entry)
	for _, entry := range list {
		if slices.Contains(slices.Collect(maps.Values(entry)), value) {
			return entry
		}
	}
	return nil
}

// Silence makes a node unreachable while the cluster still lists it as online.
func (c Cluster) Silence(node string) {
	for path := range c {
		if strings.HasPrefix(path, "/nodes/"+node+"/") {
			c[path] = Unreachable
		}
	}
}

// Lose takes a node offline.
func (c Cluster) Lose(node string) {
	c.Silence(node)
	c.Find("/nodes", node)["status"] = "offline"
	c.Find("/cluster/resources", "node/"+node)["status"] = "offline"
	c.Find("/cluster/status", node)["online"] = 0
}

// Block serves the cluster, and returns a provider block for it. A call to a path that it lacks fails the test.
func (c Cluster) Block(t *testing.T) map[string]any {
	t.Helper()

	to := c.serve(t)
	return map[string]any{"endpoint": to.Endpoint, "ca_pem": string(to.CAPEM), "token_id": to.TokenID, "token_secret": to.TokenSecret}
}

// Client is like [Cluster.Block], but returns a client. That never really sleeps, and sends each request once.
func (c Cluster) Client(t *testing.T) *proxmox.Client {
	t.Helper()

	client, err := proxmox.New(proxmox.Options{Connection: c.serve(t), VMIDRange: proxmox.VMIDRange{First: 100, Last: 199}})
	pvetest.NoError(t, err)
	return client
}

func (c Cluster) serve(t *testing.T) proxmox.Connection {
	t.Helper()

	endpoint, ca := pvetest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch response := c[strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/api2/json"), "/api2/extjs")].(type) {
		case nil:
			t.Errorf("unexpected call: %s", pvetest.CallOf(r))
			pvetest.Respond(w, pvetest.On("").Fail(http.StatusNotImplemented, "Method not implemented"))
		case http.HandlerFunc:
			response(w, r)
		case pvetest.Step:
			pvetest.Respond(w, response)
		default:
			pvetest.Respond(w, pvetest.On("").Data(response))
		}
	}))
	return proxmox.Connection{
		Endpoint: endpoint, TokenID: "terraform@pve!test", TokenSecret: "11111111-2222-4333-8444-555555555555", CAPEM: ca,
		Retry: proxmox.RetryPolicy{MaxElapsed: 1}, Clock: pvetest.NewIdleClock(),
	}
}
