package failover

import (
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var (
	underHA   = o{"ha": o{}, "allowed_nodes": []any{"pve2", "pve3"}}
	confining = o{"name": "home", "guests": []any{20000}, "nodes": o{"pve2": 1, "pve3": 1}, "strict": true}
)

func TestRuleKeepsAGuestWithItsReplica(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config, rule := with(config, underHA), c.Manage(t, "proxmox_ha_rule")
		wantNone(t, c.apply(guest, config), mayNotStart) // The run may still create its rule.
		c.wantNoChanges(guest, config).WantContains(t, mayNotStart, "On pve1:", "nodes = { pve2 = 1, pve3 = 1 }", "strict = true")
		time.Sleep(settling)
		c.wantStatus("unsafe", "On pve1:")
		c.plan(rule, with(confining, o{"nodes": o{"pve1": 1, "pve2": 1, "pve3": 1}})).Planning.WantContains(t, "where they cannot start", "On pve1:")
		wantNone(t, c.apply(rule, confining), "cannot start")
		c.wantQuiet(guest, config)
		c.wantStatus("safe", "")
		c.kill("pve3")
		c.wantOn("pve2")
		c.wantStatus("unsafe", "quorum")
		wantNone(t, c.apply(guest, with(config, o{"description": "recovered"})), mayNotStart)
	})
}

func TestGroupOfTheSameRunKeepsAGuestWithItsReplica(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{Version: "8.4"}, func(t *testing.T, c cluster) {
		for standby, warns := range map[string]bool{"pve1": true, "pve2": false} {
			c.Restart(t)
			c.Manage(t, "proxmox_ha_group").Plan(t, o{"name": "home", "nodes": o{standby: 1, "pve3": 1}, "restricted": true})
			plan, diagnostics := c.Manage(t, vm).Plan(t, with(replicated(vm), o{"ha": o{"group": "home"}}))
			if plan == nil || diagnostics.Contains("restricted = true") != warns {
				t.Errorf("with %s in the group: %s", standby, diagnostics)
			}
		}
	})
}

func TestGuestThatDidNotComeBack(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config = with(config, underHA)
		c.apply(guest, config)
		c.kill("pve3")
		c.wantNoChanges(guest, config).WantContains(t, "HA's error state", "without its volumes", "mv /etc/pve/nodes/pve1/")
		c.apply(guest, with(config, o{"ha": o{"state": "disabled"}}))
		protocol.Must(t, c.Faults().MoveGuestConfig(20000, "pve2"))
		time.Sleep(time.Minute)
		c.apply(guest, with(config, o{"ha": o{"state": "started"}}))
		time.Sleep(time.Minute)
		c.wantOn("pve2")
		guest.WantEmpty(t, with(config, o{"ha": o{"state": "started"}}))
	})
}

func TestWhatOnlyOneNodeHasIsNamed(t *testing.T) {
	t.Parallel()
	seed := func(storage string) o { return o{"seed": o{"storage": storage, "user_data": "#cloud-config\n"}} }
	disk := func(storage string) o {
		return o{"disks": o{"scsi1": o{"size_gib": 1, "storage": storage, "replicate": false}}}
	}
	bridge := func(name string) o { return o{"network": o{"net0": o{"bridge": name}}} }
	for want, configs := range map[string][2]o{
		"seed":                    {seed("local"), seed("shared-nfs")},
		"local storage local-lvm": {disk("local-lvm"), disk("shared-nfs")},
		"replicate = false":       {disk("local-zfs"), disk("shared-nfs")},
		"bridge vmbr7":            {bridge("vmbr7"), bridge("vmbr0")},
		"mapping stick":           {{"usb": o{"usb0": o{"mapping": "stick"}}}, nil},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
				c.addLocalThings("pve3")
				guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}})
				c.apply(guest, with(config, configs[0])).WantContains(t, mayNotStart, "On pve1, pve2:", want)
				c.wantStatus("unsafe", "On pve1, pve2:")
				wantNone(t, c.apply(guest, with(config, configs[1])), mayNotStart)
				c.wantStatus("safe", "")
				c.kill("pve3")
				c.wantOn("pve1")
			})
		})
	}
}

// addLocalThings creates the bridge vmbr7 and the USB mapping stick, which only one node has.
func (c cluster) addLocalThings(node string) {
	c.do("POST", "/nodes/"+node+"/network", params{"iface": "vmbr7", "type": "bridge", "autostart": "1"})
	c.do("PUT", "/nodes/"+node+"/network", nil)
	c.do("POST", "/cluster/mapping/usb", params{"id": "stick", "map": "node=" + node + ",id=1234:5678"})
}

func TestWhatTheTokenCannotSeeIsUnknown(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.apply(c.Manage(t, vm), with(replicated(vm), underHA))
		c.apply(c.Manage(t, "proxmox_ha_rule"), confining)
		time.Sleep(settling)
		const all = "VM.Audit Sys.Audit Datastore.Audit SDN.Audit"
		for lacking := range strings.FieldsSeq(all) {
			c.Restrict(t, params{"/": strings.Replace(all, lacking, "", 1)})
			c.wantStatus("unknown", lacking)
		}
		c.Restrict(t, params{"/": all})
		c.wantStatus("safe", "")
	})
}

func TestNodeRulesSettle(t *testing.T) {
	t.Parallel()
	for isEarly, affinities := range map[bool][]any{true: {"positive", nil, "positive"}, false: {nil, "positive", "negative", nil, "negative", "positive", nil}} {
		onCluster(t, pvelab.Options{EarlyHA: isEarly}, func(t *testing.T, c cluster) {
			c.apply(c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}}))
			rule := c.Manage(t, "proxmox_ha_rule")
			for _, affinity := range affinities {
				c.apply(rule, with(confining, o{"nodes": o{"pve3": 0}, "affinity": affinity}))
				time.Sleep(time.Minute)
				c.wantOn(map[bool]string{true: "pve1", false: "pve3"}[affinity == "negative"])
			}
		})
	}
}

func TestNegativeNodeRuleForbidsOnlyItsNodes(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}})
		c.apply(guest, config)
		wantNone(t, c.apply(c.Manage(t, "proxmox_ha_rule"), with(confining, o{"nodes": o{"pve1": 0}, "affinity": "negative"})), "migrates")
		c.plan(guest, with(config, o{"node": "pve1"})).Planning.Errors().Single(t, "HA keeps it on pve2, pve3")
		c.apply(guest, with(config, o{"node": "pve2"}))
	})
}

func TestNodeInMaintenanceGetsNoGuest(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}})
		c.apply(guest, config)
		protocol.Must(t, c.Faults().NodeMaintenance("pve3", true))
		time.Sleep(settling)
		c.wantNoChanges(guest, config).WantContains(t, "stays on pve1", "maintenance mode")
		spread, spreadConfig := c.Manage(t, vm), o{"name": "new", "template": 9000, "allowed_nodes": []any{"pve1", "pve3"}, "placement": "spread"}
		c.apply(spread, spreadConfig).WantContains(t, "pve3: The node is in maintenance mode")
		c.plan(spread, spreadConfig).Before.Want(t, o{"node": "pve1"})
		protocol.Must(t, c.Faults().NodeMaintenance("pve3", false))
		time.Sleep(settling)
		guest.WantEmpty(t, config)
	})
}

func TestBalancingSparesAnExemptGuest(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		options, guest, config := c.Manage(t, "proxmox_cluster_options"), c.Manage(t, vm), onStorage(vm, "shared-nfs")
		c.plan(options, o{"crs": o{"ha_auto_rebalance_margin": 5}}).Planning.Errors().Single(t, "needs ha_auto_rebalance")
		c.apply(options, o{"crs": o{"ha": "static", "ha_auto_rebalance": true, "ha_auto_rebalance_margin": 5}})
		c.apply(c.Manage(t, vm), with(config, o{"vmid": 20001, "name": "load"}))
		c.plan(guest, with(config, o{"ha": o{}})).Planning.WantContains(t, "ha.auto_rebalance")
		wantNone(t, c.apply(guest, with(config, o{"ha": o{"auto_rebalance": false}})), "balanc")
		time.Sleep(settling)
		c.wantOn("pve3")
		c.apply(guest, with(config, o{"ha": o{}, "node": nil}))
		time.Sleep(settling)
		c.wantOn("pve1")
	})
}
