package vm_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// leaveTemporaryClone fails the reinstall of a VM on pve2 so that its new disk is staged, and the clone 20001 stays.
func (d *disturbedVM) leaveTemporaryClone(t *testing.T, more block) {
	t.Helper()
	elsewhere := merged(block{"node": "pve2"}, more)
	mustRun(t, d.Resource, awaitedVM("1", elsewhere))
	d.interrupt(t, awaitedVM("2", elsewhere), pvelab.Fault{Method: http.MethodDelete, Path: ".*/qemu/20001"})
	d.wantNodeOf(t, 20001, "pve2")
}

// interrupt applies a configuration until a request.
func (d *disturbedVM) interrupt(t *testing.T, config block, at pvelab.Fault) {
	t.Helper()
	d.savePlan(t, config).Apply(d.lab.InterruptAt(t, at)).Errors().WantContains(t, "cancel")
}

// addUnreadyMember adds a member to the group "web" that is not ready, so that no other member gets a turn.
func (d *disturbedVM) addUnreadyMember(t *testing.T) {
	t.Helper()
	mustRun(t, d.lab.Manage(t, "proxmox_vm"), awaitedVM("1", block{"name": "peer", "vmid": 20050, "rolling_update": block{"group": "web"}}))
	d.lab.Faults().MuteAgent(20050, true)
}

func TestDestroyWithoutARefreshFindsTheTemporaryClone(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		d.leaveTemporaryClone(t, nil)
		d.run(t, protocol.Step{NoRefresh: true})
		d.wantNodeOf(t, 20001, "")
	})
}

func TestDeletedVMStaysInTheStateUntilItsTemporaryCloneIsGone(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		d.leaveTemporaryClone(t, nil)
		d.refreshAnew(t)
		protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 20000))
		d.reject(t, "DELETE .*/qemu/20001")
		d.wantFailure(t, nil, "injected")
		d.settle(t, nil)
		d.wantNodeOf(t, 20001, "")
	})
}

func TestFailedTemporaryCloneNamesItsTemplateAndTarget(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		elsewhere := block{"template": 9001, "node": "pve2"}
		mustRun(t, d.Resource, awaitedVM("1", elsewhere))
		d.reject(t, "POST .*/20001/migrate")
		d.wantFailure(t, awaitedVM("2", elsewhere), "clone template 9001 to pve2")
		d.wantNodeOf(t, 20001, "")
		d.wantStatus(t, "running")
	})
}

func TestHaltedReinstallDeletesWhatAnEarlierOneHasPrepared(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		member := block{"node": "pve2", "rolling_update": block{"group": "web"}}
		d.leaveTemporaryClone(t, member)
		d.addUnreadyMember(t)
		d.wantFailure(t, awaitedVM("2", member), "peer")
		d.wantNodeOf(t, 20001, "")
		d.WantSettled(t, protocol.Step{Config: awaitedVM("1", member)})
	})
}

func TestHaltedSecondReinstallKeepsTheWayBack(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, awaitedVM("1", nil))
		old := d.lab.Contents(20000)["scsi0"]
		d.applyUnready(t, awaitedVM("2", nil))
		d.reject(t, "POST .*/status/(shutdown|stop)")
		d.wantFailure(t, awaitedVM("3", nil), "injected")
		d.addUnreadyMember(t)
		before := d.real(t)
		d.wantFailure(t, awaitedVM("3", block{"rolling_update": block{"group": "web"}}), "peer")
		d.wantChanged(t, before)
		d.settle(t, awaitedVM("1", nil))
		d.wantContents(t, "scsi0", old)
	})
}

func TestSecondReinstallWithoutRoomKeepsTheWayBack(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		storage, free := d.thickStorage(t, "lvm")
		large := block{"disks": block{"scsi0": block{"size_gib": free * 4 / 10, "storage": storage}}}
		mustRun(t, d.Resource, awaitedVM("1", large))
		old := d.lab.Contents(20000)["scsi0"]
		d.applyUnready(t, awaitedVM("2", large))
		d.wantFailure(t, awaitedVM("3", large), "need room beside them")
		staged := d.real(t)
		d.wantFailure(t, awaitedVM("3", large), "need room beside them")
		d.wantChanged(t, staged)
		d.settle(t, awaitedVM("1", large))
		d.wantContents(t, "scsi0", old)
	})
}

func TestResumedReinstallWithoutRoomDeletesItsNewDisk(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		storage, free := d.thickStorage(t, "lvm")
		large := block{"disks": block{"scsi0": block{"size_gib": free * 4 / 10, "storage": storage}}}
		mustRun(t, d.Resource, awaitedVM("1", large))
		d.reject(t, "POST .*/status/(shutdown|stop)")
		d.wantFailure(t, awaitedVM("2", large), "injected")
		d.operate(t, "POST /nodes/pve1/qemu", "vmid=300", fmt.Sprintf("scsi0=%s:%d", storage, free*4/10))
		d.wantFailure(t, awaitedVM("2", large), "need room beside them")
		if volumes := d.volumesOfVM(t, storage); len(volumes) != 1 {
			t.Errorf("the VM has %v, want only its old disk", volumes)
		}
		d.WantSettled(t, protocol.Step{Config: awaitedVM("1", large)})
	})
}

func TestRefusedReinstallDoesNotStartAVMThatIsToStop(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		storage, free := d.thickStorage(t, "lvm")
		large := block{"disks": block{"scsi0": block{"size_gib": free * 6 / 10, "storage": storage}}}
		mustRun(t, d.Resource, awaitedVM("1", large))
		d.wantFailure(t, awaitedVM("2", large).With(t, "power", "stopped"), "need room beside them")
		d.wantStatus(t, "stopped")
	})
}

func TestNamesakeThatReplacesAnOldDiskAfterThePlanIsKept(t *testing.T) {
	t.Parallel()
	for name, trigger := range map[string]string{"revert": "1", "finish": "2"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				mustRun(t, d.Resource, awaitedVM("1", nil))
				d.applyUnready(t, awaitedVM("2", nil))
				saved := d.savePlan(t, awaitedVM(trigger, nil))
				d.operate(t, "DELETE /nodes/pve1/storage/local-lvm/content/vm-20000-disk-0")
				d.operate(t, "POST /nodes/pve1/storage/local-lvm/content", "vmid=20000", "filename=vm-20000-disk-0", "size=1G")
				d.wantFailureOf(t, saved, firstDisk+" is no longer proven")
				d.wantUnused(t, firstDisk)
				d.wantStatus(t, "running")
			})
		})
	}
}

func TestResumedReinstallNeedsNoSecondTemporaryClone(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		d.leaveTemporaryClone(t, nil)
		earlier := len(d.lab.Requests())
		if diagnostics := d.settle(t, awaitedVM("2", block{"node": "pve2"})); diagnostics.Contains("may be left") {
			t.Errorf("got %s, want no warning of a clone", diagnostics)
		}
		d.wantNodeOf(t, 20001, "")
		if slices.ContainsFunc(d.lab.Requests()[earlier:], func(each pvelab.Request) bool { return strings.HasSuffix(each.Path, "/clone") }) {
			t.Error("the template was cloned again, although the new disk was staged")
		}
	})
}

func TestSilentNodeMayHaveATemporaryCloneOnlyBeforeTheSwap(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		failing             string
		skipsRefresh, warns bool
	}{
		"before the swap": {failing: ".*/status/shutdown", skipsRefresh: true, warns: true},
		"after the swap":  {failing: ".*/status/start"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				elsewhere := block{"node": "pve2"}
				mustRun(t, d.Resource, awaitedVM("1", elsewhere))
				d.interrupt(t, awaitedVM("2", elsewhere), pvelab.Fault{Method: http.MethodPost, Path: test.failing})
				d.operate(t, "POST /nodes/pve3/qemu", "vmid=20001")
				protocol.Must(t, d.lab.Faults().NodeOffline("pve3"))
				time.Sleep(time.Second) // At the lab's speed, the cluster forgets the names of that node's guests.
				if got := d.run(t, protocol.Step{NoRefresh: test.skipsRefresh}).Applying; got.Contains("may be left") != test.warns {
					t.Errorf("got %s, want a warning of the clone: %t", got, test.warns)
				}
			})
		})
	}
}

func TestRefusedReinstallDoesNotStartAVMThatAnOperatorHasStopped(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		storage, free := d.thickStorage(t, "lvm")
		large := block{"disks": block{"scsi0": block{"size_gib": free * 4 / 10, "storage": storage}}}
		mustRun(t, d.Resource, awaitedVM("1", large))
		d.reject(t, "POST .*/status/shutdown")
		d.wantFailure(t, awaitedVM("2", large), "injected")
		d.operate(t, "POST /nodes/pve1/qemu/20000/status/stop")
		d.operate(t, "POST /nodes/pve1/qemu", "vmid=300", fmt.Sprintf("scsi0=%s:%d", storage, free*4/10))
		d.wantFailure(t, awaitedVM("2", large), "need room beside them")
		d.wantStatus(t, "stopped")
	})
}
