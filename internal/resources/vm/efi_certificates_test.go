package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func secureBoot(certificates any, more block) block {
	return config(merged(block{"bios": "ovmf", "efi_disk": block{"storage": "local-lvm", "type": "4m", "pre_enrolled_keys": true, "ms_cert": certificates}}, more))
}

func (d *device) wantCertificates(t *testing.T, want bool) {
	t.Helper()
	if got := d.lab.Has2023Certificates(20000); got != want {
		t.Fatalf("the EFI disk %s has the 2023 certificates: %t, want %t", d.real(t)["efidisk0"], got, want)
	}
}

func TestCertificatesOfANewEFIDisk(t *testing.T) {
	t.Parallel()
	for _, hasUpdatedFirmware := range []bool{false, true} {
		for _, steps := range [][]block{
			{secureBoot("2023k", nil)},
			{secureBoot("2023k", block{"template": nil, "node": "pve1", "network": block{"net0": block{"bridge": "vmbr0"}}, "boot_order": []any{"net0"}})},
			{config(nil), secureBoot("2023k", nil)},
		} {
			d := newDevice(t, "9.2")
			if hasUpdatedFirmware {
				d.lab.UpdateFirmware()
			}
			for _, step := range steps {
				if said := d.converge(t, step).Without("another firmware"); len(said) > 0 {
					t.Error(said)
				}
			}
			d.wantCertificates(t, true)
		}
	}
}

func TestCertificatesOfARunningVM(t *testing.T) {
	t.Parallel()
	for _, reboot := range []string{"auto", "never"} {
		d := newDevice(t, "9.2")
		running := block{"power": "running", "reboot": reboot}
		restart := func() { protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "reboot")) }
		d.apply(t, config(running))
		d.wantPlanError(t, secureBoot("2023k", running), "is pending", "Apply without ms_cert")
		d.Run(t, protocol.Step{Config: secureBoot(nil, running)})
		if reboot == "never" {
			d.wantPlanError(t, secureBoot("2023k", running), "is pending")
			restart()
		}
		before := d.lab.Volumes()

		step := protocol.Step{Config: secureBoot("2023k", running)}
		d.Run(t, step).Planning.Warnings().WantContains(t, "BitLocker", "manage-bde")
		if reboot == "never" {
			d.wantCertificates(t, false)
			d.State.Want(t, block{"reboot_required": []any{"efidisk0"}})
			restart()
		}
		d.wantCertificates(t, true)
		d.WantSettled(t, step)
		d.wantPlanError(t, secureBoot("2011", running), "removes none")
		d.apply(t, secureBoot(nil, running))
		if lost := d.lab.LostSince(before); len(lost) > 0 {
			t.Errorf("the enrollment has replaced %v", lost)
		}
	}
}

func TestCertificatesOfAClone(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "8.4")
	enrolled := config(block{"efi_disk": block{"ms_cert": "2023k"}})
	d.wantPlanError(t, enrolled, "no pre-enrolled keys")
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 9000, byhand.Params{"bios": "ovmf", "efidisk0": "local-lvm:1,efitype=4m,pre-enrolled-keys=1,ms-cert=2023"}))
	d.lab.NextRun(t)
	d.apply(t, enrolled)
	d.wantCertificates(t, true)
	if d.lab.Has2023Certificates(9000) {
		t.Error("the template has the certificates, although only its option claims them")
	}
}
