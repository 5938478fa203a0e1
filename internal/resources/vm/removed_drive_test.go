package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestARemovedDriveIsEmptiedAtOnce(t *testing.T) {
	t.Parallel()
	for name, order := range map[string]any{"with a boot order": []any{"scsi0"}, "without": nil} {
		t.Run(name, func(t *testing.T) {
			protocol.OnFakeClock(t, func(t *testing.T) {
				d, running := newDevice(t, labtest.Version()), config(block{"power": "running", "boot_order": order})
				d.run(t, protocol.Step{Config: running.With(t, "cdrom.ide0.volume_id", "local:iso/debian-13.1.0-amd64-netinst.iso")})
				d.runAsPredicted(t, protocol.Step{Config: running})
				var current struct{ IDE0 string }
				protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/qemu/20000/config", byhand.Params{"current": 1}, &current))
				if next := d.real(t); current.IDE0 != "none,media=cdrom" || next["ide0"] != "" || next["boot"] != "order=scsi0" {
					t.Errorf("ide0 is %q, and the next start has ide0 %q and boot %q", current.IDE0, next["ide0"], next["boot"])
				}
			})
		})
	}
}
