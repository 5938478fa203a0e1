package failover

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first drill")
	rounds    = flag.Uint64("rounds", 2, "the number of drills for each version")

	drillNodes = []string{"pve1", "pve2", "pve3", "pve4"}
)

const drillGuests = 24

// TestDrill creates random guests and rules, and lets each node die in turn. A guest that was called safe
// must run again on a predicted node, with the contents of its own disks.
func TestDrill(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		for seed := *firstSeed; seed < *firstSeed+*rounds; seed++ {
			onCluster(t, pvelab.Options{Version: version, Nodes: drillNodes}, func(t *testing.T, c cluster) {
				d := &drill{cluster: c, random: rand.New(rand.NewPCG(seed, 0)), hasRules: version != "8.4"}
				d.populate()
				for _, node := range drillNodes {
					d.fail(node)
				}
				t.Logf("-seed=%d: of %d guests on a dying node, %d were called safe, and %d others stayed down", seed, d.hit, d.safe, d.down)
				if 3*d.safe < d.hit || d.down == 0 {
					t.Error("want at least a third called safe, and one that stays down")
				}
			})
		}
	})
}

type drill struct {
	cluster
	random          *rand.Rand
	hasRules        bool
	hit, safe, down int
}

func (d *drill) oneIn(n int) bool { return d.random.IntN(n) == 0 }

func (d *drill) pick(choices ...string) string { return choices[d.random.IntN(len(choices))] }

func (d *drill) populate() {
	d.addLocalThings("pve2")
	d.do("POST", "/storage", params{"storage": "half", "type": "dir", "path": "/mnt/half", "shared": "1", "content": "images,rootdir", "nodes": "pve1,pve2"})
	var sids []string
	for i := range drillGuests {
		nodes := slices.Clone(drillNodes)
		d.random.Shuffle(len(nodes), func(a, b int) { nodes[a], nodes[b] = nodes[b], nodes[a] })
		sids = append(sids, d.addGuest(strconv.Itoa(100+i), nodes))
		d.confine(sids[i], nodes)
	}
	for i := 0; d.hasRules && i < 8; i += 2 {
		_, err := d.Do("POST", "/cluster/ha/rules", params{
			"rule": fmt.Sprint("pair", i), "type": "resource-affinity", "resources": sids[i] + "," + sids[i+1], "affinity": d.pick("positive", "negative"),
		})
		if err != nil && !strings.Contains(err.Error(), "is invalid") { // It may contradict the node rules.
			d.t.Fatal(err)
		}
	}
}

// addGuest creates a guest on the first of the nodes, with replicas on the next ones, and returns its HA ID.
func (d *drill) addGuest(vmid string, nodes []string) (sid string) {
	storage, bridge := d.pick("shared-nfs", "shared-nfs", "shared-nfs", "local-zfs", "local-zfs", "local-zfs", "local-lvm"), "vmbr0"
	if nodes[0] <= "pve2" && d.oneIn(8) {
		storage = "half"
	}
	if nodes[0] == "pve2" && d.oneIn(5) {
		bridge = "vmbr7"
	}
	config := params{"vmid": vmid, "memory": "64", "scsi0": storage + ":1", "net0": "virtio,bridge=" + bridge}
	kind, sid := "qemu", "vm:"+vmid
	switch {
	case d.oneIn(3):
		kind, sid, config = "lxc", "ct:"+vmid, params{"vmid": vmid, "ostemplate": osTemplate, "rootfs": storage + ":2", "net0": "name=eth0,bridge=" + bridge}
	case d.oneIn(3): //nolint:gocritic // Each call draws another number.
		config["scsi1"] = d.pick(storage+":1", "shared-nfs:1", "local-zfs:1,replicate=0")
	case nodes[0] == "pve2" && d.oneIn(3):
		config["usb0"] = "mapping=stick"
	}
	d.do("POST", "/nodes/"+nodes[0]+"/"+kind, config)
	if storage == "local-zfs" {
		for i, target := range nodes[1 : 2+d.random.IntN(3)] {
			d.do("POST", "/cluster/replication", params{"id": fmt.Sprint(vmid, "-", i), "type": "local", "target": target})
		}
	}
	d.do("POST", "/cluster/ha/resources", params{"sid": sid})
	time.Sleep(15 * time.Second)
	return sid
}

// confine gives most guests a rule or group for the first two or three of the nodes.
func (d *drill) confine(sid string, nodes []string) {
	count, name, strict := 2+d.random.IntN(2), strings.Replace(sid, ":", "-", 1), d.pick("1", "1", "0")
	list := nodes[0] + d.pick(",", ":2,") + strings.Join(nodes[1:count], ",")
	rule := params{"rule": name, "type": "node-affinity", "resources": sid, "nodes": list, "strict": strict}
	switch {
	case d.oneIn(4):
	case !d.hasRules:
		d.do("POST", "/cluster/ha/groups", params{"group": name, "nodes": list, "restricted": strict})
		d.do("PUT", "/cluster/ha/resources/"+sid, params{"group": name})
	default:
		if d.oneIn(3) {
			rule["affinity"], rule["nodes"] = "negative", strings.Join(nodes[count:], ",")
		}
		d.do("POST", "/cluster/ha/rules", rule)
	}
}

// outdateReplicas adds a disk to some of a node's replicated VMs, or replaces one with a larger one.
func (d *drill) outdateReplicas(node string) {
	running := started(d.t, d.Lab.Lab)
	for _, vmid := range slices.Sorted(maps.Keys(running)) {
		if _, isOnZFS := d.contentsOn(node, vmid)["local-zfs:vm-"+vmid+"-disk-0"]; running[vmid] != node || !isOnZFS || !d.oneIn(3) {
			continue
		}
		guest := "/nodes/" + node + "/qemu/" + vmid
		d.do("PUT", guest+"/unlink", params{"idlist": "scsi1", "force": "1"})
		d.do("POST", guest+"/config", params{"scsi1": fmt.Sprint("local-zfs:", 2+slices.Index(drillNodes, node))})
	}
}

func (d *drill) fail(node string) {
	time.Sleep(2 * settling)
	d.outdateReplicas(node)
	forecasts, before := d.read("proxmox_failover", o{}).At(d.t, "guests"), started(d.t, d.Lab.Lab)
	protocol.Must(d.t, d.Faults().NodeOffline(node))
	d.awaitHA()
	after := started(d.t, d.Lab.Lab)
	for vmid := range forecasts {
		switch forecast := forecasts.At(d.t, vmid); {
		case forecast["node"] != node:
		case forecast["status"] == "safe":
			d.hit, d.safe = d.hit+1, d.safe+1
			if nodes, _ := forecast["nodes"].([]any); !slices.Contains(nodes, any(after[vmid])) {
				d.t.Errorf("guest %s runs on %q, but its forecast was %v", vmid, after[vmid], forecast)
			}
			if had, has := d.contentsOn(node, vmid), d.contentsOn(after[vmid], vmid); !maps.Equal(had, has) {
				d.t.Errorf("guest %s has the contents %v, want %v", vmid, has, had)
			}
		case before[vmid] != "":
			if d.hit++; after[vmid] == "" {
				d.down++
			}
		}
	}
	protocol.Must(d.t, d.Faults().NodeOnline(node))
}

// TestCallsForEachGuest requires one call for each guest, of the data source and of a plan without changes.
func TestCallsForEachGuest(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		config := func(i int) o {
			return with(replicated(vm), o{"vmid": 20000 + i, "name": fmt.Sprint("shop-", i), "ha": o{}, "power": "stopped"})
		}
		var guests []*protocol.Resource
		count := func(n int) (alone, inPlan int) {
			for i := len(guests); i < n; i++ {
				guests = append(guests, c.Manage(t, vm))
				c.apply(guests[i], config(i))
			}
			time.Sleep(settling)
			c.Counters().Reset()
			c.read("proxmox_failover", o{})
			alone = c.Counters().Snapshot().Total
			c.Restart(t)
			for i, guest := range guests {
				guest.WantEmpty(t, config(i))
			}
			c.ReadDataSource(t, "proxmox_failover", o{})
			return alone, c.Counters().Snapshot().Total - alone
		}
		alone, inPlan := count(1)
		t.Logf("for one guest, the data source makes %d calls, and a plan with it %d", alone, inPlan)
		if moreAlone, moreInPlan := count(5); moreAlone-alone != 4 || moreInPlan-inPlan != 4 {
			t.Errorf("four more guests cost %d calls in the data source, and %d in a plan with it; want 4 each", moreAlone-alone, moreInPlan-inPlan)
		}
	})
}
