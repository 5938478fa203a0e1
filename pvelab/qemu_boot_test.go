package pvelab

import "testing"

func TestAVMBootsOnlyFromItsBootOrder(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		changes []string
		boots   bool
	}{
		"disk":         {[]string{"boot=order=net0;scsi0"}, true},
		"no order":     {[]string{"delete=boot"}, false},
		"network":      {[]string{"boot=order=ide2;net0"}, false},
		"legacy":       {[]string{"boot=cdn", "bootdisk=scsi0"}, true},
		"legacy alone": {[]string{"boot=cdn"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, c := vmLab(t, Options{Speed: 100})
			c.create("vmid=100", "agent=1", "scsi0=local:1", "ide2=local:cloudinit", "net0=virtio,bridge=vmbr0")
			c.must("PUT", "/nodes/pve1/qemu/100/config", test.changes...)
			if c.bootAgent(l); test.boots {
				c.agentCall("POST", "ping")
			} else {
				c.agentFails("QEMU guest agent is not running", "POST", "ping")
			}
		})
	}
}
