package convert_test

import (
	"strings"
	"testing"
)

func TestTheControllerFollowsTheVersionOfTelmate(t *testing.T) {
	t.Parallel()
	const clone, blank, lsi, linux = `clone = "debian"`, `memory = 1024`, `scsi_controller = "lsi"`, `os_type "l26" in place of "other"`
	for _, test := range []struct {
		constraint, locked, body string
		want                     []string
	}{
		{"2.9.11", "", clone, []string{"!scsi_controller"}},
		{"< 2.9.13", "", clone, []string{"!scsi_controller"}},
		{">= 2.9.5", "2.9.11", clone, []string{"!scsi_controller"}},
		{">= 2.9.5", "", clone, []string{lsi}},
		{"~> 2.9.11", "2.9.14", clone, []string{lsi}},
		{"3.0.1-rc4", "", clone, []string{lsi, "!" + linux}},
		{"2.9.11", "", blank, []string{lsi, "!" + linux}},
		{"2.9.13", "", blank, []string{lsi, linux}},
	} {
		t.Run(test.constraint+" "+test.locked+" "+test.body, func(t *testing.T) {
			t.Parallel()
			header := strings.Replace(requiring("Telmate/proxmox"), `"Telmate/proxmox"`, `"Telmate/proxmox", version = "`+test.constraint+`"`, 1)
			files := tree{"main.tf": header + block("proxmox_vm_qemu", "a", test.body)}
			if test.locked != "" {
				files[".terraform.lock.hcl"] = "provider \"registry.terraform.io/telmate/proxmox\" {\n  version = \"" + test.locked + "\"\n}\n"
			}
			got := run(t, files, options(""))
			expect(t, got.files["main.tf"]+got.report, test.want...)
		})
	}
}

func TestANewVMGetsWhatTheOldProviderGave(t *testing.T) {
	t.Parallel()
	const reported = "a new one without a template now gets"
	for name, test := range map[string]struct {
		source, typ, body string
		want              []string
	}{
		"bpg": {"bpg/proxmox", "@vm", `disk {; interface = "virtio0"; }; efi_disk {; }`, []string{
			`type = "qemu64"`, "mib = 512", `os_type = "other"`, "iothread = false", `type = "2m"`, "!bios", "!" + reported,
		}},
		"bpg with Windows 11": {"bpg/proxmox", "@vm", `operating_system {; type = "win11"; }`, []string{`bios = "seabios"`, `machine = { type = "pc" }`, "!" + reported}},
		"bpg with UEFI":       {"bpg/proxmox", "@vm", `bios = "ovmf"; operating_system {; type = "win11"; }`, []string{reported + " an EFI disk", "a TPM"}},
		"bpg on a directory":  {"bpg/proxmox", "@vm", `disk {; interface = "scsi0"; datastore_id = "local"; }`, []string{`the format "qcow2"`}},
		"a clone of bpg":      {"bpg/proxmox", "@vm", `clone {; vm_id = 9000; }`, []string{"!os_type", "!mib", "!" + reported}},
		"Telmate": {"Telmate/proxmox", "proxmox_vm_qemu", `qemu_os = "l26"; disk {; slot = "virtio0"; size = "8G"; storage = "local-lvm"; }`, []string{
			`type = "host"`, "mib = 512", "iothread = false", "!" + reported,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, tree{"main.tf": requiring(test.source) + block(test.typ, "a", test.body)}, options(""))
			expect(t, got.files["main.tf"]+got.report, test.want...)
		})
	}
}
