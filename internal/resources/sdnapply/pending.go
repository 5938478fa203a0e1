package sdnapply

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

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
	case c.isOfNode():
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

// The states of a whole object.
const created, deleted = "new", "deleted"

func (c change) is(state string) bool { return c.Key == "" && c.Value == state }

func (c change) isOfNode() bool { return c.Node != "" }

// waiting returns the change of a node.
func (c change) waiting() netreload.Waiting { return netreload.Waiting{Node: c.Node, Hunks: c.Value} }

// isSettled reports whether the plan of an interface has taken care of the change of a node.
func (c change) isSettled(client *proxmox.Client) bool {
	return c.isOfNode() && netreload.IsSettled(client, c.Node)
}

// isOfRun reports whether a resource of this run makes the change.
func (c change) isOfRun(client *proxmox.Client) bool {
	return !c.isOfNode() && objects.IsOwnChange(client, c.Object, c.Key)
}

// stagedObjects has the names of the SDN's objects, and their pending changes.
type stagedObjects struct {
	objects []string
	changes []change
}

func (s *stagedObjects) add(name string, object proxmox.Object) {
	s.objects, s.changes = append(s.objects, name), append(s.changes, changesOf(name, object)...)
}

// pendingObjects reads every kind of object that PVE copies into the running configuration (compile_running_cfg in
// PVE::Network::SDN): zones, VNets, subnets, controllers, fabrics with their nodes, prefix lists and route maps.
func pendingObjects(ctx context.Context, client *proxmox.Client) (s stagedObjects, _ error) {
	query := url.Values{"pending": {"1"}}
	for _, list := range []struct {
		path      proxmox.ObjectPath
		noun, key string
	}{{"/cluster/sdn/zones", "SDN zone", "zone"}, {"/cluster/sdn/vnets", "VNet", "vnet"}, {"/cluster/sdn/controllers", "SDN controller", "controller"}} {
		all, err := client.Objects.Read(ctx, list.path, nil, query)
		if err != nil {
			return s, err
		}
		subnets, err := proxmox.ReadAll(all, func(each proxmox.Object) ([]proxmox.Object, error) {
			if list.key != "vnet" || each["state"] == deleted { // PVE does not list the subnets of a deleted VNet.
				return nil, nil
			}
			subnets, err := client.Objects.Read(ctx, "/cluster/sdn/vnets/{vnet}/subnets", map[string]string{"vnet": each["vnet"]}, query)
			if apierrors.IsNotFound(err) {
				return nil, nil
			}
			return subnets, err
		})
		if err != nil {
			return s, err
		}
		for i, each := range all {
			s.add(list.noun+" "+each[list.key], each)
			for _, subnet := range subnets[i] {
				s.add("SDN subnet "+each["vnet"]+"/"+subnet["cidr"], subnet)
			}
		}
	}
	if version, err := client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 0) { // PVE 8 has none of the others.
		return s, err
	}
	if err := s.addFabrics(ctx, client); err != nil {
		return s, err
	}
	err := s.addRouteFilters(ctx, client)
	return s, err
}

// addRouteFilters reads the prefix lists and route maps. Both came with one update of pve-network, which the version of
// PVE does not show.
func (s *stagedObjects) addRouteFilters(ctx context.Context, client *proxmox.Client) error {
	lists, err := client.Objects.Read(ctx, "/cluster/sdn/prefix-lists", nil, url.Values{"pending": {"1"}, "verbose": {"1"}})
	if apierrors.IsNotImplemented(err) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, list := range lists {
		s.add("SDN prefix list "+nameIn(list, "id"), list)
	}
	entries, err := client.Objects.Read(ctx, "/cluster/sdn/route-maps/entries", nil, url.Values{"pending": {"1"}})
	for _, entry := range entries {
		s.add("SDN route map entry "+nameIn(entry, "route-map-id")+"/"+nameIn(entry, "order"), entry)
	}
	return err
}

// addFabrics reads the fabrics and their nodes.
func (s *stagedObjects) addFabrics(ctx context.Context, client *proxmox.Client) error {
	fabrics, err := client.Objects.Read(ctx, "/cluster/sdn/fabrics/fabric", nil, url.Values{"pending": {"1"}})
	if err != nil {
		return err
	}
	for _, fabric := range fabrics {
		name := nameIn(fabric, "id")
		s.add("SDN fabric "+name, fabric)
		if err := s.addNodes(ctx, client, name, fabric["state"]); err != nil && !apierrors.IsNotFound(err) && !apierrors.IsPermission(err) {
			return err
		}
	}
	return nil
}

// addNodes reads a fabric's nodes. PVE lists their pending changes only for a fabric that is both applied and
// configured. Those of a deleted fabric go with it, and those of a new one are all new.
func (s *stagedObjects) addNodes(ctx context.Context, client *proxmox.Client, fabric, state string) error {
	query := url.Values{"pending": {"1"}}
	switch state {
	case deleted:
		return nil
	case created:
		query = nil
	}
	nodes, err := client.Objects.Read(ctx, "/cluster/sdn/fabrics/node/{fabric_id}", map[string]string{"fabric_id": fabric}, query)
	for _, node := range nodes {
		name := "SDN fabric node " + fabric + "/" + nameIn(node, "node_id")
		if state == created {
			delete(node, "digest")
			s.changes = append(s.changes, keysOf(name, node)...)
			node["state"] = state
		}
		s.add(name, node)
	}
	return err
}

// nameIn returns the name of a fabric, a fabric's node or a route filter, which a new one has only among its pending keys.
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
	networks, err := proxmox.ReadAll(nodes, func(node string) (proxmox.NetworkConfig, error) {
		network, err := read(ctx, client, node)
		if isOutOfReach(err) {
			return network, nil
		}
		return network, err
	})
	if err != nil {
		return nil, err
	}
	var changes []change
	for i, node := range nodes {
		if hunks := netreload.Hunks(networks[i]); hunks != "" {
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
	return slices.Concat(staged.changes, interfaces, earlier), err
}
