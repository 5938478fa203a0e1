package failover

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestNamesakeOnASilentNode(t *testing.T) {
	t.Parallel()
	const warning = "may have the same name"
	for _, kind := range []string{vm, container} {
		onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
			config := with(onStorage(kind, "shared-nfs"), o{"vmid": nil})
			plan := func(more o) protocol.Diagnostics { return c.plan(c.Manage(t, kind), with(config, more)).Planning }
			c.apply(c.Manage(t, kind), config)
			time.Sleep(time.Minute)
			protocol.Must(t, c.Faults().NodeOffline("pve3"))
			plan(o{"node": "pve1"}).Warnings().WantContains(t, warning, "no response from pve3")

			time.Sleep(settling)
			anywhere := o{"node": nil, "allowed_nodes": []any{"pve1", "pve3"}}
			plan(anywhere).Warnings().WantContains(t, warning, "no response from pve3")
			for _, elsewhere := range []o{{"node": "pve1"}, {"node": nil, "allowed_nodes": []any{"pve1", "pve2"}}, with(anywhere, o{"vmid": 20050})} {
				wantNone(t, plan(elsewhere), warning)
			}
		})
	}
}

func TestTemporaryCloneOnASilentNode(t *testing.T) {
	t.Parallel()
	config := with(onStorage(vm, "shared-nfs"), o{"node": "pve2", "reinstall": o{"trigger": "1"}})
	reinstalled := with(config, o{"reinstall": o{"trigger": "2"}})
	for name, next := range map[string]o{"resumed": reinstalled, "reverted": config, "destroyed": nil} {
		t.Run(name, func(t *testing.T) {
			onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
				guest := c.Manage(t, vm)
				c.apply(guest, config)
				labtest.InjectTask(t, c.Lab.Lab, pvelab.TaskFault{Type: "qmconfig", Exit: "no space left"})
				heal := c.InjectFault(t, pvelab.Fault{Method: "DELETE", Path: ".*/qemu/20001", Status: 400, Text: "refused", Times: -1})
				guest.Run(t, protocol.Step{Config: reinstalled}).Applying.WantContains(t, "temporary clone, VM 20001")
				heal()
				c.do("POST", "/nodes/pve2/qemu/20001/migrate", params{"target": "pve3"})
				c.silence()
				c.apply(guest, next).Warnings().WantContains(t, "may be left", "reinstalls-20000", "VM 20001 on pve3")
			})
		})
	}
}
