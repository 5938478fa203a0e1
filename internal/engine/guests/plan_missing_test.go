package guests_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestNoVolumeIsCreatedWhileOneIsMissing(t *testing.T) {
	t.Parallel()
	const missing = "local-lvm:vm-20000-disk-0"
	volume := protocol.Object{"storage": "local-lvm", "size_gib": 1}
	for resource, added := range map[string]struct {
		path  string
		value protocol.Object
	}{
		"proxmox_vm":        {"disks", protocol.Object{"scsi0": volume, "scsi1": volume}},
		"proxmox_container": {"mount_points", protocol.Object{"mp0": volume.With(t, "path", "/data").With(t, "backup", true)}},
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			lab := leftoversLab(t, resource)
			r, config := lab.Manage(t, resource), withVolume(resource, "local-lvm")
			applyAnew(t, lab, r, config)
			_, err := lab.Do(http.MethodDelete, "/nodes/pve1/storage/local-lvm/content/"+missing, nil)
			protocol.Must(t, err)

			lab.NextRun(t)
			r.Refresh(t)
			plan, said := r.Plan(t, config.With(t, added.path, added.value))
			if plan == nil {
				t.Fatal(said)
			}
			said.Warnings().WantContains(t, missing, "The apply fails unless")
			plan.Apply(t).Errors().Single(t, missing, "Nothing was changed", "-replace")
			if created := volumesIn(t, lab, "local-lvm"); len(created) != 0 {
				t.Errorf("the apply created %v", created)
			}
		})
	}
}
