package guests_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// leftoversLab returns a lab in which the first resource of a type gets the VMID 20000.
func leftoversLab(t *testing.T, resource string) *protocol.Lab {
	t.Helper()
	ids := protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}}
	if resource == "proxmox_template" {
		ids = protocol.Object{"template_range": ids["vmid_range"], "vmid_range": protocol.Object{"first": 30000, "last": 30099}}
	}
	return protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", ids)
}

// withVolume returns the configuration of a resource whose one volume is on a storage.
func withVolume(resource, storage string) protocol.Object {
	volume := protocol.Object{"storage": storage, "size_gib": 1}
	return map[string]protocol.Object{
		"proxmox_vm":        {"name": "one", "node": "pve1", "power": "stopped", "boot_order": []any{"scsi0"}, "disks": protocol.Object{"scsi0": volume}},
		"proxmox_template":  {"name": "one", "node": "pve1", "disks": protocol.Object{"scsi0": volume}},
		"proxmox_container": {"hostname": "one", "node": "pve1", "power": "stopped", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": volume},
		"proxmox_volume":    {"name": "one", "node": "pve1", "storage": storage, "size_gib": 1},
	}[resource]
}

// applyAnew refreshes and applies in a new run, and fails on an error.
func applyAnew(t *testing.T, lab *protocol.Lab, r *protocol.Resource, config protocol.Object) {
	t.Helper()
	lab.NextRun(t)
	if r.State != nil {
		r.Refresh(t)
	}
	if errors := r.Apply(t, config).Errors(); len(errors) != 0 {
		t.Fatal(errors)
	}
}

// volumesIn returns the IDs of the volumes of VMID 20000 on a storage.
func volumesIn(t *testing.T, lab *protocol.Lab, storage string) (volids []string) {
	t.Helper()
	var listed []struct {
		VolID string `json:"volid"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/content", byhand.Params{"vmid": 20000}, &listed))
	for _, volume := range listed {
		volids = append(volids, volume.VolID)
	}
	slices.Sort(volids)
	return volids
}

func failDeletions(t *testing.T, lab *protocol.Lab, task string) {
	t.Helper()
	_, err := lab.Faults().AddStorageLock(pvelab.StorageLockFault{Op: pvelab.StorageFree, Task: task, Times: -1})
	protocol.Must(t, err)
}

// The move ends after the update has timed out, and cannot delete its source. A refresh comes first,
// while the source is still attached. The source was in use when the update ended, so it has no fingerprint.
func TestSourceOfAMoveThatOutlastsTheUpdateIsNamed(t *testing.T) {
	t.Parallel()
	for resource, task := range map[string]string{"proxmox_vm": "qmmove", "proxmox_container": "move_volume"} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				const source = "local-lvm:vm-20000-disk-0"
				moved := withVolume(resource, "local-zfs")
				lab := leftoversLab(t, resource)
				r := lab.Manage(t, resource)
				applyAnew(t, lab, r, withVolume(resource, "local-lvm"))
				failDeletions(t, lab, task)
				held := lab.Hold(t, pvelab.TaskFault{Type: task})
				said := r.Apply(t, moved.With(t, "timeouts", protocol.Object{"update": protocol.ShortTimeout})).Errors()
				said.Single(t, source, "timed out", "UPID:", "the next apply")

				lab.NextRun(t)
				r.Refresh(t)
				lab.Faults().Release(held)
				// A move that ended between the next plan and its apply would outdate that plan.
				protocol.Must(t, lab.Hand.Wait(t.Context(), regexp.MustCompile(`UPID:\S+:`).FindString(said.String())))
				lab.NextRun(t)
				r.Refresh(t).Single(t, "A volume that may be a leftover is kept", source)
				applyAnew(t, lab, r, moved)
				if left, copies := volumesIn(t, lab, "local-lvm"), volumesIn(t, lab, "local-zfs"); len(left) != 1 || len(copies) != 1 {
					t.Errorf("the source's storage has %v and the target %v, want one volume on each", left, copies)
				}
				lab.NextRun(t)
				r.WantEmpty(t, moved)
			})
		})
	}
}

func TestSourceOfAMoveThatFailsLaterIsKept(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		unmoved := withVolume("proxmox_vm", "local-lvm")
		lab := leftoversLab(t, "proxmox_vm")
		r := lab.Manage(t, "proxmox_vm")
		applyAnew(t, lab, r, unmoved)
		lab.Hold(t, pvelab.TaskFault{Type: "qmmove"})
		said := r.Apply(t, withVolume("proxmox_vm", "local-zfs").With(t, "timeouts", protocol.Object{"update": protocol.ShortTimeout}))
		upid := regexp.MustCompile(`UPID:\S+?!\w+:`).FindString(said.String())
		if upid == "" {
			t.Fatalf("no diagnostic names the task: %s", said)
		}
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/nodes/pve1/tasks/"+upid, nil, nil))
		applyAnew(t, lab, r, unmoved)
		if kept := volumesIn(t, lab, "local-lvm"); len(kept) != 1 {
			t.Errorf("the source's storage has %v, want the disk", kept)
		}
		lab.NextRun(t)
		r.WantEmpty(t, unmoved)
	})
}

// A container deletes a volume within the request, which the update's timeout cuts off.
func TestMountPointWhoseDeletionTimesOutIsDeletedLater(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const volid = "local-zfs:subvol-20000-disk-0"
		without := withVolume("proxmox_container", "local-lvm")
		mount := protocol.Object{"path": "/a", "storage": "local-zfs", "size_gib": 1, "backup": true, "on_removal": "destroy"}
		lab := leftoversLab(t, "proxmox_container")
		r := lab.Manage(t, "proxmox_container")
		applyAnew(t, lab, r, without.With(t, "mount_points", protocol.Object{"mp0": mount}))
		failDeletions(t, lab, "")
		removeHold := lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/lxc/20000/config", Skip: 1, Hold: true})
		said := r.Apply(t, without.With(t, "timeouts", protocol.Object{"update": protocol.ShortTimeout})).Errors()
		said.Single(t, volid, "the next apply")
		if !strings.HasSuffix(said[0].Summary, "timed out") {
			t.Errorf("the error's summary is %q, want the timeout", said[0].Summary)
		}
		if left := volumesIn(t, lab, "local-zfs"); len(left) != 1 {
			t.Fatalf("the storage has %v, want the volume", left)
		}

		removeHold()
		lab.Faults().Clear()
		applyAnew(t, lab, r, without)
		if left := volumesIn(t, lab, "local-zfs"); len(left) != 0 {
			t.Errorf("the storage still has %v", left)
		}
		lab.NextRun(t)
		r.WantEmpty(t, without)
	})
}

func TestTimeoutDuringARequestIsNoLostResponse(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		config := withVolume("proxmox_container", "local-lvm")
		lab := leftoversLab(t, "proxmox_container")
		r := lab.Manage(t, "proxmox_container")
		applyAnew(t, lab, r, config)
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/lxc/20000/config", Hold: true})
		said := r.Apply(t, config.With(t, "hostname", "two").With(t, "timeouts", protocol.Object{"update": protocol.ShortTimeout})).Errors()
		said.Single(t, ": timed out", "had not responded yet", "Increase timeouts")
	})
}

// Only the log of another token's task tells that the destroy failed to delete the volume.
func TestVolumesOfAGoneGuestAreNamed(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"proxmox_vm", "proxmox_template", "proxmox_volume"} {
		for name, test := range map[string]struct{ stays, refreshes bool }{"left": {true, true}, "deleted": {false, true}, "not refreshed": {true, false}} {
			stays := test.stays
			if stays && resource == "proxmox_volume" {
				continue // It stays in the state, and gets a holder again: see suites/recovery.
			}
			t.Run(resource+"/"+name, func(t *testing.T) {
				t.Parallel()
				lab := leftoversLab(t, resource)
				r := lab.Manage(t, resource)
				applyAnew(t, lab, r, withVolume(resource, "local-lvm"))
				volid := volumesIn(t, lab, "local-lvm")[0]
				if stays {
					failDeletions(t, lab, "qmdestroy")
				}
				protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"protection": 0}))
				protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/20000", nil))
				lab.LoginAsRoot(t)
				notice := r.DestroyUnplanned
				if test.refreshes {
					notice = r.Refresh
				}
				said := notice(t)
				if named := said.Warnings().Contains("pvesm free " + volid); named != stays || len(said.Errors()) != 0 || r.State != nil {
					t.Errorf("the run names %s: %t, want %t and no state: %s", volid, named, stays, said)
				}
				if left := volumesIn(t, lab, "local-lvm"); slices.Contains(left, volid) != stays {
					t.Errorf("the storage has %v", left)
				}
			})
		}
	}
}

// An earlier release recorded a leftover by its name, and later also by its size and node.
func TestLeftoverOfAnEarlierReleaseIsOnlyNamed(t *testing.T) {
	t.Parallel()
	const volid = "local-lvm:vm-20000-disk-1"
	for name, record := range map[string]string{"name": "", "size": " volume:left-" + records.Fingerprint(volid) + "-1073741824-pve1"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := withVolume("proxmox_vm", "local-lvm")
			lab := leftoversLab(t, "proxmox_vm")
			r := lab.Manage(t, "proxmox_vm")
			applyAnew(t, lab, r, config)
			protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": "local-lvm:1"}))
			protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"delete": "scsi1"}))
			r.Refresh(t)
			applied := r.State["applied"]
			r.State["applied"] = fmt.Sprint(applied, " volume:", volid, record)
			r.Forget(t) // It stores the edited state.

			r.DestroyUnplanned(t).Errors().WantContains(t, "unused0="+volid)
			lab.NextRun(t)
			r.Refresh(t).Single(t, "A volume that may be a leftover is kept", volid, "remove unused0")
			if r.WantEmpty(t, config); r.State["applied"] != applied || !slices.Contains(volumesIn(t, lab, "local-lvm"), volid) {
				t.Errorf("the state has %q and the storage %v, want %q and %s", r.State["applied"], volumesIn(t, lab, "local-lvm"), applied, volid)
			}
		})
	}
}
