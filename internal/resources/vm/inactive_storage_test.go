package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestSeedOnAnInactiveStorageKeepsItsState(t *testing.T) {
	t.Parallel()
	for cause, turnOff := range map[string]func(*protocol.Lab, bool){
		"the storage is offline": func(lab *protocol.Lab, isOff bool) { lab.Faults().StorageAway("shared-nfs", isOff) },
		"the storage is disabled": func(lab *protocol.Lab, isOff bool) {
			protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/storage/shared-nfs", byhand.Params{"disable": map[bool]int{true: 1}[isOff]}, nil))
		},
	} {
		d := newDevice(t, "9.3")
		configs := map[*protocol.Resource]block{
			d.Resource:                          seeded(block{"storage": "shared-nfs"}, block{"storage": "local-lvm"}),
			d.lab.Manage(t, "proxmox_seed_iso"): {"node": "pve1", "storage": "shared-nfs", "user_data": script},
		}
		for r, config := range configs {
			mustRun(t, r, config)
		}
		for _, isOff := range []bool{true, false} {
			turnOff(d.lab, isOff)
			d.lab.Restart(t)
			for r, config := range configs {
				said := r.Refresh(t)
				if isOff {
					said.Warnings().Single(t, "last known state is kept", cause)
				} else if len(said) > 0 {
					t.Errorf("the storage is back, but the refresh reports %s", said)
				}
				if plan, said := r.Plan(t, config); plan == nil || !plan.Empty() || len(said) > 0 {
					t.Errorf("%s: want an empty plan, got %s", cause, said)
				}
			}
		}
	}
}

func TestDeletedVMKeepsTrackOfItsSeedOnAnOfflineStorage(t *testing.T) {
	t.Parallel()
	d := newCheckedVM(t, seeded(block{"storage": "shared-nfs"}, block{"storage": "local-lvm"}))
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/20000", nil))
	d.lab.Faults().StorageAway("shared-nfs", true)
	d.lab.Restart(t)
	d.Refresh(t).Warnings().WantContains(t, "its seed still exists")
	d.State.Want(t, block{"status": "gone"})
}
