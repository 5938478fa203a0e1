package guests_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// Two volumes are moved and their sources kept, by an update that was then killed or by an operator.
func TestSourcesOfMovesAreAttributedOnceTheTasksCanBeListed(t *testing.T) {
	t.Parallel()
	const unknown, kept = "Cannot tell whether the move of a volume has finished", "A volume that an update has given up is kept"
	sources := []string{"local-lvm:vm-20000-disk-0", "local-lvm:vm-20000-disk-1"}
	for resource, guest := range map[string]struct {
		path, parameter string
		slots           []string
	}{
		"proxmox_vm":        {"/nodes/pve1/qemu/20000/move_disk", "disk", []string{"scsi0", "scsi1"}},
		"proxmox_container": {"/nodes/pve1/lxc/20000/move_volume", "volume", []string{"rootfs", "mp0"}},
	} {
		for name, isOurs := range map[string]bool{"an update": true, "an operator": false} {
			t.Run(resource+"/"+name, func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					lab := leftoversLab(t, resource)
					r := lab.Manage(t, resource)
					applyAnew(t, lab, r, withDataVolume(t, resource, "local-lvm"))
					for _, slot := range guest.slots {
						protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, guest.path, byhand.Params{guest.parameter: slot, "storage": "local-zfs"}))
					}
					if !isOurs { // The tasks are those of the token.
						lab.LoginAsRoot(t)
					}
					refresh := func() protocol.Diagnostics {
						lab.NextRun(t)
						return r.Refresh(t)
					}
					remove := lab.InjectFault(t, pvelab.Fault{Path: "/nodes/pve1/tasks", Times: -1, Status: http.StatusBadRequest, Text: "not now"})
					for range 2 {
						refresh().Single(t, unknown, sources[0], sources[1], "not now")
					}
					remove()
					for _, want := range []int{1, 0} {
						before := lab.Counters().Snapshot()
						said := refresh()
						if said.Contains(unknown) || said.Contains(kept) != isOurs || said.Contains(sources[1]) != isOurs {
							t.Errorf("the refresh says: %s", said)
						}
						if got := lab.Counters().Snapshot().Sub(before).Requests["GET /nodes/{node}/tasks"]; got != want {
							t.Errorf("the tasks were listed %d times, want %d", got, want)
						}
					}
				})
			})
		}
	}
}
