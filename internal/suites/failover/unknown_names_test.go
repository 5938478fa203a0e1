package failover

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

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
