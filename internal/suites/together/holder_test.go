package together

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// leaveHolderBehind lets a reinstall fail once its holder has mp0, and migrates the container to pve2 without that volume.
// It returns the container, and its configuration by trigger and node.
func leaveHolderBehind(t *testing.T, lab *protocol.Lab, rootStorage, storage string, gib int) (*protocol.Resource, func(trigger, node string) protocol.Step) {
	t.Helper()
	release := func(trigger, node string) protocol.Step {
		return mountsOf(2, gib).with(o{"reinstall": o{"keep": []any{"mp0"}, "trigger": trigger}}).at(node + " " + rootStorage + " " + storage)
	}
	guest, path := lab.Manage(t, "proxmox_container"), twoMounts.onFirstNode().Path()
	settle(t, lab, guest, release("old", "pve1"))
	guest.Run(lab.InterruptAt(t, pvelab.Fault{Method: http.MethodDelete, Path: path}), release("new", "pve1"))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, path+"/migrate", byhand.Params{"target": "pve2"}))
	lab.NextRun(t)
	return guest, release
}

func TestPlanShowsTheMigrationOfAHolder(t *testing.T) {
	t.Parallel()
	for _, trigger := range []string{"old", "new"} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := twoNodes(t)
			guest, release := leaveHolderBehind(t, lab, "local-lvm", "local-lvm", 50)
			settle(t, lab, guest, release(trigger, "pve2")).WantContains(t, "from pve1 to pve2. Its volumes on storages that are not shared are copied: local-lvm:vm-20001-disk-")
		})
	}
}

func TestPlanChecksTheMigrationOfAHolder(t *testing.T) {
	t.Parallel()
	for name, each := range map[string]struct {
		storage       string
		gib           int
		node, refusal string
	}{
		"a missing storage":          {"sata", 2, "pve1", "pve2 has no storage sata"},
		"no room on the way back":    {"local-thick", 300, "pve1", "local-thick on pve2 has no room"},
		"a storage missing later on": {"pair", 2, "pve3", "the target node has no storage pair for mp0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := twoNodes(t)
				objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "pair", "type": "dir", "path": "/mnt/pair", "nodes": "pve1,pve2", "content": "rootdir"})
				occupy(t, lab, "pve2", lab.DiskStorage("lvm"), 501, 200)
				guest, release := leaveHolderBehind(t, lab, "local-lvm", each.storage, each.gib)
				refused := guest.Save(t, release("old", each.node)).Planning.Errors()
				if each.node == "pve3" {
					refused.Single(t, each.refusal, `configure node = "pve2"`)
					settle(t, lab, guest, release("old", "pve2"))
					return
				}
				refused.Single(t, each.refusal, "migrate container 20000 to pve1")
				if each.storage == "local-thick" {
					wantNoSpace(t, lab, "/nodes/pve1/lxc/20001/migrate", byhand.Params{"target": "pve2"})
				}
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve2/lxc/20000/migrate", byhand.Params{"target": "pve1"}))
				if said := settle(t, lab, guest, release("old", "pve1")); said.Contains("migrated") {
					t.Error(said)
				}
			})
		})
	}
}

// The configuration has mp0 on that storage, but not the holder's own root volume.
func TestPlanChecksTheRoomForAHoldersRootVolume(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := twoNodes(t)
		thick := lab.DiskStorage("lvm")
		occupy(t, lab, "pve2", thick, 501, 200)
		guest, release := leaveHolderBehind(t, lab, thick, thick, 300)
		guest.Save(t, release("old", "pve2")).Planning.Errors().Single(t, "local-thick on pve2 has no room", "rootfs")
	})
}
