package guests_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// secondVolumes has a volume for each kind of guest that can run, in PVE's syntax. Neither slot can be hot-unplugged.
var secondVolumes = map[string]struct{ path, slot, device string }{
	"proxmox_vm":        {"/nodes/pve1/qemu/20000/config", "sata1", "local-lvm:1"},
	"proxmox_container": {"/nodes/pve1/lxc/20000/config", "mp1", "local-lvm:1,mp=/data"},
}

func TestDiskAddedToUnfinishedGuestStaysUnknown(t *testing.T) {
	t.Parallel()
	for resource, added := range secondVolumes {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			lab := leftoversLab(t, resource)
			r, config := lab.Manage(t, resource), withVolume(resource, "local-lvm").With(t, "power", "running")
			removeFault := lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/status/start", Status: http.StatusBadRequest})
			r.Apply(t, config).Errors().Single(t, "Cannot create")
			removeFault()
			if refused := r.Save(t, protocol.Step{}).Planning.Errors(); len(refused) > 0 {
				t.Fatalf("the destroy of its own volumes is refused: %s", refused)
			}
			_, err := lab.Do(http.MethodPut, added.path, map[string]string{added.slot: added.device})
			protocol.Must(t, err)

			r.Save(t, protocol.Step{}).Planning.Errors().Single(t, "disks that are not configured", added.slot)
			applyAnew(t, lab, r, config)
			r.Save(t, protocol.Step{}).Planning.Errors().Single(t, "disks that are not configured", added.slot)
		})
	}
}

// The CLI plans a destroy in a process that has refreshed nothing.
func TestDestroyPlanSeesPendingDetachWithoutRefresh(t *testing.T) {
	t.Parallel()
	for resource, added := range secondVolumes {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			lab := leftoversLab(t, resource)
			r, config := lab.Manage(t, resource), withVolume(resource, "local-lvm").With(t, "power", "running")
			at, volume := "disks."+added.slot, protocol.Object{"storage": "local-lvm", "size_gib": 1}
			if resource == "proxmox_container" {
				at, volume = "mount_points", protocol.Object{added.slot: volume.With(t, "path", "/data").With(t, "backup", true)}
			}
			applyAnew(t, lab, r, config.With(t, at, volume))
			applyAnew(t, lab, r, config)

			lab.NextRun(t)
			r.Save(t, protocol.Step{NoRefresh: true}).Planning.Errors().Single(t, added.slot+"_until_reboot")
		})
	}
}
