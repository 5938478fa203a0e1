package lifecycle

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestAwaitVolumeTasksWaitsOnlyForRunningTasksThatDeleteVolumes(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM("scsi0", tankDisk0)
	// PVE has forgotten the status of the old move, and the console never ends.
	n.addEndedTask("qmmove", taskEnd{})
	n.reject(n.lastTask(), 400, "no such task")
	n.addEndedTask("qmmove", taskEnd{exit: "no space"})
	delete(n.tasks[0], "endtime")
	failing := n.lastTask()
	n.tasks = append(n.tasks, taskOn("pve1", "vncproxy:10000"))
	config, err := AwaitVolumeTasks(n.ctx, n.client(), n.guest())
	if err != nil || config.Get("scsi0") != tankDisk0 {
		t.Errorf("got %v, %v", config, err)
	}
	n.wantCalls(failing, 1)
}

func TestKeepPendingVolumes(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		// pending is the slot's value before the rollback, beside scsi0 with disk 0. The rollback has attached disk 2.
		slot, pending string
		want          []string
	}{
		"a new disk is kept":           {"scsi1", tankDisk1, []string{tankDisk1}},
		"only options were pending":    {"scsi0", tankDisk0 + ",ssd=1", nil},
		"a cloud-init drive":           {"ide2", "tank:vm-10000-cloudinit,media=cdrom", nil},
		"another guest's disk":         {"scsi1", "tank:vm-777-disk-0", nil},
		"the rollback has attached it": {"scsi1", tankDisk2, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM("scsi0", tankDisk0)
			n.pending[test.slot] = test.pending
			c := n.client()
			before := n.read(c)
			clear(n.withVM("scsi0", tankDisk2).pending)
			pvetest.NoError(t, KeepPendingVolumes(n.ctx, c, n.guest(), before))
			var unused []string
			for _, disk := range n.read(c).Unused() {
				unused = append(unused, disk.Volume)
			}
			if !slices.Equal(unused, test.want) {
				t.Errorf("the unused disks are %q, want %q", unused, test.want)
			}
		})
	}
}
