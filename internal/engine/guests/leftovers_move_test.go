package guests_test

import (
	"net/http"
	"regexp"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// withDataVolume is like withVolume for a second volume, in scsi1 or mp0. Without a storage there is none.
func withDataVolume(t *testing.T, resource, storage string) protocol.Object {
	t.Helper()
	config := withVolume(resource, "local-lvm")
	switch {
	case storage == "":
		return config
	case resource == "proxmox_vm":
		return config.With(t, "disks.scsi1", protocol.Object{"storage": storage, "size_gib": 1})
	}
	return config.With(t, "mount_points", protocol.Object{"mp0": protocol.Object{"path": "/a", "storage": storage, "size_gib": 1, "backup": true}})
}

// After the move has failed, its source looks like that of a container's move that could not delete it.
func TestDetachedSourceOfAMoveThatFailsLaterIsKept(t *testing.T) {
	t.Parallel()
	for resource, guest := range map[string]struct{ task, slot, config string }{
		"proxmox_vm":        {"qmmove", "scsi1", "/nodes/pve1/qemu/20000/config"},
		"proxmox_container": {"move_volume", "mp0", "/nodes/pve1/lxc/20000/config"},
	} {
		for name, noRefresh := range map[string]bool{"refreshed": false, "not refreshed": true} {
			t.Run(resource+"/"+name, func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					const source = "local-lvm:vm-20000-disk-1"
					lab := leftoversLab(t, resource)
					r := lab.Manage(t, resource)
					applyAnew(t, lab, r, withDataVolume(t, resource, "local-lvm"))
					lab.Hold(t, pvelab.TaskFault{Type: guest.task})
					said := r.Apply(t, withDataVolume(t, resource, "local-zfs").With(t, "timeouts", protocol.Object{"update": protocol.ShortTimeout}))
					upid := regexp.MustCompile(`UPID:\S+?!\w+:`).FindString(said.String())
					if upid == "" {
						t.Fatalf("no diagnostic names the task: %s", said)
					}
					protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/nodes/pve1/tasks/"+upid, nil, nil))
					if lab.Hand.Wait(t.Context(), upid) == nil {
						t.Fatal("the move did not fail")
					}
					lab.Faults().Unlock(20000)
					protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, guest.config, byhand.Params{"delete": guest.slot}, nil))

					lab.NextRun(t)
					step := protocol.Step{Config: withDataVolume(t, resource, ""), NoRefresh: noRefresh}
					if noRefresh {
						step.Config = withDataVolume(t, resource, "local-lvm").With(t, "description", "new")
					}
					run := r.Run(t, step)
					run.Diagnostics().Warnings().WantContains(t, "A volume that may be a leftover is kept", source)
					if len(run.Diagnostics().Errors()) != 0 || !noRefresh && run.Planning.Contains("deletes volumes") {
						t.Error(run.Diagnostics())
					}
					applyAnew(t, lab, r, withDataVolume(t, resource, ""))
					if kept := volumesIn(t, lab, "local-lvm"); !slices.Contains(kept, source) {
						t.Errorf("the storage has %v, want the only copy, %s", kept, source)
					}
				})
			})
		}
	}
}
