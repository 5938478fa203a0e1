package failover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var unchecked = o{"ha": o{"check_failover": false}}

func TestRulesOfOtherGuestsDoNotCount(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config, rule := with(config, underHA), c.Manage(t, "proxmox_ha_rule")
		c.apply(guest, config)
		c.apply(c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}, "vmid": 20001, "name": "other"}))
		c.apply(rule, with(confining, o{"guests": []any{20001}}))
		c.wantNoChanges(guest, config).Single(t, mayNotStart, "On pve1:")
		c.plan(guest, with(config, o{"description": "edited"})).Planning.WantContains(t, mayNotStart)
		wantNone(t, c.plan(guest, nil).Planning, mayNotStart)

		// A node rule extends to the guests that are tied to its own.
		c.apply(c.Manage(t, "proxmox_ha_rule"), o{"name": "together", "guests": []any{20000, 20001}, "affinity": "positive"})
		c.wantQuiet(guest, config)
		c.kill("pve3")
		c.wantOn("pve2")
	})
}

func TestDeliberateChoiceEndsTheWarning(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config = with(config, o{"replication": nil, "ha": o{}})
		c.apply(guest, config).WantContains(t, mayNotStart, "stays down", "ha.check_failover = false")
		c.wantNoChanges(guest, config).Single(t, mayNotStart, "stays down")
		wantNone(t, c.apply(guest, with(config, unchecked)), mayNotStart)
		c.wantQuiet(guest, with(config, unchecked))
		wantNone(t, c.apply(guest, with(config, with(unchecked, o{"description": "edited"}))), mayNotStart)
		time.Sleep(time.Minute)
		c.wantOn("pve3")
		c.wantStatus("unsafe", "is not replicated there")
		c.apply(guest, config).WantContains(t, mayNotStart)
	})
}

func TestMemberWithoutAFreeNode(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}, "allowed_nodes": []any{"pve1", "pve2", "pve3"}})
		c.apply(guest, config)
		for i, node := range []string{"pve1", "pve2"} {
			c.apply(c.Manage(t, vm), with(config, o{"vmid": 20001 + i, "name": node, "node": node}))
		}
		rule, apart := c.Manage(t, "proxmox_ha_rule"), o{"name": "apart", "guests": []any{20000, 20001, 20002}, "affinity": "negative"}
		wantNone(t, c.plan(rule, with(apart, o{"guests": []any{20000, 20001}})).Planning, "no other node")
		c.apply(rule, apart).WantContains(t, "keeps 3 guests apart on 3 nodes")
		c.wantNoChanges(guest, config).Single(t, mayNotStart, "stays down", `the HA rule "apart"`)

		c.kill("pve3")
		wantDown := func() {
			c.wantOn("")
			c.wantNoChanges(guest, config).WantContains(t, "found no node to recover it on", `change or disable the HA rule "apart"`)
			c.wantStatus("unsafe", `the HA rule "apart"`)
		}
		wantDown()
		protocol.Must(t, c.Faults().RemoveNode("pve3"))
		time.Sleep(settling)
		wantDown()
		c.apply(rule, with(apart, o{"enabled": false}))
		time.Sleep(settling)
		c.wantOn("pve1")
		wantNone(t, c.wantNoChanges(guest, config), "found no node")
	})
}

func TestFrozenGuestIsNotRecovered(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config = with(config, underHA)
		c.apply(guest, config)
		c.apply(c.Manage(t, "proxmox_ha_rule"), confining)
		protocol.Must(t, c.Faults().StopHAAgent("pve3", true))
		time.Sleep(settling)
		c.wantNoChanges(guest, config).Single(t, "HA has frozen a guest", "pve-ha-lrm")
		c.wantStatus("unsafe", "frozen")
		c.kill("pve3")
		c.wantOn("")
		c.wantNoChanges(guest, config).WantContains(t, "HA has frozen a guest")
		protocol.Must(t, c.Faults().NodeOnline("pve3"))
		protocol.Must(t, c.Faults().StopHAAgent("pve3", false))
		time.Sleep(settling)
		c.wantOn("pve3")
		c.wantQuiet(guest, config)
	})
}

func TestJobThatHasLostItsTarget(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.apply(guest, config)
		c.kill("pve3")
		protocol.Must(t, c.Faults().RemoveNode("pve3"))
		protocol.Must(t, c.Faults().MoveGuestConfig(20000, "pve2"))
		time.Sleep(settling)
		config = with(config, o{"node": "pve2"})
		c.wantNoChanges(guest, config).Single(t, "has lost its target", "pve3, which has left the cluster", "replace the key pve2")
		config["replication"] = o{"pve1": o{}}
		wantNone(t, c.apply(guest, config), "has lost its target")
		time.Sleep(settling)
		c.wantQuiet(guest, config)
		c.wantReplica("")

		c.Faults().FailReplication("20000-0", "out of space")
		time.Sleep(3 * settling)
		c.wantNoChanges(guest, config).Single(t, "A replication job fails", "out of space")
		config["replication"] = o{"pve1": o{"enabled": false}}
		c.apply(guest, config)
		c.wantQuiet(guest, config)
	})
}

func TestCauseOfAFailureOnTheTarget(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("POST", "/nodes/pve3/qemu", params{"vmid": "9005", "name": "base", "scsi0": "local-zfs:1"})
		c.do("POST", "/nodes/pve3/qemu/9005/template", nil)
		time.Sleep(time.Minute)
		guest, config := c.Manage(t, vm), with(replicated(vm), o{"template": 9005, "linked_clone": true, "storage": nil})
		c.apply(guest, config)
		time.Sleep(settling)
		if state, err := c.Do("GET", "/nodes/pve3/replication/20000-0/status", nil); err != nil || strings.Contains(fmt.Sprint(state), "local origin") {
			t.Fatalf("the job is %v (%v), want only a command as its error", state, err)
		}
		if jobs := fmt.Sprint(c.read("proxmox_replication", o{})["jobs"]); !strings.Contains(jobs, "error:cannot receive") || strings.Contains(jobs, "pvesm") {
			t.Errorf("the jobs are %s, want only the cause", jobs)
		}
		c.wantNoChanges(guest, config).Single(t, "A replication job fails", "local origin")
	})
}

func TestCloudInitDriveOnZFSDelays(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(replicated(vm), o{"reboot": "auto", "stop": o{"force": true}})
		c.plan(guest, with(config, underHA)).Planning.Single(t, delays, "cloud_init.drive_storage")
		for _, remedy := range []o{{"cloud_init": o{"drive_storage": "shared-nfs"}}, {"seed": o{"storage": "shared-nfs", "user_data": "#cloud-config\n"}}, unchecked} {
			wantNone(t, c.plan(guest, with(with(config, underHA), remedy)).Planning, delays)
		}
		wantNone(t, c.apply(guest, config), delays)
		config = with(config, underHA)
		c.apply(guest, config).WantContains(t, delays)
		wantNone(t, c.apply(guest, with(config, o{"description": "edited"})), delays)
		c.apply(guest, with(config, o{"cloud_init": o{"drive_storage": "shared-nfs"}}))
		if values, err := c.Do("GET", "/nodes/pve3/qemu/20000/config", params{"current": "1"}); err != nil || strings.Contains(fmt.Sprint(values), "local-zfs:vm-20000-cloudinit") {
			t.Errorf("the VM is %v (%v), want its drive moved", values, err)
		}
	})
}

// TestVerdictSharesItsCalls counts the calls of a plan without changes, beyond the one that reads each guest.
func TestVerdictSharesItsCalls(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		const many = 20
		var guests [many]*protocol.Resource
		config := func(i int, services o) o {
			return with(with(onStorage(vm, "local-zfs"), services), o{"vmid": 20000 + i, "name": fmt.Sprint("shop-", i), "power": "stopped"})
		}
		count := func(n int, services o) int {
			c.Restart(t)
			c.Counters().Reset()
			for i, guest := range guests[:n] {
				if saved := guest.Save(t, protocol.Step{Config: config(i, services)}); saved.Planning.Contains(mayNotStart) != (services != nil) {
					t.Fatal(saved.Planning)
				}
			}
			calls := c.Counters().Snapshot()
			if text := fmt.Sprint(calls); services == nil && (strings.Contains(text, "/ha/") || strings.Contains(text, "replication") || strings.Contains(text, "{node}/network")) {
				t.Errorf("without HA and replication, the calls are %s", text)
			}
			return calls.Total - n
		}
		for _, services := range []o{nil, {"ha": o{}, "replication": o{"pve2": o{}}}} {
			for i := range guests {
				if guests[i] == nil {
					guests[i] = c.Manage(t, vm)
				}
				c.apply(guests[i], config(i, services))
			}
			one, all := count(1, services), count(many, services)
			if t.Logf("with %v, the guests share %d calls", services, one); all != one {
				t.Errorf("%d guests make %d further calls, and one makes %d", many, all, one)
			}
		}
	})
}

func TestSilentNodeIsAskedOnce(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}})
		c.apply(guest, config)
		c.InjectFault(t, pvelab.Fault{Method: "GET", Path: "/nodes/pve2/network", Status: 595, Times: -1})
		c.wantQuiet(guest, config)
		c.Counters().Reset()
		guest.WantEmpty(t, config)
		if calls := fmt.Sprint(c.Counters().Snapshot()); strings.Contains(calls, "{node}/network") {
			t.Errorf("the second refresh makes the calls %s", calls)
		}
	})
}

func TestAllowedNodesOfAGuestInRecoveryCanChange(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{vm, container} {
		onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
			guest, config := c.Manage(t, kind), with(onStorage(kind, "shared-nfs"), o{"ha": o{}, "allowed_nodes": []any{"pve3"}})
			rule, home := c.Manage(t, "proxmox_ha_rule"), with(confining, o{"nodes": o{"pve3": 1}})
			c.apply(guest, config)
			c.apply(rule, home)
			c.kill("pve3")
			c.wantOn("")
			config = with(config, o{"allowed_nodes": []any{"pve3", "pve2"}})
			c.apply(guest, config)
			c.apply(rule, with(home, o{"nodes": o{"pve3": 1, "pve2": 1}}))
			time.Sleep(settling)
			c.wantOn("pve2")
			c.wantNoChanges(guest, config)
		})
	}
}

func TestADisabledJobMayHaveAnOfflineTarget(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.kill("pve2")
		c.plan(guest, config).Planning.Warnings().WantContains(t, "has no replica until")
		config = with(config, o{"replication": o{"pve2": o{"enabled": false}}})
		if said := c.apply(guest, config); said.Contains("has no replica until") {
			t.Errorf("a disabled job gets a warning: %s", said)
		}
		c.wantNoChanges(guest, config)
	})
}
