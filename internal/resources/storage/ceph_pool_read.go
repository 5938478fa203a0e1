package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	cephPoolsPath  = "/nodes/{node}/ceph/pool"
	cephPoolPath   = "/nodes/{node}/ceph/pool/{name}"
	cephStatusPath = "/nodes/{node}/ceph/pool/{name}/status"
	cephRulesPath  = "/nodes/{node}/ceph/rules"

	// pairType is the type of the two pools that erasure coding creates, taken together.
	pairType = "pair"

	// dataSuffix and metadataSuffix end the names of the two pools that erasure coding creates.
	dataSuffix, metadataSuffix = "-data", "-metadata"
	// applicationsKey has all applications of a pool, and chunksKey the size of an erasure-coded pair's
	// data pool.
	applicationsKey, chunksKey = "applications", "chunks"
)

// metadataKeys are the settings of an erasure-coded pair that belong to its metadata pool.
var metadataKeys = []string{"size", "min_size", "crush_rule"}

// cephPools are Ceph's pools as a node lists them.
type cephPools struct {
	node   string
	byName map[string]proxmox.Object
}

// listCeph lists the pools through the first node that can: Ceph may be installed on only some.
func listCeph(ctx context.Context, client *proxmox.Client, cached bool) (*cephPools, error) {
	node, err := proxmox.Remember(ctx, client.View, "ceph node", func(ctx context.Context) (string, error) { return findCephNode(ctx, client) })
	if err != nil {
		return nil, err
	}
	pools := &cephPools{node: node, byName: map[string]proxmox.Object{}}
	all, err := objects.Read(ctx, client, cephPoolsPath, pools.at(""), nil, cached)
	for _, each := range all {
		pools.byName[each["pool_name"]] = each
	}
	return pools, err
}

func findCephNode(ctx context.Context, client *proxmox.Client) (string, error) {
	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		return "", err
	}
	var first, unavailable error
	for _, node := range slices.SortedFunc(slices.Values(nodes), func(a, b proxmox.Node) int { return strings.Compare(a.Node, b.Node) }) {
		if !node.Online() {
			continue
		}
		_, err := client.View.List(ctx, cephPoolsPath, map[string]string{"node": node.Node}, nil)
		if err == nil || apierrors.IsPermission(err) {
			return node.Node, err
		}
		first = cmp.Or(first, err)
		if apierrors.IsUnavailable(err) {
			unavailable = err
		}
	}
	return "", fmt.Errorf("no online node can reach Ceph; install and initialize it first (`pveceph install`, `pveceph init`), or check its monitors: %w",
		cmp.Or(unavailable, first, errors.New("no node is online")))
}

// at returns the placeholders of a pool's paths.
func (p *cephPools) at(name string) map[string]string {
	return map[string]string{"node": p.node, "name": name}
}

// hasPair reports whether the pools that erasure coding creates for a name exist.
func (p *cephPools) hasPair(name string) bool { return p.byName[name+dataSuffix]["type"] == "erasure" }

// partsOf returns the names of a pool, or of the existing pools of a pair. The data pool is last, because
// the pair exists as long as it does.
func (p *cephPools) partsOf(pool proxmox.Object) []string {
	name := pool["name"]
	parts := []string{name}
	if pool["type"] == pairType {
		parts = []string{name + metadataSuffix, name + dataSuffix}
	}
	return p.existing(parts...)
}

// existing returns those of the names that a pool has.
func (p *cephPools) existing(names ...string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return p.byName[name] == nil })
}

// checkFree fails if creating a pool would change an existing one, which PVE does without an error.
func (p *cephPools) checkFree(name string, coded bool) error {
	for _, each := range []string{name, name + dataSuffix, name + metadataSuffix} {
		if p.byName[each] != nil && (coded || each == name) {
			return fmt.Errorf("the name %s is in use by another Ceph pool, which is never taken over: choose another name", each)
		}
	}
	return nil
}

// named returns the pool and the pair of a name, with the keys of the settings. PVE allows both at once.
func (p *cephPools) named(name string) []proxmox.Object {
	var all []proxmox.Object
	if p.byName[name] != nil {
		all = append(all, decodeCephPool(p.byName[name]))
	}
	if !p.hasPair(name) {
		return all
	}
	pair, metadata := decodeCephPool(p.byName[name+dataSuffix]), decodeCephPool(p.byName[name+metadataSuffix])
	pair["name"], pair["type"], pair[chunksKey] = name, pairType, pair["size"]
	for _, key := range metadataKeys {
		pair[key] = metadata[key]
	}
	return append(all, pair)
}

// find returns the pool or the pair of a state or plan, or nil.
func (p *cephPools) find(known settings.Document) proxmox.Object {
	for _, each := range p.named(known.Text("name")) {
		if isSamePool(known, each) {
			return each
		}
	}
	return nil
}

// isSamePool tells the known pool from others of its name. Ceph never reuses a pool's id.
func isSamePool(known settings.Document, found proxmox.Object) bool {
	id := known.Values["pool_id"]
	switch {
	case rows.IsUnknown(id):
		return true // Any pool of the name is in the way of a new one.
	case settings.IsKnown(known.Values["erasure_coding"]) && found["type"] != pairType:
		return false
	}
	return settings.IsNull(id) || strconv.Itoa(known.Integer("pool_id")) == found["pool"]
}

func decodeCephPool(entry proxmox.Object) proxmox.Object {
	if entry == nil {
		return nil
	}
	pool := maps.Clone(entry)
	pool["name"], pool["crush_rule"] = entry["pool_name"], entry["crush_rule_name"]
	// Ceph splits and merges placement groups gradually.
	pool["pg_num"] = cmp.Or(nested(entry["autoscale_status"])["pg_num_target"], entry["pg_num"])
	applications := slices.Sorted(maps.Keys(nested(entry["application_metadata"])))
	pool[applicationsKey] = strings.Join(applications, " ")
	if len(applications) > 0 && !slices.Contains(applications, "rbd") {
		pool["application"] = applications[0]
	}
	return pool
}

// nested decodes a value that is a JSON object. It returns nil for any other.
func nested(value string) proxmox.Object {
	if all := proxmox.NestedObjects(strings.ReplaceAll(value, "\n", " ")); len(all) == 1 {
		return all[0]
	}
	return nil
}

func readCephPools(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	pools, err := listCeph(ctx, client, refresh)
	if err != nil {
		return nil, err
	}
	all := pools.named(names["name"])
	if names == nil {
		for _, name := range pools.names() {
			all = append(all, pools.named(name)[0])
		}
	}
	var existing []proxmox.Object
	for _, pool := range all {
		err := pools.addTargets(ctx, client, pool)
		if apierrors.IsNotFound(err) { // It was deleted after the listing.
			continue
		}
		if err != nil {
			return nil, err
		}
		existing = append(existing, pool)
	}
	return existing, nil
}

// addTargets reads the autoscaler's settings of a pool, which the list has only while the autoscaler reports.
func (p *cephPools) addTargets(ctx context.Context, client *proxmox.Client, pool proxmox.Object) error {
	if _, listed := pool["target_size"]; listed {
		return nil
	}
	parts := p.partsOf(pool)
	status, err := client.Objects.Read(ctx, cephStatusPath, p.at(parts[len(parts)-1]), nil)
	if err != nil || len(status) != 1 {
		return cmp.Or(err, fmt.Errorf("the status of Ceph pool %s is empty", pool["name"]))
	}
	for _, key := range []string{"pg_num_min", "target_size", "target_size_ratio"} {
		pool[key] = status[0][key]
	}
	return nil
}

// names returns the sorted names of all pools, with one for each pair.
func (p *cephPools) names() []string {
	names := map[string]bool{}
	for name := range p.byName {
		for _, suffix := range []string{dataSuffix, metadataSuffix} {
			if stem, cut := strings.CutSuffix(name, suffix); cut && p.byName[stem] == nil && p.hasPair(stem) {
				name = stem
				break
			}
		}
		names[name] = true
	}
	return slices.Sorted(maps.Keys(names))
}
