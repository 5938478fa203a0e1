package arm

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestDevicesOnTheRootBusWaitForARestart(t *testing.T) {
	t.Parallel()
	disks := func(slot, onRemoval string) o {
		return o{"disks": o{"scsi0": o{"import_from": armImage}, slot: o{"size_gib": 1, "on_removal": onRemoval}}}
	}
	nics := func(slot string, device o) o { return o{"network": with(o{"net0": o{}}, o{slot: device})} }
	for name, test := range map[string]struct {
		before, after o
		pending       string
	}{
		"added network device":   {nil, nics("net1", o{}), "[net1]"},
		"removed network device": {nics("net1", o{}), nil, "[net1]"},
		"emulated":               {with(emulated, o{"node": "pve2"}), with(emulated, o{"node": "pve2"}, nics("net1", o{})), "[net1]"},
		"added VirtIO disk":      {nil, disks("virtio1", "destroy"), "[virtio1]"},
		"destroyed VirtIO disk":  {disks("virtio1", "destroy"), nil, "[virtio1]"},
		"VLAN":                   {nil, nics("net0", o{"vlan": 7}), "[]"},
		"behind a PCI bridge":    {nil, with(nics("net6", o{}), disks("scsi1", "destroy")), "[]"},
	} {
		for _, reboot := range []any{nil, "auto"} {
			t.Run(fmt.Sprint(name, "/", reboot), func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					c, config := newCluster(t, "pve1"), with(armVM, o{"reboot": reboot, "boot_order": list{"scsi0"}})
					guest := c.Manage(t, "proxmox_vm")
					c.apply(guest, with(config, test.before))
					starts, want := len(c.PowerChanges()), test.pending
					c.apply(guest, with(config, test.after))
					if reboot != nil && want != "[]" {
						starts, want = starts+2, "[]"
					}
					if got := fmt.Sprint(guest.State["reboot_required"]); got != want || len(c.PowerChanges()) != starts {
						t.Errorf("%s is pending after %d starts and stops, want %s and %d", got, len(c.PowerChanges()), want, starts)
					}
				})
			})
		}
	}
}
