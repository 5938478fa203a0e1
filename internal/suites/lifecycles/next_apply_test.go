package lifecycles_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const leftBehind = "volumes are left on the storage"

// breakDeletion fails the provider's own deletion of a leftover, until the function is called.
func (c *cluster) breakDeletion(t *testing.T) (repair func()) {
	t.Helper()

	id, err := c.Faults().AddTask(pvelab.TaskFault{Type: "qmconfig", Exit: "rbd error: connection timed out", Times: -1})
	protocol.Must(t, err)
	return func() { c.Faults().Remove(id) }
}

// wantFailure runs a step that must fail and name every volume that should be gone.
func wantFailure(t *testing.T, r *protocol.Resource, step protocol.Step, volids ...string) {
	t.Helper()

	r.Run(t, step).Applying.Errors().Single(t, append(volids, leftBehind)...)
}

func TestNextApplyFinishesDestroy(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		setup
		resource string
		// replace keeps the resource configured. noHolder fails the creation of the temporary VM.
		replace, noHolder bool
	}{
		"VM":                      {setup: setups[0], resource: "proxmox_vm"},
		"replaced VM":             {setup: setups[1], resource: "proxmox_vm", replace: true},
		"VM without a holder":     {setup: setups[2], resource: "proxmox_vm", noHolder: true},
		"replaced template":       {setup: setups[0], resource: "proxmox_template", replace: true},
		"template without holder": {setup: setups[1], resource: "proxmox_template", noHolder: true},
		"volume":                  {setup: setups[2], resource: "proxmox_volume"},
		"volume without a holder": {setup: setups[0], resource: "proxmox_volume", noHolder: true},
		"replaced volume":         {setup: setups[1], resource: "proxmox_volume", replace: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, test.setup, nil)
			config := map[string]object{
				"proxmox_vm": c.newVM("vm").With(t, "vmid", vmid), "proxmox_template": c.template("template"),
				"proxmox_volume": {"name": "data", "storage": c.storage, "size_gib": 1},
			}[test.resource]
			r, step := c.create(t, test.resource, config), protocol.Step{}
			if test.replace {
				step = protocol.Step{Config: config, Replace: true}
			}
			c.lock(t, lock{Op: pvelab.StorageFree, Task: "qmdestroy", Times: len(c.volumes(t))})
			repair := c.breakDeletion(t)
			if test.noHolder {
				c.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/qemu", Status: http.StatusInternalServerError, Text: "no"})
			}
			left := c.volumes(t)
			wantFailure(t, r, step, left...)
			step.Replace = false
			wantFailure(t, r, step, left...)
			repair()
			c.apply(t, r, step)
		})
	}
}

// TestDestroyTimesOutOnLockedStorage holds the lock for longer than the destroy may take.
func TestDestroyTimesOutOnLockedStorage(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, setups[0], nil)
		r := c.create(t, "proxmox_vm", c.newVM("vm").With(t, "timeouts", object{"delete": protocol.ShortTimeout}))
		id, err := c.Faults().AddStorageLock(lock{Times: -1})
		protocol.Must(t, err)
		errs := r.Run(t, protocol.Step{}).Applying.Errors()
		errs.WantContains(t, "temporary VM 20000")
		errs.Single(t, append(c.volumes(t), leftBehind)...)
		c.Faults().Remove(id)
		c.Restart(t)
		r.Refresh(t).Single(t, "has left volumes behind")
		r.State.Want(t, object{"status": "gone"})
	})
}

// TestVolumesOfAnotherDestroyAreKept deletes a VM manually, which leaves a disk.
func TestVolumesOfAnotherDestroyAreKept(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setups[0], nil)
	r := c.create(t, "proxmox_vm", c.newVM("vm"))
	c.lock(t, lock{Op: pvelab.StorageFree})
	protocol.Must(t, c.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/20000", nil))
	if c.foreign = c.volumes(t); len(c.foreign) != 1 {
		t.Fatalf("the manual destroy left %v, want one volume", c.foreign)
	}
	c.apply(t, r, protocol.Step{NoRefresh: true})
}

func TestNextApplyFinishesFailedCreation(t *testing.T) {
	t.Parallel()
	for name, resource := range map[string]string{"VM": "proxmox_vm", "container": "proxmox_container"} {
		for variant, id := range map[string]any{"": nil, "/with a vmid": vmid} {
			t.Run(name+variant, func(t *testing.T) {
				t.Parallel()
				c := newCluster(t, setups[0], nil)
				config := map[string]object{"proxmox_vm": c.clone("guest"), "proxmox_container": c.container("guest")}[resource]
				r, step := c.manage(t, resource), protocol.Step{Config: config.With(t, "vmid", id)}
				c.lock(t, secondVolumeAndCleanUp)
				repair := c.breakDeletion(t)
				wantFailure(t, r, step, "ceph:vm-20000-")
				repair()
				c.apply(t, r, step)
			})
		}
	}
}

func TestNextApplyFinishesReinstall(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", zfs, "full"}, nil)
	config := c.container("ct").With(t, "reinstall", object{"trigger": "1", "erase": []any{"mp1"}}).
		With(t, `mount_points["mp1"]`, object{"storage": c.storage, "size_gib": 1, "path": "/cache", "backup": true})
	r := c.create(t, "proxmox_container", config)
	data, step := c.Contents(vmid)["mp0"], protocol.Step{Config: config.With(t, "reinstall.trigger", "2")}
	// The first volume is that of the container that holds the kept one.
	c.lock(t, lock{Task: "vzcreate", Skip: 2, Times: 2})
	repair := c.breakDeletion(t)
	wantFailure(t, r, step, "local-zfs:subvol-20000-")
	repair()
	c.apply(t, r, step)
	if got := c.Contents(vmid)["mp0"]; got != data {
		t.Errorf("the kept volume has %q, want %q", got, data)
	}
}

func TestNextApplyFinishesMove(t *testing.T) {
	t.Parallel()
	// moved returns a VM whose move has left its source.
	moved := func(t *testing.T, config func(object) object) (*cluster, *protocol.Resource, object) {
		c := newCluster(t, setups[0], nil)
		vm := config(c.newVM("vm"))
		r := c.create(t, "proxmox_vm", vm)
		vm = vm.With(t, `disks["scsi1"].storage`, otherStorage)
		if vm["power"] == "running" { // Only then does the task itself delete the source.
			c.lock(t, lock{Op: pvelab.StorageFree})
		}
		defer c.breakDeletion(t)()
		wantFailure(t, r, protocol.Step{Config: vm}, "ceph:vm-20000-disk-1")
		return c, r, vm
	}
	stopped := func(vm object) object { return vm }
	t.Run("running", func(t *testing.T) {
		t.Parallel()
		c, r, vm := moved(t, func(vm object) object { return vm.With(t, "power", "running").With(t, "reboot", "auto") })
		before := c.Counters().Snapshot()
		c.apply(t, r, protocol.Step{Config: vm})
		for call := range c.Counters().Snapshot().Sub(before).Requests {
			if strings.HasPrefix(call, "POST") && strings.Contains(call, "/status/") {
				t.Errorf("the VM was restarted: %s", call)
			}
		}
	})
	t.Run("destroyed", func(t *testing.T) {
		t.Parallel()
		c, r, _ := moved(t, stopped)
		c.apply(t, r, protocol.Step{})
	})
	t.Run("protected", func(t *testing.T) {
		t.Parallel()
		c, r, vm := moved(t, func(vm object) object { return vm.With(t, "protection", true) })
		wantFailure(t, r, protocol.Step{Config: vm}, "protection = false")
		c.apply(t, r, protocol.Step{Config: vm.With(t, "protection", false)})
	})
	t.Run("attached again by an operator", func(t *testing.T) {
		t.Parallel()
		c, r, vm := moved(t, stopped)
		protocol.Must(t, c.Hand.Configure(t.Context(), vmid, byhand.Params{"scsi5": "ceph:vm-20000-disk-1"}))
		c.Restart(t)
		r.Refresh(t)
		protocol.Must(t, c.Hand.Configure(t.Context(), vmid, byhand.Params{"delete": "scsi5"}))
		r.Run(t, protocol.Step{Config: vm})
		if got := c.configOf(t, vmid)["unused0"]; got != "ceph:vm-20000-disk-1" {
			t.Errorf("unused0 is %q, want the volume that the operator used", got)
		}
	})
}

// TestUnconvertedTemplateIsRepaired covers a template that an earlier release reported as finished.
func TestUnconvertedTemplateIsRepaired(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setups[0], nil)
	config := c.template("template")
	r := c.create(t, "proxmox_template", config)
	c.allocate(t, firstTemplate, "vm-9100-disk-7")
	c.foreign = nil
	protocol.Must(t, c.Hand.Configure(t.Context(), firstTemplate, byhand.Params{"scsi1": "ceph:vm-9100-disk-7"}))
	c.apply(t, r, protocol.Step{Config: config})
	c.wantConverted(t, r)
}

// TestSavedMemoryOfSnapshots covers the volume in which a snapshot keeps a VM's memory.
func TestSavedMemoryOfSnapshots(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", rbd, "full"}, nil)
	c.create(t, "proxmox_vm", c.newVM("vm").With(t, "power", "running"))
	r, step := c.Manage(t, "proxmox_snapshot"), protocol.Step{Config: object{"vmid": vmid, "name": "saved", "include_ram": true}}

	// A task fails after it has created the volume, and times out deleting it.
	c.allocate(t, vmid, "vm-20000-state-saved")
	c.foreign = nil
	labtest.InjectTask(t, c.Lab.Lab, pvelab.TaskFault{
		Type: "qmsnapshot", Log: []string{"snapshot create failed: starting cleanup", "cfs-lock 'storage-ceph' error: got lock request timeout"}, Exit: "rbd snapshot error",
	})
	r.Run(t, step).Applying.Errors().Single(t, "rbd snapshot error")
	c.wantExactVolumes(t)

	if errs := r.Run(t, step).Applying.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	c.lock(t, lock{Op: pvelab.StorageFree})
	r.Run(t, protocol.Step{}).Applying.Errors().Single(t, "got lock request timeout", "qm unlock 20000")
	c.Faults().Unlock(vmid)
	c.apply(t, r, protocol.Step{})
}

// TestDestroyWhileStorageIsOffline covers a storage that can be neither changed nor listed. LVM lists no volumes instead of failing.
func TestDestroyWhileStorageIsOffline(t *testing.T) {
	t.Parallel()
	for _, s := range []setup{{"9.2", rbd, "least"}, {"8.4", rbd, "full"}, {"9.2", "lvm", "full"}, {"8.4", "lvm", "least"}} {
		t.Run(s.storageType+" "+s.token, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, s, nil)
			r := c.create(t, "proxmox_vm", c.newVM("vm"))
			left := c.volumes(t)
			c.Faults().StorageAway(c.storage, true)
			wantFailure(t, r, protocol.Step{}, left...)
			c.Faults().StorageAway(c.storage, false)
			c.apply(t, r, protocol.Step{})
		})
	}
}

func TestDestroyEndsOnceALostVolumeGroupIsGivenUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", "lvm", "full"}, nil)
	r := c.create(t, "proxmox_vm", c.newVM("vm"))
	c.Faults().StorageAway(c.storage, true)
	wantFailure(t, r, protocol.Step{}, "does not find its volume group")
	_, err := c.Do(http.MethodDelete, "/storage/"+c.storage, nil)
	protocol.Must(t, err)
	if errs := r.Run(t, protocol.Step{}).Diagnostics().Errors(); len(errs) > 0 || r.State != nil {
		t.Errorf("the VM is not destroyed: %s", errs)
	}
}

// TestTokenThatSeesNoVolume leaves the provider only the logs of its tasks.
func TestTokenThatSeesNoVolume(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", rbd, "full"}, nil)
	c.Restrict(t, map[string]string{
		"/": "Sys.Audit", "/storage": "Datastore.AllocateSpace",
		"/pool/terraform": "Pool.Allocate Pool.Audit VM.Allocate VM.Audit VM.PowerMgmt VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit " +
			"VM.Config.Disk VM.Config.HWType VM.Config.Memory VM.Config.Network VM.Config.Options",
	})
	config := c.newVM("vm")
	c.lock(t, secondVolumeAndCleanUp)
	r := c.create(t, "proxmox_vm", config)
	c.lock(t, lock{Op: pvelab.StorageFree})
	c.apply(t, r, protocol.Step{Config: config.With(t, `disks["scsi1"].storage`, otherStorage)})
	c.lock(t, lock{Op: pvelab.StorageFree})
	c.apply(t, r, protocol.Step{})
}
