package vm_test

import (
	"fmt"
	"maps"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// TestRefusedUnplug checks that a guest which releases nothing is restarted once if reboot allows that,
// and otherwise keeps running as it was.
func TestRefusedUnplug(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newDevice(t, version)
		d.lab.Faults().RefuseUnplug(20000, true)
		kept := block{"size_gib": 1, "storage": "local-lvm"}
		current := config(block{
			"power": "running", "hotplug": []any{"disk", "network", "memory", "cpu"}, "stop": block{"shutdown_timeout": "0s"}, "reboot": "auto",
			"cpu": block{"numa": true, "cores": 2, "vcpus": 2}, "memory": block{"mib": 2048}, "network": block{"net0": block{}, "net1": block{"bridge": "vmbr0"}},
			"disks": block{"virtio1": kept, "virtio2": block{"size_gib": 1, "storage": "local-lvm", "on_removal": "destroy"}},
		})
		d.run(t, protocol.Step{Config: current})
		for _, c := range []struct {
			change block
			want   map[string]string
		}{
			{block{"memory": block{"mib": 1536}}, map[string]string{"memory": "1536"}},
			{block{"cpu": block{"numa": true, "cores": 2, "vcpus": 1}}, map[string]string{"vcpus": "1"}},
			{block{"network": block{"net0": block{}}}, map[string]string{"net1": ""}},
			{block{"disks": block{"virtio1": kept}}, map[string]string{"virtio2": "", "unused0": ""}},
			{block{"disks": block{}}, map[string]string{"virtio1": "", "unused0": "local-lvm:vm-20000-disk-0"}},
		} {
			maps.Copy(current, c.change)
			before, boots := d.real(t), d.boots()
			d.Run(t, protocol.Step{Config: current.With(t, "reboot", nil)}).Applying.WantContains(t, `Set reboot = "auto"`)
			d.wantChanged(t, before)

			d.run(t, protocol.Step{Config: current}).Planning.WantContains(t, "may be restarted")
			d.has(t, c.want)
			if pending := fmt.Sprint(d.State["reboot_required"]); d.boots() != boots+1 || pending != "[]" || d.State["status"] != "running" {
				t.Errorf("%v: the VM is %v after %d restarts, with %s pending; want it running after one", c.change, d.State["status"], d.boots()-boots, pending)
			}
		}
	})
}
