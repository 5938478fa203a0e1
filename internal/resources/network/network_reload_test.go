package network_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestReloadWithALostResponse(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := o{"node": "pve1", "name": "vmbr7", "mtu": 1500, "bridge": o{}}
	bridge := lab.Manage(t, "proxmox_network_interface")
	objecttest.Settle(t, lab, bridge, config)
	lose := func(when pvelab.Drop) {
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/nodes/pve1/network", Drop: when})
	}

	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true})
	lose(pvelab.DropAfter)
	bridge.Run(t, protocol.Step{Config: config.With(t, "mtu", 9000)}).Applying.Single(t, "ifreload failed", "was reverted")
	bridge.WantSettled(t, protocol.Step{Config: config})

	// The earlier failure is not treated as the result of these.
	for mtu, when := range map[int]pvelab.Drop{9000: pvelab.DropAfter, 1400: pvelab.DropBefore} {
		lose(when)
		objecttest.Settle(t, lab, bridge, config.With(t, "mtu", mtu))
	}
}
