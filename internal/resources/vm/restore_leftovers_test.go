package vm_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// A restored disk would get the name of the missing one, and so be in two slots.
func TestRestoreOfAVMWithAMissingVolumeNamesItsWayOut(t *testing.T) {
	t.Parallel()
	b := newRecoverable(t, newDevice(t, "9.2"), database(block{"power": "stopped", "wait_for": nil}), nil)
	lost := volumeIn(b.before["scsi0"])
	protocol.Must(t, b.lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/storage/local-lvm/content/"+lost, nil))
	b.lab.NextRun(t)
	b.Refresh(t)
	b.Apply(t, b.restoring).Errors().Single(t, lost, "Nothing was changed", "detach")
	b.wantNothingLeft(t, "stopped")

	b.byHand(t, byhand.Params{"delete": "scsi0"})
	b.byHand(t, byhand.Params{"delete": "unused0"})
	b.converge(t, b.restoring)
	b.wantRestored(t, "stopped")
}

func TestTemporaryVMSparesAnOlderVolumeWithItsVMID(t *testing.T) {
	t.Parallel()
	const older, restoreCall = "local-lvm:vm-20001-disk-9", 2
	for _, write := range []int{0, restoreCall} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			d, network := newBreakable(t, "9.2")
			b := newRecoverable(t, d, database(nil), nil)
			protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/storage/local-lvm/content",
				byhand.Params{"vmid": 20001, "filename": "vm-20001-disk-9", "size": "1G"}, nil))
			network.applyUntil(t, d, b.restoring, write, true)
			b.converge(t, b.restoring)
			if d.volumeSize(t, older) == 0 {
				t.Fatalf("%s was deleted after a kill at write %d", older, write)
			}
			protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/storage/local-lvm/content/"+older, nil))
			b.wantRestored(t, "running")
		})
	}
}

// A token with privileges through a pool sees the temporary VM only once the backup is restored.
func TestTemporaryVMOfASlowRestoreIsDestroyedWithPrivilegesThroughAPool(t *testing.T) {
	t.Parallel()
	for _, kills := range []bool{true, false} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			d, network := newBreakable(t, "9.2")
			protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": "ours"}, nil))
			b := newRecoverable(t, d, database(block{"pool": "ours"}), nil)
			b.lab.Restrict(t, map[string]string{
				"/pool/ours": "Pool.Audit VM.Allocate VM.Audit VM.Backup VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit VM.Config.Disk VM.Config.HWType " +
					"VM.Config.Memory VM.Config.Network VM.Config.Options VM.GuestAgent.Audit VM.PowerMgmt",
				"/storage": "Datastore.Audit Datastore.AllocateSpace", "/sdn": "SDN.Use", "/nodes": "Sys.Audit",
			})
			b.Refresh(t)
			slow := labtest.InjectTask(t, b.lab.Lab, pvelab.TaskFault{Type: "qmrestore", Hold: true})
			ends, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
			defer cancel()
			context.AfterFunc(ends, func() { b.lab.Faults().Release(slow) })
			if kills {
				network.applyUntil(t, d, b.restoring, 2, true)
			} else {
				b.Apply(t, b.restoring.With(t, "timeouts", block{"update": "1m"})).WantContains(t, "from the start")
			}
			b.converge(t, b.base)
			<-ends.Done()
			time.Sleep(time.Minute)
			b.wantAsBefore(t, "running")
		})
	}
}

func TestRestoreOfAHibernatedVMIsRejectedAsARestore(t *testing.T) {
	t.Parallel()
	b := newRecoverable(t, newDevice(t, "9.2"), database(nil), nil)
	protocol.Must(t, b.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/status/suspend", byhand.Params{"todisk": 1}))
	b.lab.NextRun(t)
	b.Refresh(t)
	b.wantPlanError(t, b.restoring, "Cannot restore VM 20000", "it is hibernated")
}
