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
			if said := d.applyUnready(t, awaitedVM("2", onZFS)); said.Contains("To get them back, revert") || !said.Contains("may not recognize them") {
				t.Errorf("want no promise that a revert brings the old disks back, got %s", said)
			}
			d.converge(t, awaitedVM(trigger, onZFS))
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
