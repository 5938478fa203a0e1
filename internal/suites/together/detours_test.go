package together

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestMigrationFromASharedStorageThatTheTargetLacks(t *testing.T) {
	t.Parallel()
	for _, each := range []layout{twoDisks, twoMounts.with(o{"reboot": "auto"})} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := twoNodes(t)
			objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "san", "type": "dir", "path": "/mnt/san", "shared": 1, "nodes": "pve1,pve3", "content": "images,rootdir"})
			guest := lab.Manage(t, "proxmox_"+each.kind)
			settle(t, lab, guest, each.at("pve1 san san"))
			guest.Save(t, each.at("pve2 nvme nvme")).Planning.Errors().Single(t, "copies no volume from a shared storage", "that both nodes have")
			settle(t, lab, guest, each.at("pve1 local-lvm local-lvm"))
			settle(t, lab, guest, each.at("pve2 nvme nvme"))
		})
	}
}

func TestContainerChangesNodeAndStorageBeforeItsReinstall(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := twoNodes(t)
		release := func(name string) layout {
			return twoMounts.with(o{"reinstall": o{"keep": []any{"mp0"}, "trigger": name}})
		}
		guest := lab.Manage(t, "proxmox_container")
		settle(t, lab, guest, release("old").at("pve1 sata sata"))
		guest.Save(t, release("new").at("pve2 nvme nvme")).Planning.Errors().Single(t, "reinstall it in a second apply")
		settle(t, lab, guest, release("old").at("pve2 nvme nvme"))
		settle(t, lab, guest, release("new").at("pve2 nvme nvme"))
	})
}

func TestGuestLeavesItsHAGroupBeforeItsNode(t *testing.T) {
	t.Parallel()
	for advice, after := range map[string]layout{
		"To give it another group, apply that first": twoDisks.with(o{"ha": o{"group": "pve2"}}),
		"First apply the removal of ha":              twoDisks,
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := protocol.NewLabOf(t, pvelab.Options{Version: "8.4"}, provider.New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20099}})
			for _, node := range []string{"pve1", "pve2"} {
				objecttest.Post(t, lab, "/cluster/ha/groups", byhand.Params{"group": node, "nodes": node, "restricted": 1})
			}
			const here, there = "pve1 shared-nfs shared-nfs", "pve2 shared-nfs shared-nfs"
			guest := lab.Manage(t, "proxmox_vm")
			settle(t, lab, guest, twoDisks.with(o{"ha": o{"group": "pve1"}}).at(here))
			guest.Save(t, after.at(there)).Planning.Errors().Single(t, advice)
			mustApply(t, lab, guest, after.at(here))
			time.Sleep(time.Minute)
			settle(t, lab, guest, after.at(there))
		})
	}
}

func mustApply(t *testing.T, lab *protocol.Lab, guest *protocol.Resource, step protocol.Step) {
	t.Helper()
	lab.NextRun(t)
	if failed := guest.Run(t, step).Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
}

func TestSnapshotsMigrateToAnotherZFSPool(t *testing.T) {
	t.Parallel()
	for _, each := range []layout{twoDisks, twoMounts} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab, stopped, at := twoNodes(t), each.with(o{"power": "stopped"}), each.onFirstNode()
			guest := lab.Manage(t, "proxmox_"+each.kind)
			mustApply(t, lab, guest, stopped.at("pve1 local-zfs local-zfs"))
			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, at.Path()+"/snapshot", byhand.Params{"snapname": "before"}))
			guest.Save(t, stopped.at("pve2 tank local-zfs")).Planning.Errors().Single(t, "a snapshot refers to the volume")
			mustApply(t, lab, guest, stopped.at("pve2 tank tank"))
			at.Node = "pve2"
			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, at.Path()+"/snapshot/before/rollback", nil))
			settle(t, lab, guest, each.with(o{"power": "running"}).at("pve2 tank tank"))
		})
	}
}

func TestSnapshotsOfInheritedDisksDoNotLeaveBtrfs(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, stopped, path := twoNodes(t), clone.with(o{"power": "stopped"}), clone.onFirstNode().Path()
		objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "tree", "type": "btrfs", "path": "/mnt/tree", "nodes": "pve1", "content": "images"})
		guest := lab.Manage(t, "proxmox_vm")
		mustApply(t, lab, guest, stopped.at("pve1 tree -"))
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, path+"/snapshot", byhand.Params{"snapname": "before"}))
		if lab.Hand.Task(t.Context(), http.MethodPost, path+"/migrate", byhand.Params{"target": "pve2", "targetstorage": "tree:nvme"}) == nil {
			t.Fatal("the lab copies snapshots from Btrfs to a directory")
		}
		guest.Save(t, stopped.at("pve2 nvme -")).Planning.Errors().Single(t, "cannot copy snapshots from there to nvme", ": before.")
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, path+"/snapshot/before", nil))
		settle(t, lab, guest, clone.with(o{"power": "running"}).at("pve2 nvme -")).Single(t, "moves scsi0 from tree to nvme.")
	})
}

func TestApplyWaitsForAContainerThatHAHasStoppedToMoveIt(t *testing.T) {
	t.Parallel()
	for _, node := range []string{"pve1", "pve2"} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := protocol.NewLabOf(t, pvelab.Options{Version: "8.4", Speed: 1}, provider.New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20099}})
			guest, group := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_ha_group")
			only := func(node string) protocol.Step {
				return protocol.Step{Config: o{"name": "db", "nodes": o{node: 1}, "restricted": true}}
			}
			underHA := twoMounts.with(o{"ha": o{"group": "db"}})
			mustApply(t, lab, group, only("pve1"))
			settle(t, lab, guest, underHA.at("pve1 shared-nfs shared-nfs"))
			lab.NextRun(t)
			first, second := group.Save(t, only("pve2")), guest.Save(t, underHA.at("pve2 shared-nfs shared-nfs"))
			lab.NextRun(t)
			first.Apply(t)
			var current struct{ Status string }
			for begun := time.Now(); current.Status != "stopped"; time.Sleep(50 * time.Millisecond) {
				err := lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/"+node+"/lxc/20000/status/current", nil, &current)
				if time.Since(begun) > 2*time.Minute {
					t.Fatalf("the container was never stopped on %s: %v", node, err)
				}
			}
			failed := second.Apply(t).Errors()
			if status := statusOf(t, lab.Hand, byhand.Guest{Node: "pve2", VMID: 20000, Type: "lxc"}); len(failed) > 0 || status != "running" {
				t.Errorf("after a stop on %s, the container is %s: %s", node, status, failed)
			}
		})
	}
}
