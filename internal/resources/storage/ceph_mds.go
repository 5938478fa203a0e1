package storage

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const (
	cephServersPath = "/nodes/{node}/ceph/mds"
	cephServerPath  = cephServersPath + "/{name}"

	createServerTask, destroyServerTask = "cephcreatemds", "cephdestroymds"

	// serverTimeout is how long a metadata server may take to reach a state.
	serverTimeout = 2 * time.Minute
)

var serverName = lazyregexp.New(`^[a-zA-Z]([a-zA-Z0-9-]{0,198}[a-zA-Z0-9])?$`)

var cephMDS = objects.Kind{
	Name: "ceph_mds", Noun: "Ceph metadata server", ID: "{node}/{name}",
	Doc: "Manages a metadata server (MDS) of the cluster's own Ceph installation.\n\nEach `proxmox_ceph_fs` needs one server, and any further one is a standby " +
		"that takes over if another fails. A file system without a server keeps its data, but is unavailable.",
	List: cephServersPath, Item: cephServerPath, Tasks: []string{createServerTask, destroyServerTask},
	Calls: &objects.Calls{Read: readServers, Write: createServer, Delete: deleteServer},
	Check: checkServer, Inspect: warnOfStoppedServer, Deletion: objects.Deletion{Warn: warnOfLastServer},
	Settings: settings.Group{Settings: []settings.Setting{
		rows.NodeSetting,
		{
			Name: "name", Key: "name", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{
				validators.RegexMatches(serverName, "must be a name of at most 200 letters, digits and hyphens that begins with a letter and does not end with a hyphen"),
			}},
			Doc: "The server's name, which is unique in the cluster. The web interface uses the node's name.",
		},
	}},
}

// listServers lists the metadata servers of the whole cluster, through one node.
func listServers(ctx context.Context, client *proxmox.Client, node string, cached bool) ([]proxmox.Object, error) {
	return objects.Read(ctx, client, cephServersPath, map[string]string{"node": node}, nil, cached)
}

// readServers asks a server's own node, because the others may not list it while that node is down.
func readServers(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	node := names["node"]
	if names == nil {
		pools, err := listCeph(ctx, client, refresh)
		if err != nil {
			return nil, err
		}
		node = pools.node
	}
	listed, err := listServers(ctx, client, node, refresh)
	var all []proxmox.Object
	for _, each := range listed {
		server := maps.Clone(each)
		server["node"] = each["host"]
		all = append(all, server)
	}
	return all, err
}

func isRunning(server proxmox.Object) bool { return strings.HasPrefix(server["state"], "up:") }

// hasJoined returns the condition that Ceph lists a server as running.
func hasJoined(name string) func([]proxmox.Object) bool {
	return func(servers []proxmox.Object) bool {
		return slices.ContainsFunc(servers, func(each proxmox.Object) bool { return each["name"] == name && isRunning(each) })
	}
}

// awaitServers waits until the metadata servers fulfill a condition. It returns lacks if they do not in time.
func awaitServers(ctx context.Context, client *proxmox.Client, node string, lacks error, holds func([]proxmox.Object) bool) error {
	start := client.Clock.Now()
	return client.Retry(ctx, func() (again bool, err error) {
		servers, err := listServers(ctx, client, node, false)
		if err != nil || holds(servers) {
			return false, err
		}
		return client.Clock.Now().Sub(start) < serverTimeout, lacks
	})
}

// leavingServers has the import IDs of the servers that the plans so far destroy or replace.
var leavingServers runfacts.Set[string]

// contestedNames has the names of new servers whose plans have found a server of that name on another node.
var contestedNames runfacts.Set[string]

// namesakeOf returns the other node that has a server of a name, or "".
func namesakeOf(servers []proxmox.Object, node, name string) string {
	for _, each := range servers {
		if each["name"] == name && each["host"] != node {
			return each["host"]
		}
	}
	return ""
}

func namesakeError(node, name string) error {
	return fmt.Errorf("node %s has a metadata server %s, and the name must be unique in the cluster: choose another name, or destroy that server first", node, name)
}

func checkServer(ctx context.Context, c *objects.Change) {
	if c.Deletes {
		leavingServers.Add(c.Client.Facts, c.State.Text("node")+"/"+c.State.Text("name"))
	}
	node, name := c.Plan.Text("node"), c.Plan.Text("name")
	if node == "" || name == "" {
		return
	}
	servers, err := listServers(ctx, c.Client, node, true)
	if err != nil {
		explain.AddError(c.Diags, "list the Ceph metadata servers on node "+node, err, "The node needs Ceph (`pveceph install`).")
		return
	}
	other := namesakeOf(servers, node, name)
	isOwn := c.State.Text("node") == other && c.State.Text("name") == name
	if other != "" {
		contestedNames.Add(c.Client.Facts, name)
	}
	switch {
	case other == "", isOwn:
	case c.Deletes: // The apply would fail after it has destroyed the old server.
		explain.AddAttributeError(c.Diags, path.Root("name"), "create Ceph metadata server "+node+"/"+name, namesakeError(other, name))
	case !leavingServers.Has(c.Client.Facts, other+"/"+name) && !handover.IsRepeated(ctx):
		c.Diags.AddAttributeWarning(path.Root("name"), "The apply fails unless it destroys another Ceph metadata server first", explain.Sentence(namesakeError(other, name).Error()))
	}
}

// createServer creates a server, and waits until it has joined Ceph. A server has nothing to update.
func createServer(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, _ url.Values) error {
	if found != nil {
		return nil
	}
	unlock, err := lockServers(ctx, client)
	if err != nil {
		return err
	}
	defer unlock()
	node, name := plan.Text("node"), plan.Text("name")
	if contestedNames.Has(client.Facts, name) { // PVE rejects any other namesake itself.
		servers, err := listServers(ctx, client, node, false)
		if err != nil {
			return err
		}
		if other := namesakeOf(servers, node, name); other != "" {
			return namesakeError(other, name)
		}
	}
	_, err = client.Objects.Change(ctx, http.MethodPost, cephServerPath, map[string]string{"node": node, "name": name}, nil)
	if err != nil {
		return err
	}
	lacks := fmt.Errorf("the server has not joined Ceph. Check `journalctl -u ceph-mds@%s` on node %s", name, node)
	if err := awaitServers(ctx, client, node, lacks, hasJoined(name)); err != nil {
		return objects.UnfinishedError{Err: err}
	}
	return nil
}

func deleteServer(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	unlock, err := lockServers(ctx, client)
	if err != nil {
		return err
	}
	defer unlock()
	return client.Objects.Delete(ctx, cephServerPath, map[string]string{"node": state.Text("node"), "name": state.Text("name")}, nil)
}

var serverTurns runfacts.Turns[struct{}]

// lockServers waits for this run's other operations that add, assign or stop metadata servers. PVE rewrites ceph.conf
// without a lock, and a file system's destroy relies on each server keeping its role.
func lockServers(ctx context.Context, client *proxmox.Client) (unlock func(), err error) {
	if unlock, err = serverTurns.Take(ctx, client.Facts, struct{}{}); err != nil {
		return nil, fmt.Errorf("stopped waiting for other changes of Ceph's metadata servers: %w", err)
	}
	return unlock, nil
}

func warnOfStoppedServer(_ context.Context, c *objects.Change) {
	if c.IsRefresh() && !isRunning(c.Found()) {
		c.Diags.AddWarning("A Ceph metadata server is not running",
			fmt.Sprintf("Start %s under Ceph > CephFS of node %s. Until then it can serve no file system.", c.State.Text("name"), c.State.Text("node")))
	}
}

// warnOfLastServer warns if fewer running servers stay than file systems.
func warnOfLastServer(ctx context.Context, c *objects.Change) {
	node := c.State.Text("node")
	servers, err := listServers(ctx, c.Client, node, true)
	var fileSystems []proxmox.Object
	if err == nil {
		fileSystems, err = c.Client.View.List(ctx, cephFileSystemsPath, map[string]string{"node": node}, nil)
	}
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which Ceph file systems need metadata server "+c.State.Text("name"), err)
	var staying int
	for _, each := range servers {
		if isRunning(each) && each["name"] != c.State.Text("name") && !leavingServers.Has(c.Client.Facts, each["host"]+"/"+each["name"]) {
			staying++
		}
	}
	var names []string
	for _, each := range fileSystems {
		names = append(names, each["name"])
	}
	if users := objects.Users("ceph_fs", "Ceph file system", names); staying < len(c.Staying(users)) {
		c.WarnOfUsers(users, objects.Effect{
			Summary: "A Ceph file system is unavailable without a metadata server", Consequence: "Too few running servers stay for these file systems",
			Remedy: "To avoid that, add another server in an earlier apply.",
		})
	}
}

// setRunning starts or stops a server.
func setRunning(ctx context.Context, client *proxmox.Client, server proxmox.Object, runs bool) error {
	service := "mds." + server["name"]
	task := proxmox.NodeTask{Method: http.MethodPost, Path: "/nodes/{node}/ceph/stop", Node: server["host"], Params: url.Values{"service": {service}}, Type: "srvstop", ID: service}
	if runs {
		task.Path, task.Type = "/nodes/{node}/ceph/start", "srvstart"
	}
	return client.Objects.RunTask(ctx, task)
}
