package remedies

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

func TestAContainerShrinksByARestore(t *testing.T) {
	t.Parallel()
	mount := object{"size_gib": 8, "storage": "local-zfs", "path": "/data", "backup": false}
	keepsData := func(slot, size string) action {
		return func(u *user) {
			do(writesTo(slot), backsUp)(u)
			before := u.volumeIn(slot).Contents.Write
			do(set(size, 4), trigger(slot), ends, has("devices."+slot, "size=4G"))(u)
			if after := u.volumeIn(slot).Contents.Write; after != before {
				u.t.Errorf("%s has the write %v, want %v", slot, after, before)
			}
		}
	}
	story(t, container, applied("vmid", 20000, "root_volume.size_gib", 8),
		set("root_volume.size_gib", 4), planFails("rootfs cannot shrink", "back it up", "restore_from", "restore_trigger"),
		inPVE(http.MethodPost, "status/shutdown", nil), keepsData("rootfs", "root_volume.size_gib"))
	story(t, container, stopped, applied("vmid", 20000, "mount_points.mp0", mount),
		set("mount_points.mp0.size_gib", 4), planFails("mp0 cannot shrink", "first apply backup = true"),
		applied("mount_points.mp0.size_gib", 8, "mount_points.mp0.backup", true), keepsData("mp0", "mount_points.mp0.size_gib"))
}

func TestAContainerWhoseResizeHasTimedOut(t *testing.T) {
	t.Parallel()
	timesOut := func(hasWorked bool) action {
		return func(u *user) {
			labtest.InjectTask(u.t, u.lab.Lab, pvelab.TaskFault{Type: "resize", Exit: "command '/sbin/lvextend' failed: got timeout", After: hasWorked})
		}
	}
	created := applied("root_volume", object{"storage": "local-lvm", "size_gib": 4})
	story(t, container, created, timesOut(false), set("root_volume.size_gib", 8), ends)
	story(t, container, created, timesOut(true), set("root_volume.size_gib", 8), isTold("but not its file system"), set("root_volume.size_gib", 9), ends)
}

func TestAChainOfMovesNamesItsOrder(t *testing.T) {
	t.Parallel()
	inHA := set("storage", "shared-nfs", "ha", object{"state": "started"})
	story(t, vm, inHA, applied("vmid", 20000, "node", "pve1"), func(u *user) {
		other := u.another(vm, inHA, set("name", "other", "vmid", 20001, "node", "pve2"))
		rule := params{"rule": "apart", "type": "resource-affinity", "affinity": "negative", "resources": "vm:20000,vm:20001"}
		do(inPVE(http.MethodPost, "/cluster/ha/rules", rule), later, set("node", "pve2"))(u)
		if said := u.plan().Planning.Errors().String(); !strings.Contains(said, "migrate vm:20001 first") {
			u.t.Fatal(said)
		}
		do(set("node", "pve3"), ends)(other)
	}, ends, has("node", "pve2"))
}
