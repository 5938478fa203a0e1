package guests_test

import (
	"net/http"
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func lockGuest(t *testing.T, lab *protocol.Lab, resource, lock string) {
	t.Helper()
	path := "/nodes/pve1/qemu/20000/config"
	if resource == "proxmox_container" {
		path = "/nodes/pve1/lxc/20000/config"
	}
	_, err := lab.Do(http.MethodPut, path, map[string]string{"lock": lock})
	protocol.Must(t, err)
}

func TestUpdateFailsAtAStaleSnapshotLock(t *testing.T) {
	t.Parallel()
	for resource, tool := range map[string]string{"proxmox_vm": "qm", "proxmox_template": "qm", "proxmox_container": "pct"} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := leftoversLab(t, resource)
				r, config := lab.Manage(t, resource), withVolume(resource, "local-lvm")
				applyAnew(t, lab, r, config)
				lockGuest(t, lab, resource, "snapshot-delete")
				changes := []protocol.Object{config.With(t, "description", "new")}
				if resource != "proxmox_template" {
					changes = append(changes, config.With(t, "power", "running"), config.With(t, "node", "pve2"), withVolume(resource, "local-zfs"))
				}
				for _, changed := range changes {
					lab.NextRun(t)
					run := r.Run(t, protocol.Step{Config: changed.With(t, "timeouts", protocol.Object{"update": "20s"})})
					run.Diagnostics().Errors().Single(t, "stale lock", "snapshot-delete", tool+" unlock 20000")
				}
				lab.Faults().Unlock(20000)
				applyAnew(t, lab, r, changes[0])
			})
		})
	}
}

// A backup job takes snapshots only of containers.
func TestBackupOfOtherGuestsDoesNotHideAStaleSnapshotLock(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := leftoversLab(t, "proxmox_vm")
		r, config := lab.Manage(t, "proxmox_vm"), withVolume("proxmox_vm", "local-lvm")
		applyAnew(t, lab, r, config)
		lockGuest(t, lab, "proxmox_vm", "snapshot")
		for _, vmid := range []int{20050, 20051} {
			protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"name": "other-" + strconv.Itoa(vmid)}))
		}
		held := lab.Hold(t, pvelab.TaskFault{Type: "vzdump"})
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": "20050,20051", "storage": "local"}, nil))
		protocol.Must(t, lab.Faults().Reached(t.Context(), held))
		r.Apply(t, config.With(t, "description", "new").With(t, "timeouts", protocol.Object{"update": "20s"})).Errors().Single(t, "stale lock")
	})
}
