package scans_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestEarlierScanProvesNothing deletes one thing, and then gives a guest the next, outside the run.
func TestEarlierScanProvesNothing(t *testing.T) {
	t.Parallel()
	volume := func(name string) object {
		return object{"name": "data" + name, "node": "pve1", "storage": "local-lvm", "size_gib": 1}
	}
	seed := func(name string) object {
		return object{"storage": "seeds", "user_data": "#!/bin/sh\necho " + name + "\n"}
	}
	bridge := func(name string) object { return object{"node": "pve1", "name": "vmbr" + name, "bridge": object{}} }
	for name, test := range map[string]struct {
		resource string
		config   func(name string) object
		// The guest's key gets the value, with an attribute of the resource in it.
		guest, key, value, attribute string
	}{
		"volume of a VM":        {"proxmox_volume", volume, "qemu/30000", "scsi1", "%s", "volume_id"},
		"volume of a container": {"proxmox_volume", volume, "lxc/30001", "mp0", "%s,mp=/data", "volume_id"},
		"seed":                  {"proxmox_seed_iso", seed, "qemu/30000", "ide2", "%s,media=cdrom", "volume_id"},
		"bridge":                {"proxmox_network_interface", bridge, "qemu/30000", "net0", "virtio,bridge=%s", "name"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 2, 1)
				protocol.Must(t, c.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{"vmid": 30001, "ostemplate": containerTemplate, "rootfs": "local-lvm:1"}))
				all := c.manage(t, test.resource)
				c.run(t, all, protocol.Create, func(i int) object { return test.config(fmt.Sprint(7 + i)) })
				first, second := all[0].Save(t, protocol.Step{}), all[1].Save(t, protocol.Step{})
				if failed := first.Apply(t).Errors(); len(failed) > 0 {
					t.Fatal(failed)
				}
				value := fmt.Sprintf(test.value, all[1].State[test.attribute])
				protocol.Must(t, c.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/"+test.guest+"/config", byhand.Params{test.key: value}, nil))
				second.Apply(t).Errors().WantContains(t, "in use", "3000")
			})
		})
	}
}
