package pvelab

import (
	"slices"
	"strings"
	"time"
)

// cephCluster is the Ceph cluster that the nodes run. It is shared with the view of a node that is
// cut off.
type cephCluster struct {
	pools  map[string]*cephPool
	lastID int
	// rules are the CRUSH rules; a rule's index is its ID, and a deleted one is "".
	rules    []string
	profiles map[string]bool
	// defaults has the settings of a pool that Ceph has just created.
	defaults    cephPool
	servers     map[string]*cephMDS
	fileSystems map[string]*cephFS
	// lacking has the nodes on which Ceph is not installed.
	lacking map[string]bool
	// mounts has the file system that the nodes have mounted at a storage's path, by the storage's ID.
	mounts map[string]*cephFS
	// managerStopped is when the manager has stopped, and zero while it runs.
	managerStopped time.Time
	// noAutoscaler is set while the manager reports usage, but not the autoscaler's status.
	noAutoscaler bool
	// replicationNetwork is cluster_network, or "" if the OSDs replicate over the nodes' own network.
	replicationNetwork string
}

// cephPool is a pool of the Ceph cluster. A target or minimum of 0 is not set.
type cephPool struct {
	id, size, minSize, groups, minGroups int
	name, rule, autoscale, application   string
	// profile is the erasure code profile, or "" for a replicated pool.
	profile     string
	targetBytes int64
	targetRatio float64
	// foreignBytes were written by other clients than Proxmox VE.
	foreignBytes int64
	// heldGroups is the number of placement groups on the way to groups, or 0 once that is reached.
	heldGroups int
	// unknownGroups is the number of placement groups that no OSD has reported to the manager.
	unknownGroups int
	// staleGroups is the number of placement groups whose OSDs are down since their last report.
	staleGroups int
	// lastReport is the usage when the manager stopped. It is nil for a pool that was created since.
	lastReport *cephReport
}

const (
	cephDefaultRule = "replicated_rule"
	cephOSDs        = 3
	cephCapacity    = 1200 * gib
	cephObjectSize  = 4 * mib
)

func newCephCluster() *cephCluster {
	return &cephCluster{
		pools: map[string]*cephPool{}, rules: []string{cephDefaultRule}, profiles: map[string]bool{"default": true}, lacking: map[string]bool{},
		servers: map[string]*cephMDS{}, fileSystems: map[string]*cephFS{}, mounts: map[string]*cephFS{},
		defaults: cephPool{size: 3, minSize: 2, rule: cephDefaultRule, autoscale: "on"},
	}
}

func (l *Lab) routeCeph() {
	for endpoint, run := range map[string]handler{
		"GET status": cephStatus, "GET osd": cephOSDList, "GET rules": cephRules, "GET pool": cephPoolList, "POST pool": cephPoolCreate, "PUT pool/{name}": cephPoolUpdate,
		"DELETE pool/{name}": cephPoolDestroy, "GET pool/{name}/status": cephPoolStatus,
		"GET mds": cephMDSList, "POST mds/{name}": cephMDSCreate, "DELETE mds/{name}": cephMDSDestroy,
		"POST start": cephService("srvstart", false), "POST stop": cephService("srvstop", true),
		"GET cfg/raw": cephConfigFile, "GET fs": cephFSList, "POST fs/{name}": cephFSCreate, "DELETE fs/{name}": cephFSDestroy,
	} {
		method, path, _ := strings.Cut(endpoint, " ")
		l.handle(method, "/nodes/{node}/ceph/"+path, func(c *call) (any, error) {
			if c.lab.ceph.lacking[c.node] {
				return nil, fail("binary not installed: /usr/bin/ceph-mon")
			}
			return run(c)
		})
	}
	l.handle("GET", "/nodes/{node}/ceph/pool/{name}", func(*call) (any, error) { return subdirs("name", "status"), nil })
}

// cephConfigFile returns ceph.conf as `pveceph init` and `pveceph mon create` write it, with a monitor on each node.
// A network is written as the address of the node that was set up first.
func cephConfigFile(c *call) (any, error) {
	var addresses []string
	var monitors strings.Builder
	for _, name := range c.lab.members() {
		if !c.lab.ceph.lacking[name] {
			addresses = append(addresses, c.lab.nodes[name].ip)
			monitors.WriteString("[mon." + name + "]\n\tpublic_addr = " + c.lab.nodes[name].ip + "\n\n")
		}
	}
	public := addresses[0] + "/24"
	return "[global]\n\tauth_client_required = cephx\n\tcluster_network = " + orDefault(c.lab.ceph.replicationNetwork, public) +
		"\n\tmon_host = " + strings.Join(addresses, " ") + "\n\tpublic_network = " + public + "\n\n" + monitors.String(), nil
}

// SetCephClusterNetwork gives Ceph's OSDs a network of their own for replication, such as "10.98.0.0/24".
func (f *Faults) SetCephClusterNetwork(cidr string) error {
	return f.withNode(f.lab.opts.Nodes[0], func(l *Lab, _ *node) error {
		l.ceph.replicationNetwork = cidr
		return nil
	})
}

// RemoveCeph simulates a node on which Ceph is not installed.
func (f *Faults) RemoveCeph(name string) error {
	return f.withNode(name, func(l *Lab, _ *node) error {
		l.ceph.lacking[name] = true
		return nil
	})
}

// WriteToCephPool sets how many bytes other clients than Proxmox VE, such as Kubernetes, keep in a
// pool.
func (f *Faults) WriteToCephPool(name string, bytes int64) error {
	return f.withCephPool(name, func(pool *cephPool) { pool.foreignBytes = bytes })
}

func cephError(command, format string, a ...any) error {
	return fail("error with '"+command+"': mon_cmd failed - "+format, a...)
}

func (ceph *cephCluster) pool(name string) (*cephPool, error) {
	if ceph.pools[name] == nil {
		return nil, cephError("osd pool get", "unrecognized pool '%s'", name)
	}
	return ceph.pools[name], nil
}

// add creates a pool with Ceph's defaults, unless it exists.
func (ceph *cephCluster) add(name string, groups int) *cephPool {
	if ceph.pools[name] == nil {
		pool := ceph.defaults
		ceph.lastID++
		pool.id, pool.name, pool.groups = ceph.lastID, name, groups
		ceph.pools[name] = &pool
	}
	return ceph.pools[name]
}

// usesCephPool reports whether a storage has its images or their data in a pool of that name.
func (s *storage) usesCephPool(name string) bool {
	return s.kind == typeRBD && (orDefault(s.config["pool"], "rbd") == name || s.config["data-pool"] == name)
}

// cephUsage returns a pool's objects and their bytes, including the volumes of deleted storages. RBD
// leaves a directory and a marker of 19 bytes in a pool that it has used.
func (l *Lab) cephUsage(pool *cephPool) (objects, stored int64) {
	objects, stored = l.cephFSUsage(pool.name)
	used := false
	for _, s := range l.lastStorages {
		if !s.usesCephPool(pool.name) || s.config["monhost"] != "" {
			continue
		}
		used = used || len(s.volumes) > 0
		for _, v := range s.volumes[""] {
			objects, stored = objects+3+v.taken()/cephObjectSize, stored+64+v.taken()
		}
	}
	if used {
		objects, stored = objects+2, stored+19
	}
	return objects + (pool.foreignBytes+cephObjectSize-1)/cephObjectSize, stored + pool.foreignBytes
}

func cephRules(c *call) (any, error) {
	return subdirs("name", slices.DeleteFunc(slices.Clone(c.lab.ceph.rules), func(rule string) bool { return rule == "" })...), nil
}

// nullIfZero returns nil for a setting that is not set.
func nullIfZero[T int | int64 | float64](value T) any {
	if value == 0 {
		return nil
	}
	return value
}

func (p *cephPool) addTargets(out map[string]any) {
	out["pg_num_min"], out["target_size"], out["target_size_ratio"] = nullIfZero(p.minGroups), nullIfZero(p.targetBytes), nullIfZero(p.targetRatio)
}

// autoscaleStatus returns the autoscaler's report. The lab's autoscaler never proposes a change.
func (p *cephPool) autoscaleStatus(stored int64) map[string]any {
	raw := stored * int64(p.size)
	share := float64(raw) / cephCapacity
	return map[string]any{
		"pool_id": p.id, "pool_name": p.name, "crush_root_id": -1, "pg_autoscale_mode": p.autoscale, "bias": 1, "bulk": false, "would_adjust": false,
		"pg_num_target": p.groups, "pg_num_final": p.groups, "pg_num_ideal": 0, "target_bytes": p.targetBytes, "target_ratio": p.targetRatio,
		"effective_target_ratio": p.targetRatio, "logical_used": stored, "raw_used": raw, "actual_raw_used": raw, "raw_used_rate": p.size,
		"capacity_ratio": share, "actual_capacity_ratio": share, "subtree_capacity": int64(cephCapacity),
	}
}

func cephPoolList(c *call) (any, error) {
	ceph, list := c.lab.ceph, []map[string]any{}
	for _, name := range sortedKeys(ceph.pools) {
		p, applications := ceph.pools[name], map[string]any{}
		if p.application != "" {
			applications[p.application] = map[string]any{}
		}
		out := map[string]any{
			"pool": p.id, "pool_name": name, "type": "replicated", "size": p.size, "min_size": p.minSize, "pg_num": p.currentGroups(), "pg_autoscale_mode": p.autoscale,
			"crush_rule": slices.Index(ceph.rules, p.rule), "crush_rule_name": p.rule, "application_metadata": applications,
		}
		if p.profile != "" {
			out["type"] = "erasure"
		}
		report := c.lab.reportedCephUsage(p)
		if ceph.hasAutoscaler() {
			p.addTargets(out)
			out["autoscale_status"], out["pg_num_final"] = p.autoscaleStatus(report.stored), p.groups
		}
		if report != nil {
			raw := report.stored * int64(p.size)
			out["bytes_used"], out["percent_used"] = raw, float64(raw)/cephCapacity
		}
		list = append(list, out)
	}
	return list, nil
}

func cephPoolStatus(c *call) (any, error) {
	p, err := c.lab.ceph.pool(c.params.str("name"))
	if err != nil {
		return nil, err
	}
	out := map[string]any{
		"id": p.id, "name": p.name, "size": p.size, "min_size": p.minSize, "pg_num": p.currentGroups(), "pgp_num": p.currentGroups(), "crush_rule": p.rule,
		"pg_autoscale_mode": p.autoscale, "hashpspool": true, "use_gmt_hitset": true,
	}
	for _, flag := range words("noscrub nodeep-scrub nodelete nopgchange nosizechange write_fadvise_dontneed fast_read") {
		out[flag] = false
	}
	p.addTargets(out)
	if !c.params.boolean("verbose") {
		return out, nil
	}
	out["application_list"] = words(p.application)
	if report := c.lab.reportedCephUsage(p); report != nil {
		objects, stored := report.objects, report.stored
		raw := stored * int64(p.size)
		available := (cephCapacity - raw) / int64(p.size)
		if p.unknownGroups >= p.currentGroups() {
			available = 0
		}
		if c.lab.ceph.hasAutoscaler() {
			out["autoscale_status"] = p.autoscaleStatus(stored)
		}
		out["statistics"] = map[string]any{
			"objects": objects, "stored": stored, "bytes_used": raw, "kb_used": (raw + 1023) / 1024, "percent_used": float64(raw) / cephCapacity,
			"max_avail": available,
		}
	}
	return out, nil
}
