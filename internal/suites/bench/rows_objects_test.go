package main

import (
	"fmt"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// What the operations on most objects need. PVE's list has all their settings. A change reads its own object instead, because
// a list for each change would make the run's bytes quadratic.
var (
	oneList = calls{once: 1}
	// listAndItems is for a type whose list lacks some settings.
	listAndItems = calls{once: 1, each: 1}
	// The plan and the apply each check the name against the list. That omits what the token may not see, so the object's own
	// read precedes the write: after a lost response, nothing else tells whose object it is.
	createObjects = calls{once: 2, each: 2}
	// An update reads its object first, for the digest and for entries that somebody has added since the plan.
	changeObjects = calls{each: 2}
)

// createChecking is [createObjects] for a type whose plan checks more lists, such as that of the nodes.
func createChecking(lists int) calls { return calls{once: 2 + 2*lists, each: 2} }

// destroyObjects is for a type whose dependents are in some lists. The plan reads those, and the apply again, with a proof of
// quorum. A name is no identity, so each object is read before its deletion.
func destroyObjects(lists int) calls { return calls{once: 2*lists + quorum, each: 2} }

// destroyUnderGuests is for a type that PVE would delete under its guests. The plan and the apply each read all guests.
func destroyUnderGuests(lists int) calls {
	need := destroyObjects(lists + 1)
	need.perGuest, need.rescans, need.perTen = 2, 1, 1
	return need
}

func named(attribute, format string) func(*world, int) o { return numbered(o{}, attribute, format) }

var recomment = set(o{"comment": "Changed"})

// plural returns the data source that has all objects of a type.
func plural(kind string, fewest calls) []use { return []use{{kind: kind, fewest: fewest}} }

// plain returns the row of a type that needs no more than most, and has no dependents.
func plain(kind, attribute, format string, edit func(*world, int) o, sources ...use) row {
	return fromCourse(row{
		kind: kind, config: named(attribute, format), edit: edit, sources: sources,
		refresh: oneList, create: createObjects, change: changeObjects, destroy: destroyObjects(0), list: &oneList,
	})
}

func accessRows() []row {
	return []row{
		fromCourse(row{
			kind: "user", edit: recomment, config: numbered(o{"password_wo": nil, "password_wo_version": nil}, "user_id", "user%d@pve"),
			// The realms and groups. The ACL has a user's dependents.
			refresh: oneList, create: createChecking(2), change: changeObjects, destroy: destroyObjects(1), list: &oneList, sources: plural("users", oneList),
		}),
		fromCourse(row{
			kind: "group", config: named("name", "group%d"), edit: recomment,
			refresh: oneList, create: createObjects, change: changeObjects, destroy: destroyObjects(1), list: &oneList, sources: plural("groups", oneList),
		}),
		fromCourse(row{
			kind: "role", config: named("name", "Role%d"), edit: set(o{"privileges": []any{"VM.Audit"}}),
			refresh: oneList, create: createObjects, change: changeObjects, destroy: destroyObjects(1), list: &oneList, sources: plural("roles", oneList),
		}),
		fromCourse(row{
			kind: "user_token", config: named("name", "token%d"), edit: recomment,
			refresh: oneList, create: createObjects, change: changeObjects, destroy: destroyObjects(1), list: &oneList,
		}),
		fromCourse(row{
			// An entry is written whole, so no write needs a read. The roles and the groups must exist.
			kind: "acl", config: named("path", "/pool/pool%d"), edit: set(o{"propagate": false}),
			refresh: oneList, create: createChecking(2), change: calls{once: 1, each: 1}, destroy: calls{once: 1, each: 1}, list: &oneList,
		}),
		fromCourse(row{
			// The ACL and the backup jobs depend on a pool, and only its own read has its members.
			kind: "pool", config: named("name", "pool%d"), edit: recomment,
			refresh: oneList, create: createObjects, change: changeObjects, destroy: destroyObjects(3), list: &oneList, sources: plural("pools", oneList),
		}),
		fromCourse(row{
			kind: "pool_storage", config: named("pool", "pool%d"),
			prepare: func(w *world) {
				for i := range w.size {
					w.post("/pools", fmt.Sprint("poolid=pool", i+1))
				}
			},
			// Only a pool's own read has its storages.
			refresh: calls{each: 1}, create: calls{once: 4, each: 2}, destroy: calls{each: 1}, list: &calls{once: 4, each: 1},
			exceptions: except{"create": {1.9, provesAbsence}},
		}),
		fromCourse(row{
			kind: "pool_vnet", config: named("vnet", "web/%d"),
			// The pool's own read has its VNets. The plan and the apply each check the VNets.
			refresh: oneList, create: createChecking(1), destroy: destroyObjects(0), list: &calls{once: 3},
		}),
		fromCourse(row{
			kind: "realm", size: 3, config: named("name", "realm%d"), edit: recomment,
			refresh: listAndItems, create: createObjects, change: changeObjects, destroy: destroyObjects(2), list: &calls{once: 3, each: 1},
		}),
		fromCourse(row{
			kind: "realm_sync", size: 3, config: named("realm", "realm%d"), edit: set(o{"triggers": o{"run": "2"}}),
			prepare: func(w *world) {
				for i := range w.size {
					objecttest.LDAPRealm(fmt.Sprint("realm", i+1)).Send(w.t, w.lab)
				}
			},
			// The plan and the apply each read the realm and the log of a dry run, which shows what the real run would remove.
			refresh: oneList, create: calls{once: 2, each: 2*4 + 2}, change: calls{once: 2, each: 2*4 + 2},
			exceptions: except{"import": {27, dryRun}, "destroy": {2.5, sharesInTime}},
		}),
	}
}

func networkRows() []row {
	vlan := func(i int) o { return o{"vlan": o{"interface": "eth1", "id": i + 2}} }
	vlans := func(with o) func(*world, int) o {
		return func(w *world, _ int) o {
			all := o{}
			for i := range w.size {
				all[fmt.Sprint("eth1.", i+2)] = objecttest.With(vlan(i), with)
			}
			return o{"node": node, "interfaces": all}
		}
	}
	addPort := func(w *world) {
		objecttest.Port.Send(w.t, w.lab)
		objecttest.Reload.Send(w.t, w.lab)
	}
	// A reload reads the pending changes, runs a task, and reads the result and the node's health. The checks for a lockout read
	// the cluster's addresses, Ceph, storages and the SDN, in the plan and in the apply.
	const reload, lockout = 5, 2 * 6
	zones := func(w *world) {
		for i := range w.size {
			w.post("/cluster/sdn/zones", fmt.Sprint("zone=z", i+1), "type=simple")
		}
	}
	return []row{
		{
			kind: "network_interface", prepare: addPort, edit: recomment,
			config: func(_ *world, i int) o {
				return objecttest.With(vlan(i), o{"node": node, "name": fmt.Sprint("eth1.", i+2)})
			},
			refresh: oneList, list: &calls{once: 1, perNode: 1},
			create: calls{once: lockout, each: 1, perTen: reload}, change: calls{once: lockout, each: 1, perTen: reload},
			destroy:    calls{once: lockout, each: 1, perTen: reload, perGuest: 2},
			exceptions: except{"create": {6, reloadsEach}, "change": {5.5, reloadsEach}, "destroy": {6, reloadsEach}},
		},
		{
			kind: "node_network", size: 10, sizedBy: entries, prepare: addPort, config: vlans(nil), edit: vlans(o{"comment": "Changed"}),
			refresh: oneList, list: &calls{once: 1, perNode: 1},
			create: calls{once: lockout + reload, each: 1}, change: calls{once: lockout + reload, each: 1},
			destroy:    calls{once: lockout + reload, each: 1, perGuest: 2},
			exceptions: except{"create": {1.9, noDigest}, "change": {2.6, noDigest}, "destroy": {1.8, noDigest}},
		},
		fromCourse(row{
			// The plan checks the bridge on each node. VNets depend on a zone.
			kind: "sdn_zone", config: named("name", "z%d"), edit: set(o{"mtu": 1400}),
			refresh: oneList, create: calls{once: 4, each: 2, perNode: 2}, change: changeObjects, destroy: destroyObjects(1), list: &oneList,
			sources: plural("sdn_zones", oneList),
		}),
		fromCourse(row{
			// The zones. A VNet has its own list of subnets, and its own firewall.
			kind: "sdn_vnet", edit: set(o{"alias": "Changed"}), config: func(_ *world, i int) o { return o{"name": fmt.Sprint("v", i+1), "tag": i + 2} },
			refresh: oneList, create: createChecking(1), change: changeObjects, destroy: calls{once: 2 + quorum, each: 4, perGuest: 2, rescans: 1}, list: &oneList,
			sources: plural("sdn_vnets", oneList),
		}),
		fromCourse(row{
			// The VNets and zones. The apply of a destroy reads all guests, because any may have an address in the subnet.
			kind: "sdn_subnet", edit: set(o{"dns_zone_prefix": "changed"}), config: numbered(o{"gateway": nil, "snat": nil, "dhcp_ranges": nil}, "cidr", "10.7.%d.0/24"),
			refresh: calls{once: 2}, create: createChecking(2), change: changeObjects, destroy: calls{once: 2 + quorum, each: 2, perGuest: 1, rescans: 1}, list: &calls{once: 2},
			sources: plural("sdn_subnets", calls{once: 2}),
		}),
		fromCourse(row{
			// A cluster has one EVPN controller, and each node a BGP controller. Zones depend on a controller.
			kind: "sdn_controller", size: 1, sizedBy: nodes, config: bgpController(65000), edit: bgpController(65001),
			refresh: oneList, create: createChecking(1), change: changeObjects, destroy: destroyObjects(1), list: &oneList,
			sources: plural("sdn_controllers", oneList),
		}),
		fromCourse(row{
			// The fabric's nodes, zones and controllers depend on it.
			kind: "sdn_fabric", size: 3, edit: set(o{"openfabric": o{}}),
			config: func(_ *world, i int) o {
				return o{"name": fmt.Sprint("f", i+1), "ipv4_prefix": fmt.Sprintf("10.200.%d.0/24", i)}
			},
			refresh: oneList, create: createObjects, change: changeObjects, destroy: destroyObjects(3), list: &oneList, sources: plural("sdn_fabrics", oneList),
			exceptions: except{"destroy": {1.8, ownList}},
		}),
		fromCourse(row{
			kind: "sdn_fabric_node", size: 1, sizedBy: nodes, edit: set(o{"interfaces": nil}),
			config: func(_ *world, i int) o {
				return o{"node": fmt.Sprint("pve", i+1), "ipv4_address": fmt.Sprint("10.255.0.", i+1)}
			},
			// Each node's interfaces are checked.
			refresh: oneList, create: calls{once: 6, each: 3}, change: changeObjects, destroy: destroyObjects(0), list: &oneList,
			sources:    plural("sdn_fabric_nodes", oneList),
			exceptions: except{"create": {1.7, provesAbsence}},
		}),
		{
			// The pending zones, VNets, controllers, fabrics and prefix lists, in the plan, before the apply and after it. A lab
			// without prefix lists has no route maps either. Each node has pending changes of its own, reloads in a task, and reports the result.
			kind: "sdn_apply", sizedBy: entries, prepare: zones, config: set(o{"apply_waiting": true}),
			refresh: calls{once: 5}, create: calls{once: 3*5 + 4 + lockout, perNode: 5},
			exceptions: except{"plan": {2, checksNodes}, "destroy": {4.2, checksNodes}},
		},
	}
}

func bgpController(asn int) func(*world, int) o {
	return func(_ *world, i int) o {
		at := fmt.Sprint("pve", i+1)
		return o{"name": "bgp" + at, "evpn": nil, "bgp": o{"node": at, "asn": asn, "peers": []any{"192.0.2.1"}}}
	}
}

func storageRows() []row {
	return []row{
		{
			kind: "storage", edit: set(o{"content": []any{"iso", "vztmpl"}}),
			config: func(_ *world, i int) o {
				return o{"name": fmt.Sprint("dir", i+1), "dir": o{"path": fmt.Sprint("/srv/dir", i+1)}, "content": []any{"iso"}}
			},
			// The plan of a destroy and its apply each list the directory on all three nodes, and the backup jobs, pools and guests.
			refresh: oneList, create: createChecking(1), change: changeObjects, list: &oneList,
			destroy: calls{once: 2*3 + quorum, each: 2 + 2*3, perGuest: 2, rescans: 1},
		},
		fromCourse(row{
			// The storages, pools and guests.
			kind: "backup_job", config: named("id", "job%d"), edit: recomment,
			refresh: oneList, create: createChecking(3), change: calls{once: 6, each: 2}, destroy: destroyObjects(0), list: &oneList,
			sources: []use{{kind: "backup_jobs", fewest: oneList}, {kind: "backups", fewest: calls{once: 2, perNode: 1}}},
		}),
		{
			kind: "replication_job", prepare: withUnmanagedVMs, edit: recomment,
			config: func(_ *world, i int) o { return o{"id": fmt.Sprint(unmanagedID(i), "-0"), "target": "pve2"} },
			// The plan and the data source check each guest's volumes. PVE removes a job in the background, so the destroy waits for that.
			refresh: oneList, create: calls{once: 6, each: 4}, change: changeObjects, destroy: calls{once: 1 + quorum, each: 2, perTen: 2}, list: &oneList,
			sources:    []use{{kind: "replication", config: func(_ *world, i int) o { return o{"vmid": unmanagedID(i)} }, fewest: calls{once: 6, each: 1}}},
			exceptions: except{"change": {2, checksMarker}, "data.replication": {3.3, sharesInTime}, "destroy": {8.5, pollsRemoval}},
		},
		fromCourse(row{
			// Each change is a task. Only a pool's status has all its settings and its usage. Storages and file systems depend on it.
			kind: "ceph_pool", size: 2, config: numbered(o{"pg_num": 8, "pg_num_min": nil}, "name", "pool%d"), edit: set(o{"size": 4}),
			refresh: listAndItems, create: calls{once: 6, each: 3}, change: calls{once: 4, each: 4}, destroy: calls{once: 2, each: 3, perTen: 3},
			list:       &calls{once: 2, each: 1},
			exceptions: except{"destroy": {6.8, provesEmpty}},
		}),
		fromCourse(row{
			kind: "ceph_mds", size: 2, config: named("name", "mds%d"),
			refresh: calls{once: 2}, create: calls{once: 4, each: 2}, destroy: calls{once: 1, each: 2, perTen: 2}, list: &calls{once: 2},
			exceptions: except{"create": {2.1, pollsServer}},
		}),
		fromCourse(row{
			// The size counts further metadata servers, because systemd would not restart one for each of ten destroys.
			kind: "ceph_fs", size: 1, sizedBy: entries, config: named("name", "fs%d"),
			edit: set(o{"data_pool": o{"size": 4, "min_size": 2, "crush_rule": "replicated_rule"}}),
			prepare: func(w *world) {
				for i := range w.size {
					w.post(fmt.Sprint("/nodes/pve3/ceph/mds/mds", i))
				}
			},
			// A file system has two pools, each set in a task. Its destroy stops and starts each metadata server in tasks.
			refresh: calls{once: 3}, create: calls{once: 8 + 2 + 2*2 + 2}, change: calls{once: 8}, destroy: calls{once: 4 + quorum + 2*4 + 2 + 3, each: 4},
			list:       &calls{once: 3},
			exceptions: except{"create": {1.6, gainsLittle}, "destroy": {3.5, provesEmpty}},
		}),
		{
			kind: "zfs_pool", size: 1, sizedBy: nodes,
			prepare: func(w *world) {
				for _, at := range w.lab.Nodes() {
					protocol.Must(w.t, w.lab.Faults().SetDisk(at, pvelab.Disk{Device: "/dev/sdb", Serial: "S1"}))
				}
			},
			config: numbered(o{"name": "tank", "raid_level": "single", "disks": []any{"S1"}, "on_destroy": "wipe"}, "node", "pve%d"),
			// Each node has its own pools and disks, and only a pool's own read has its devices.
			refresh: calls{once: 1, each: 3}, create: calls{once: 2, each: 2*2 + 2 + 2}, destroy: calls{once: 2, each: 4}, list: &calls{once: 1, each: 2, perNode: 1},
			exceptions: except{"destroy": {1.7, gainsLittle}},
		},
	}
}

func clusterRows() []row {
	mapping := func(kind string, config func(*world, int) o, sources ...use) row {
		return fromCourse(row{
			kind: kind + "_mapping", config: config, edit: recomment, sources: append(plural(kind+"_mappings", oneList), sources...),
			// The nodes, and the devices of the two that the mapping names.
			refresh: oneList, create: createChecking(3), change: changeObjects, destroy: destroyUnderGuests(0), list: &oneList,
		})
	}
	pci := mapping("pci", named("name", "gpu%d"), use{kind: "pci_devices", only: o{"node": node}, fewest: calls{once: 2}})
	// Only the list for one node shows whether a mapping matches that node's devices.
	pci.refresh, pci.list = calls{once: 4}, &calls{once: 4}
	pci.exceptions = except{"create": {2, verifiesMapping}, "change": {2, verifiesMapping}}
	onNode := named("node", "pve%d")
	tags := func(format string) func(*world, int) o {
		return func(w *world, _ int) o {
			return o{"registered_tags": sequence(w.size, func(i int) any { return fmt.Sprintf(format, i) })}
		}
	}
	return []row{
		{
			kind: "ha_rule", size: 3, edit: recomment,
			prepare: func(w *world) {
				withUnmanagedVMs(w)
				for i := range w.size {
					w.post("/cluster/ha/resources", fmt.Sprint("sid=vm:", unmanagedID(i)), "state=ignored")
				}
			},
			config: func(_ *world, i int) o {
				return o{"name": fmt.Sprint("rule", i+1), "guests": []any{unmanagedID(i)}, "nodes": o{node: 1}}
			},
			// The guests and HA's resources.
			refresh: oneList, create: createChecking(2), change: calls{once: 4, each: 2}, destroy: destroyObjects(0), list: &oneList,
			sources:    plural("ha", calls{once: 4}),
			exceptions: except{"create": {1.9, guardsGroups}, "destroy": {1.6, guardsGroups}},
		},
		fromCourse(row{
			kind: "ha_group", size: 3, config: named("name", "group%d"), edit: recomment,
			refresh: oneList, create: createChecking(1), change: changeObjects, destroy: destroyObjects(1), list: &oneList, sources: plural("ha_groups", oneList),
		}),
		pci,
		mapping("usb", named("name", "usb%d")),
		mapping("directory", named("name", "dir%d")),
		fromCourse(row{
			// A change reaches the guests that use the model, so the plan reads all guests to name them.
			kind: "cpu_model", size: 3, config: named("name", "model%d"), edit: set(o{"hidden": true}),
			refresh: oneList, create: createChecking(2), change: calls{each: 2, perGuest: 2}, destroy: destroyUnderGuests(0), list: &oneList,
		}),
		plain("notification_matcher", "name", "matcher%d", recomment),
		fromCourse(row{
			// Each of the four types has a list. Matchers depend on a target.
			kind: "notification_target", size: 2, config: named("name", "target%d"), edit: recomment,
			refresh: calls{once: 2}, create: createObjects, change: changeObjects, destroy: destroyObjects(1), list: &calls{once: 4},
		}),
		fromCourse(row{
			kind: "metric_server", size: 3, config: named("name", "server%d"), edit: set(o{"port": 8087}),
			refresh: listAndItems, create: createObjects, change: changeObjects, destroy: destroyObjects(0), list: &listAndItems,
			sources: plural("metric_servers", listAndItems),
		}),
		fromCourse(row{
			// Each node's configuration may use a plugin or an account.
			kind: "acme_plugin", size: 3, config: named("name", "plugin%d"), edit: set(o{"enabled": false}),
			refresh: oneList, create: createObjects, change: changeObjects, destroy: destroyObjects(4), list: &oneList, sources: plural("acme_plugins", oneList),
		}),
		fromCourse(row{
			// Each change is a task.
			kind: "acme_account", size: 2, root: true, config: named("name", "account%d"), edit: set(o{"contacts": []any{"b@example.com"}}),
			refresh: listAndItems, create: calls{once: 2, each: 3}, change: calls{each: 3}, destroy: calls{once: 4, each: 2, perTen: 5}, list: &listAndItems,
			sources: plural("acme_accounts", listAndItems),
		}),
		fromCourse(row{
			// A node's certificates and its configuration. An order writes the domains, runs a task, and reads the result.
			kind: "certificate", size: 1, sizedBy: nodes, config: acmeDomain("a"), edit: acmeDomain("b"),
			refresh: calls{once: 1, each: 2}, create: calls{once: 6, each: 2*2 + 5}, change: calls{once: 4, each: 2 + 5}, destroy: calls{each: 4},
			list: &calls{once: 1, perNode: 2},
		}),
		fromCourse(row{
			// The time zone, DNS, hosts and options each have a call. A write of the last three needs a read.
			kind: "node_settings", alwaysExists: true, size: 1, sizedBy: nodes, config: onNode, edit: set(o{"timezone": "Etc/UTC"}),
			refresh: calls{once: 1, each: 4}, create: calls{once: 2, each: 3 * 4}, change: calls{once: 1, each: 2}, destroy: calls{each: 2 * 2},
			sources: []use{
				{kind: "node_settings", config: onNode, fewest: calls{once: 1, each: 4}},
				{kind: "node", config: named("name", "pve%d"), fewest: calls{once: 1, each: 2}},
				{kind: "nodes", fewest: calls{once: 1, perNode: 2}},
			},
		}),
		fromCourse(row{
			// A repository is addressed by its place in a file, so each write needs a read.
			kind: "apt_repository", alwaysExists: true, size: 1, sizedBy: nodes, config: onNode, edit: set(o{"enabled": false}),
			refresh: listAndItems, create: calls{once: 2, each: 4}, change: calls{once: 1, each: 2}, destroy: calls{each: 2},
		}),
		{
			kind: "cluster_options", alwaysExists: true, sizedBy: entries, config: tags("a%d"), edit: tags("b%d"),
			refresh: oneList, create: calls{once: 4}, change: calls{once: 2}, destroy: calls{once: 2},
		},
		{
			// It reports the nodes, storages, pools, HA and the guests, and each node's storages and bridges.
			kind: "connection", size: 1, config: set(o{}),
			refresh: calls{once: 5, perNode: 2}, create: calls{once: 2 * 5, perNode: 2 * 2},
			exceptions: except{"create": {3.3, oneOfAKind}, "plan": {6.4, oneOfAKind}, "destroy": {5.2, oneOfAKind}},
		},
	}
}

func acmeDomain(host string) func(*world, int) o {
	return func(_ *world, i int) o {
		return o{"node": fmt.Sprint("pve", i+1), "acme": o{"domains": []any{o{"domain": fmt.Sprintf("%s%d.example.com", host, i+1)}}}}
	}
}
