package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

// The reinstall cannot read the used space of its old disk on ZFS, and neither can a later apply.
func TestReinstallGoesOnWithoutAFingerprint(t *testing.T) {
	t.Parallel()
	onZFS := block{"storage": "local-zfs"}
	for name, trigger := range map[string]string{"revert": "1", "finish": "2"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, awaitedVM("1", onZFS))
			old := volumeIn(d.real(t)["scsi0"])
			d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: ".*/local-zfs/content/.+", Times: -1, Status: http.StatusForbidden, Text: "Permission check failed (/storage/local-zfs, Datastore.Audit)"})
			d.applyUnready(t, awaitedVM("2", onZFS)).WantContains(t, "may have to be deleted by hand", "To get them back, revert")
			d.applyUnready(t, awaitedVM("2", onZFS))
			said := d.converge(t, awaitedVM(trigger, onZFS))
			if name == "revert" {
				said.WantContains(t, "replaced by its old disk, "+old, "recognized only by its name")
				if now := d.volumesOfVM(t, "local-zfs"); volumeIn(d.real(t)["scsi0"]) != old {
					t.Errorf("the VM does not boot from %s, and has %v", old, now)
				}
				d.wantUnused(t)
				return
			}
			said.WantContains(t, "without a fingerprint is not deleted")
			for slot, volid := range d.real(t) {
				if volid == old && strings.HasPrefix(slot, "unused") {
					d.byHand(t, byhand.Params{"delete": slot})
					old = ""
				}
			}
			if old != "" {
				t.Errorf("the old disk is no unused disk of %v", d.real(t))
			}
			d.wantDestroyed(t)
		})
	}
}
