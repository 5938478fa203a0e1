package actions_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var paths = map[int]string{vm: "qemu/20000", container: "lxc/20001"}

func powerOn(t *testing.T, lab *protocol.Lab, node string, vmid int) string {
	t.Helper()

	var status struct {
		Status string `json:"status"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/"+node+"/"+paths[vmid]+"/status/current", nil, &status))
	return status.Status
}

// TestActionsDuringBackup checks that each action leaves the guest in the same power state as
// without the backup.
func TestActionsDuringBackup(t *testing.T) {
	t.Parallel()

	for _, each := range []struct {
		action     string
		config     protocol.Object
		vmid       int
		runs       bool
		phase      pvelab.BackupPhase
		node, want string
	}{
		{"proxmox_rollback", protocol.Object{"snapshot": "before"}, vm, false, pvelab.BackupCopying, "pve1", "stopped"},
		{"proxmox_rollback", protocol.Object{"snapshot": "before"}, container, true, pvelab.BackupCopying, "pve1", "running"},
		{"proxmox_migrate", protocol.Object{"node": "pve2"}, container, true, pvelab.BackupUnlocked, "pve2", "running"},
		{"proxmox_container_power", protocol.Object{"command": "stop"}, container, true, pvelab.BackupUnlocked, "pve1", "stopped"},
		{"proxmox_container_power", protocol.Object{"command": "reboot"}, container, true, pvelab.BackupCopying, "pve1", "running"},
		{"proxmox_vm_power", protocol.Object{"command": "stop"}, vm, true, pvelab.BackupStopped, "pve1", "stopped"},
		{"proxmox_vm_power", protocol.Object{"command": "stop"}, vm, true, pvelab.BackupUnlocked, "pve1", "stopped"},
		{"proxmox_vm_power", protocol.Object{"command": "start"}, vm, false, pvelab.BackupCopying, "pve1", "running"},
	} {
		t.Run(fmt.Sprint(each.action, each.config, each.vmid, each.phase), func(t *testing.T) {
			t.Parallel()

			lab, path := newGuestLab(t, "9.2"), "/nodes/pve1/"+paths[each.vmid]
			if each.config["snapshot"] != nil {
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, path+"/snapshot", byhand.Params{"snapname": "before"}))
			}
			if each.runs {
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, path+"/status/start", nil))
			}
			backup := labtest.Backup{VMID: each.vmid, Mode: "stop", Phase: each.phase}.Hold(t, lab.Lab)
			backup.ReleaseWhenAwaited(t)
			each.config["vmid"], each.config["timeout"] = each.vmid, "1m"
			progress, d := lab.InvokeAction(t, each.action, each.config)
			backup.Finish(t)
			if len(d.Without("erases all newer data")) != 0 || !strings.Contains(strings.Join(progress, "\n"), "waiting: ") {
				t.Fatalf("want a progress line about waiting and no diagnostics, got %q %s", progress, d)
			}
			if got := powerOn(t, lab, each.node, each.vmid); got != each.want {
				t.Errorf("the guest is %s, want %s", got, each.want)
			}
		})
	}
}

// TestStopOfStoppedVMDuringBackup checks that the stop does not wait for the backup.
func TestStopOfStoppedVMDuringBackup(t *testing.T) {
	t.Parallel()

	lab := newGuestLab(t, "9.2")
	backup := labtest.Backup{VMID: vm, Phase: pvelab.BackupCopying}.Hold(t, lab.Lab)
	if said := mustInvoke(t, lab, "proxmox_vm_power", protocol.Object{"vmid": vm, "command": "stop", "timeout": "1m"}); said != "VM 20000 is stopped" {
		t.Errorf("last progress message is %q, want that VM 20000 is stopped", said)
	}
	backup.Finish(t)
}

func TestRollbackToOlderSnapshot(t *testing.T) {
	t.Parallel()

	for storageType, refused := range map[string]bool{"zfspool": true, "lvmthin": false} {
		t.Run(storageType, func(t *testing.T) {
			t.Parallel()

			lab := newGuestLab(t, "9.2")
			protocol.Must(t, lab.Hand.Configure(t.Context(), vm, byhand.Params{"scsi1": lab.DiskStorage(storageType) + ":1"}))
			for _, name := range []string{"older", "newer"} {
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/snapshot", byhand.Params{"snapname": name}))
			}
			mustInvoke(t, lab, "proxmox_rollback", protocol.Object{"vmid": vm, "snapshot": "newer"})
			older := protocol.Object{"vmid": vm, "snapshot": "older"}
			if !refused {
				mustInvoke(t, lab, "proxmox_rollback", older)
				return
			}
			lab.PlanAction(t, "proxmox_rollback", older).Errors().Single(t, `"older" is not its most recent snapshot`, "local-zfs:vm-20000-disk-", ": newer.")
		})
	}
}

func TestMigrateHAGuestToStorage(t *testing.T) {
	t.Parallel()

	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newGuestLab(t, "9.2")
		for _, sid := range []string{"vm:20000", "ct:20001"} {
			protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": sid, "state": "stopped"}, nil))
		}
		lab.PlanAction(t, "proxmox_migrate", protocol.Object{"vmid": container, "node": "pve2", "storage": "local-zfs"}).Errors().
			Single(t, "ignores the storage attribute for a guest that HA manages", "local-lvm:vm-20001-disk-0")
		if d := lab.PlanAction(t, "proxmox_migrate", protocol.Object{"vmid": vm, "node": "pve2", "storage": "local-zfs"}); len(d) != 0 {
			t.Errorf("with shared volumes only: want no diagnostics, got: %s", d)
		}
	})
}

// TestStopDuringRestartMigration stops a container while it is off for a migration, which then
// starts it on the target node.
func TestStopDuringRestartMigration(t *testing.T) {
	t.Parallel()

	lab := newGuestLab(t, "9.2")
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc/20001/status/start", nil))
	hold := lab.Hold(t, pvelab.TaskFault{Type: "vzmigrate"})
	var upid string
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/lxc/20001/migrate", byhand.Params{"target": "pve2", "restart": 1}, &upid))
	protocol.Must(t, lab.Faults().Reached(t.Context(), hold))
	waited := false
	_, d := lab.InterruptAction(t, "proxmox_container_power", protocol.Object{"vmid": container, "command": "stop", "timeout": "1m"}, func(line string) bool {
		if strings.HasPrefix(line, "waiting: a migration of container 20001") {
			waited = true
			lab.Faults().Release(hold)
		}
		return false
	})
	lab.Faults().Release(hold)
	protocol.Must(t, lab.Hand.Wait(t.Context(), upid))
	if got := powerOn(t, lab, "pve2", container); len(d) != 0 || !waited || got != "stopped" {
		t.Errorf("the container is %s (waited: %t), want it stopped after a wait, and no diagnostics: %s", got, waited, d)
	}
}
