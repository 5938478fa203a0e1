package lifecycles_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/pvelab"
)

// borrow attaches a volume to an unmanaged VM, until the function is called.
func (c *cluster) borrow(t *testing.T, node, volid string) (giveBack func()) {
	t.Helper()

	protocol.Must(t, c.Hand.CreateVM(t.Context(), node, 700, byhand.Params{"name": "rescue", "scsi1": volid}))
	return func() {
		protocol.Must(t, c.Hand.Task(t.Context(), http.MethodDelete, "/nodes/"+node+"/qemu/700", nil))
	}
}

func TestVolumeThatAnotherGuestUsesIsKept(t *testing.T) {
	t.Parallel()
	const thinStorage = "local-lvm"
	c := &cluster{storage: thinStorage}
	vm := c.clone("vm").With(t, "reinstall", object{"trigger": "1"}).With(t, `disks["scsi1"].on_removal`, "destroy")
	ct := c.container("ct").With(t, "reinstall", object{"trigger": "1"}).With(t, `mount_points["mp0"].on_removal`, "destroy")
	for resource, test := range map[string]struct {
		config object
		// harmful are the steps that delete the volume in a slot.
		harmful map[string][]protocol.Step
	}{
		"proxmox_vm": {vm, map[string][]protocol.Step{
			"scsi0": {{Config: vm.With(t, "reinstall.trigger", "2")}, {Config: vm, Replace: true}},
			"scsi1": {{Config: vm.With(t, "disks", nil)}, {Config: vm.With(t, `disks["scsi1"].storage`, otherStorage)}, {}},
		}},
		"proxmox_container": {ct, map[string][]protocol.Step{"mp0": {
			{Config: ct.With(t, "reinstall.trigger", "2")},
			{Config: ct.With(t, "mount_points", nil)},
			{Config: ct.With(t, `mount_points["mp0"].storage`, otherStorage)},
			{},
		}}},
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, setup{"8.4", thin, "full"}, nil)
			r := c.create(t, resource, test.config)
			for slot, steps := range test.harmful {
				var plans []*protocol.Saved
				for _, step := range steps {
					c.Restart(t)
					plans = append(plans, r.Save(t, step))
				}
				volid := codec.VolumeIn(c.configOf(t, vmid)[slot])
				giveBack := c.borrow(t, "pve1", volid)
				for i, saved := range plans {
					c.Restart(t)
					r.Save(t, steps[i]).Planning.Errors().WantContains(t, volid+" is in use by VM 700")
					c.Restart(t)
					saved.SetPlanField(t, "uses_checked", time.Now().Add(-time.Hour).Unix())
					saved.Apply(t).Errors().WantContains(t, volid+" is in use by VM 700")
				}
				giveBack()
			}
			c.apply(t, r, protocol.Step{Config: test.config})
		})
	}
}

// TestLocalVolumeOfTheSameNameOnAnotherNode blocks no destroy, and is kept.
func TestLocalVolumeOfTheSameNameOnAnotherNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", thin, "full"}, nil)
	r := c.create(t, "proxmox_vm", c.newVM("vm"))
	content, name := "/nodes/pve2/storage/"+c.storage+"/content", "vm-20000-disk-1"
	_, err := c.Do(http.MethodPost, content, map[string]string{"vmid": "20000", "filename": name, "size": "4M"})
	protocol.Must(t, err)
	c.borrow(t, "pve2", c.storage+":"+name)
	c.lock(t, lock{Op: pvelab.StorageFree, Task: "qmdestroy", Times: -1})
	c.apply(t, r, protocol.Step{})
	_, err = c.Do(http.MethodGet, content+"/"+c.storage+":"+name, nil)
	protocol.Must(t, err)
}

func TestLeftoverThatAnOperatorAttachedIsKept(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", rbd, "full"}, nil)
	r := c.create(t, "proxmox_vm", c.newVM("vm"))
	c.lock(t, lock{Op: pvelab.StorageFree, Task: "qmdestroy", Times: len(c.volumes(t))})
	repair := c.breakDeletion(t)
	wantFailure(t, r, protocol.Step{})
	repair()
	const volid = "ceph:vm-20000-disk-1"
	giveBack := c.borrow(t, "pve2", volid)
	r.Run(t, protocol.Step{}).Diagnostics().Errors().WantContains(t, volid+" is in use by VM 700")
	if !slices.Contains(c.volumes(t), volid) {
		t.Fatalf("%s was deleted", volid)
	}
	giveBack()
	c.apply(t, r, protocol.Step{})
}

// TestLogOfAnEarlierDestroyProvesNothing reuses the VMID, and so the name in that log, after a destroy.
func TestLogOfAnEarlierDestroyProvesNothing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", rbd, "full"}, nil)
	r := c.create(t, "proxmox_vm", c.newVM("vm"))
	c.lock(t, lock{Op: pvelab.StorageFree, Task: "qmdestroy", Times: len(c.volumes(t))})
	c.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/qemu", Status: http.StatusInternalServerError, Text: "no"})
	wantFailure(t, r, protocol.Step{})
	// A VM gets the VMID and the volumes, and leaves them behind when it is deleted on another node.
	c.foreign = c.volumes(t)
	protocol.Must(t, c.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"name": "later"}))
	protocol.Must(t, c.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/migrate", byhand.Params{"target": "pve2"}))
	protocol.Must(t, c.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve2/qemu/20000", nil))
	r.Run(t, protocol.Step{})
	c.wantExactVolumes(t)
}

func TestSnapshotOfANewVMWithARawVolume(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{"9.2", thin, "full"}, nil)
	for format, refused := range map[string]bool{"raw": true, "qcow2": false} {
		volume, config := c.Manage(t, "proxmox_volume"), object{"name": format, "storage": otherStorage, "size_gib": 1, "format": format}
		for _, exists := range []bool{false, true} {
			step := protocol.Step{Config: c.newVM("vm").With(t, "vmid", vmid+50).With(t, `disks["scsi1"]`, object{"volume": "x:vm-1-disk-0"})}
			if exists {
				volume.Run(t, protocol.Step{Config: config})
				step.Config = step.Config.With(t, `disks["scsi1"].volume`, volume.State["volume_id"])
			} else {
				step.Unknown = []string{`disks["scsi1"].volume`}
			}
			c.Restart(t)
			volume.Save(t, protocol.Step{Config: config})
			if errs := c.Manage(t, "proxmox_vm").Save(t, step).Planning.Errors(); len(errs) > 0 {
				t.Fatal(errs)
			}
			errs := c.Manage(t, "proxmox_snapshot").Save(t, protocol.Step{Config: object{"vmid": vmid + 50, "name": "first"}}).Planning.Errors()
			if strings.Contains(errs.String(), "does not support snapshots") != refused {
				t.Errorf("with a %s volume that exists = %t, got %q", format, exists, errs)
			}
		}
	}
}
