package sdnapply

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
)

// change is one pending change that applying the SDN activates.
type change struct {
	// Object names an SDN object as its resource does: "VNet web". It is "" for the interfaces of a Node.
	Object string `json:"object,omitempty"`
	Node   string `json:"node,omitempty"`
	// Key is the changed key, or "" for the whole object.
	Key string `json:"key,omitempty"`
	// Value is the key's new value, the object's state, or the diff of the node's interfaces.
	Value string `json:"value"`
}

func (c change) String() string {
	switch {
	case c.Node != "":
		return "interfaces of node " + c.Node + ":\n" + c.Value
	case c.Key != "":
		return c.Object + ": " + c.Key + " = " + c.Value
	}
	return c.Object + ": " + c.Value
}

func textsOf(changes []change) []string {
	texts := make([]string, len(changes))
	for i, each := range changes {
		texts[i] = each.String()
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// ofOthers returns the changes that no resource of this run makes.
func ofOthers(client *proxmox.Client, changes []change) []change {
	return slices.DeleteFunc(slices.Clone(changes), func(each change) bool { return objects.IsOwnChange(client, each.Object, each.Key) })
}

// pendingObjects returns the pending changes of zones, VNets, subnets, controllers and fabrics.
func pendingObjects(ctx context.Context, client *proxmox.Client) ([]change, error) {
	var changes []change
	query := url.Values{"pending": {"1"}}
	for _, list := range []struct {
		path      proxmox.ObjectPath
		noun, key string
	}{{"/cluster/sdn/zones", "SDN zone", "zone"}, {"/cluster/sdn/vnets", "VNet", "vnet"}, {"/cluster/sdn/controllers", "SDN controller", "controller"}} {
		all, err := client.Objects.Read(ctx, list.path, nil, query)
		if err != nil {
			return nil, err
		}
		for _, each := range all {
			changes = append(changes, changesOf(list.noun+" "+each[list.key], each)...)
			if list.key != "vnet" || each["state"] == "deleted" { // PVE does not list the subnets of a deleted VNet.
				continue
			}
			subnets, err := client.Objects.Read(ctx, "/cluster/sdn/vnets/{vnet}/subnets", map[string]string{"vnet": each["vnet"]}, query)
			if err != nil && !apierrors.IsNotFound(err) {
				return nil, err
			}
			for _, subnet := range subnets {
				changes = append(changes, changesOf("SDN subnet "+each["vnet"]+"/"+subnet["cidr"], subnet)...)
			}
		}
	}
	fabrics, err := pendingFabrics(ctx, client)
	return append(changes, fabrics...), err
}

// pendingFabrics returns the pending changes of fabrics and their nodes, which PVE 8 does not have.
func pendingFabrics(ctx context.Context, client *proxmox.Client) ([]change, error) {
	if version, err := client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 0) {
		return nil, err
	}
	fabrics, err := client.Objects.Read(ctx, "/cluster/sdn/fabrics/fabric", nil, url.Values{"pending": {"1"}})
	if err != nil {
		return nil, err
	}
	var changes []change
	for _, fabric := range fabrics {
		name := nameIn(fabric, "id")
		changes = append(changes, changesOf("SDN fabric "+name, fabric)...)
		nodes, err := pendingNodes(ctx, client, name, fabric["state"])
		if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsPermission(err) {
			return nil, err
		}
		changes = append(changes, nodes...)
	}
	return changes, nil
}

// pendingNodes returns the pending changes of a fabric's nodes. PVE lists them only for a fabric that is both applied
// and configured. Those of a deleted fabric go with it, and those of a new one are all new.
func pendingNodes(ctx context.Context, client *proxmox.Client, fabric, state string) ([]change, error) {
	query := url.Values{"pending": {"1"}}
	switch state {
	case "deleted":
		return nil, nil
	case "new":
		query = nil
	}
	nodes, err := client.Objects.Read(ctx, "/cluster/sdn/fabrics/node/{fabric_id}", map[string]string{"fabric_id": fabric}, query)
	var changes []change
	for _, node := range nodes {
		name := "SDN fabric node " + fabric + "/" + nameIn(node, "node_id")
		if state == "new" {
			delete(node, "digest")
			changes = append(changes, keysOf(name, node)...)
			node["state"] = state
		}
		changes = append(changes, changesOf(name, node)...)
	}
	return changes, err
}

// nameIn returns the name of a fabric or its node, which a new one has only among its pending keys.
func nameIn(object proxmox.Object, key string) string {
	if pending := proxmox.NestedObjects(object["pending"]); object[key] == "" && len(pending) > 0 {
		return pending[0][key]
	}
	return object[key]
}

// keysOf returns a change for each pending key of an object.
func keysOf(name string, keys proxmox.Object) []change {
	var changes []change
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		changes = append(changes, change{Object: name, Key: key, Value: strings.ReplaceAll(keys[key], "\n", " ")})
	}
	return changes
}

// changesOf returns the pending changes of an object of a list.
func changesOf(name string, object proxmox.Object) []change {
	var changes []change
	for _, keys := range proxmox.NestedObjects(object["pending"]) {
		changes = append(changes, keysOf(name, keys)...)
	}
	if state := object["state"]; state != "" && (state != "changed" || len(changes) == 0) {
		changes = append(changes, change{Object: name, Value: state})
	}
	return changes
}

// readNetwork reads a node's interfaces.
type readNetwork func(ctx context.Context, client *proxmox.Client, node string) (proxmox.NetworkConfig, error)

// pendingInterfaces returns the pending interface changes of the online nodes, which their reload activates.
func pendingInterfaces(ctx context.Context, client *proxmox.Client, nodes []string, read readNetwork) ([]change, error) {
	var changes []change
	for _, node := range nodes {
		network, err := read(ctx, client, node)
		if err != nil && !isOutOfReach(err) {
			return nil, err
		}
		if hunks := netreload.Hunks(network); hunks != "" {
			changes = append(changes, change{Node: node, Value: hunks})
		}
	}
	return changes, nil
}

// activatedEarlier has the changes of others that a proxmox_sdn_apply of this run has activated. The reloads
// of all nodes are locked while it is written.
var activatedEarlier runfacts.Map[struct{}, []change]

// pendingBeforeRun returns the pending changes as the first plan found them, also in the plan that the
// apply repeats after other resources have activated them.
func pendingBeforeRun(ctx context.Context, client *proxmox.Client) ([]change, error) {
	nodes, err := onlineNodes(ctx, client)
	if err != nil {
		return nil, err
	}
	staged, err := pendingObjects(ctx, client)
	if err != nil {
		return nil, err
	}
	interfaces, err := pendingInterfaces(ctx, client, nodes, netreload.Read)
	for _, node := range nodes {
		if hunks := netreload.Activated(client, node); hunks != "" {
			interfaces = append(interfaces, change{Node: node, Value: hunks})
		}
	}
	earlier, _ := activatedEarlier.Get(client.Facts, struct{}{})
	return slices.Concat(staged, interfaces, earlier), err
}

// warnOfOthers names the changes of others that the apply activates.
func warnOfOthers(client *proxmox.Client, changes []change, diags *diag.Diagnostics) {
	var staged []change
	for _, each := range changes {
		if each.Node == "" {
			staged = append(staged, each)
			continue
		}
		netreload.Accept(client, each.Node)
		diags.AddWarning("Pending interface changes of a node are applied with the SDN",
			"Applying the SDN reloads the network of node "+each.Node+", which activates its pending interface changes. To avoid that, revert them "+
				"in the web interface under System > Network of the node. The pending changes are:\n"+each.Value)
	}
	if len(staged) > 0 {
		diags.AddWarning("The apply activates pending SDN changes that this plan does not make",
			"Somebody else, or an earlier run, has left the changes below pending, and Proxmox VE applies all at once. To avoid that, take them "+
				"back under Datacenter > SDN, and plan again.\n  "+strings.Join(textsOf(staged), "\n  "))
	}
}
