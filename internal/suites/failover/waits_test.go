package failover

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// wantHAAtRest checks HA's state of guest 20000, and that no task runs on a node.
func (c cluster) wantHAAtRest(state, node string) {
	c.t.Helper()
	status, err := c.Do("GET", "/cluster/ha/status/current", nil)
	protocol.Must(c.t, err)
	if !strings.Contains(fmt.Sprint(status), "crm_state:"+state+" ") {
		c.t.Errorf("HA's status is %v, want the state %s", status, state)
	}
	if tasks, err := c.Do("GET", "/nodes/"+node+"/tasks", params{"source": "active"}); err != nil || strings.Contains(fmt.Sprint(tasks), "RUNNING") {
		c.t.Errorf("the tasks are %v (%v), want none that runs", tasks, err)
	}
}

// TestGuestIsMovedWhileHAStillStartsIt follows the warning at several moments of HA's attempts.
func TestGuestIsMovedWhileHAStillStartsIt(t *testing.T) {
	t.Parallel()
	for _, after := range []time.Duration{3 * time.Minute, 9 * time.Minute, 14 * time.Minute} {
		onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
			guest, config := c.Manage(t, vm), with(replicated(vm), o{"ha": o{}, "allowed_nodes": []any{"pve1", "pve2", "pve3"}})
			c.apply(guest, config)
			time.Sleep(settling)
			contents := c.contentsOn("pve3", "20000")
			protocol.Must(t, c.Faults().NodeOffline("pve3"))
			time.Sleep(after)
			c.wantNoChanges(guest, config).WantContains(t, "without its volumes", "mv /etc/pve/nodes/pve1/")

			c.apply(guest, with(config, o{"ha": o{"state": "disabled"}}))
			c.wantHAAtRest("stopped", "pve1")
			protocol.Must(t, c.Faults().MoveGuestConfig(20000, "pve2"))
			c.apply(guest, with(config, o{"ha": o{"state": "started"}}))
			time.Sleep(settling)
			c.wantOn("pve2")
			if got := c.contentsOn("pve2", "20000"); len(got) == 0 || !maps.Equal(got, contents) {
				t.Errorf("the guest has the contents %v, want %v", got, contents)
			}
		})
	}
}

func TestApplyEndsWhenHAHasFinished(t *testing.T) {
	t.Parallel()
	eachKind(t, func(_ *testing.T, c cluster, guest *protocol.Resource, config o) {
		config = with(config, o{"ha": o{}})
		c.apply(guest, config)
		time.Sleep(settling)
		config["node"] = "pve2"
		c.apply(guest, config)
		c.wantHAAtRest("started", "pve3")
		c.apply(guest, with(config, o{"power": "stopped", "stop": o{"force": true}}))
		c.wantHAAtRest("stopped", "pve2")
	})
}

func TestFailedTaskOfHAIsQuoted(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		config = with(config, o{"ha": o{}, "stop": o{"force": true}, "replication": nil, "allowed_nodes": []any{"pve1", "pve2", "pve3"}})
		c.apply(guest, config)
		time.Sleep(time.Minute)
		for _, each := range []struct {
			tasks  string
			times  int
			change o
		}{
			{"qmigrate|vzmigrate", 1, o{"node": "pve2", "allowed_nodes": nil}},
			{"(qm|vz)(shutdown|stop)", 1, o{"ha": o{"state": "stopped"}}},
			{"(qm|vz)start", 4, o{"ha": o{"state": "started"}}},
		} {
			labtest.InjectTask(t, c.Lab.Lab, pvelab.TaskFault{Type: each.tasks, Times: each.times, Exit: "it broke", Log: []string{"the real cause"}})
			c.Restart(t)
			failure := guest.Run(t, protocol.Step{Config: with(config, each.change)}).Applying.Errors()
			if failure.Single(t, "it broke", "the real cause"); failure.Contains("timed out") {
				t.Errorf("a failure is called a timeout: %s", failure)
			}
			if failure.Contains(`state = "disabled"`) {
				c.apply(guest, with(config, o{"ha": o{"state": "disabled"}}))
			}
			c.apply(guest, with(config, each.change))
		}
	})
}

func TestStartWithoutTheDiskIsQuoted(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		guest, config := c.Manage(t, vm), with(onStorage(vm, "local-zfs"), o{"ha": o{"state": "disabled"}, "allowed_nodes": []any{"pve1", "pve3"}})
		c.apply(guest, config)
		protocol.Must(t, c.Faults().MoveGuestConfig(20000, "pve1"))
		c.Restart(t)
		guest.Run(t, protocol.Step{Config: with(config, o{"ha": o{"state": "started"}})}).Applying.Errors().Single(t, "no zvol device link", `HA state is "started"`)
		c.apply(guest, config)
		c.wantHAAtRest("stopped", "pve1")
	})
}
