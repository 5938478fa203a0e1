package keycheck_test

import "testing"

func TestFindsReferencesToDecoys(t *testing.T) {
	t.Parallel()
	for value, null := range map[string]bool{
		`proxmox_vm.a.disks["scsi0"].size`:                           true,
		`proxmox_vm.a.disks.scsi0["size"]`:                           true,
		`proxmox_vm.many[var.key].disks[var.slot].size`:              true,
		`"${local.disk.size}G"`:                                      true,
		`lookup(local.disk, "size", 1)`:                              true,
		`values(proxmox_vm.a.disks)[*].size`:                         true,
		`[for vm in proxmox_vm.many : [for d in vm.disks : d.size]]`: true,
		`module.m.vm.disks.scsi0.size`:                               true,
		`proxmox_vm.a.disks["scsi0"].size_gib`:                       false,
		`proxmox_vm.a.disks["size"]`:                                 false,
		`proxmox_vm.a.disks`:                                         false,
		`merge(local.disk, { size = 1 }).size`:                       false,
		`[for d in proxmox_vm.a.disks : [for d in var.x : d.size]]`:  false,
		`other_vm.a.disks.scsi0.size`:                                false,
	} {
		files := tree{
			"m/main.tf": vm("a", "") + `output "vm" { value = proxmox_vm.a }`,
			"main.tf": `output "a" { value = ` + value + " }\nlocals { disk = proxmox_vm.a.disks.scsi0 }\n" +
				vm("a", "") + vm("many", "count = 2") + module("m", "./m", ""),
		}
		if null {
			expect(t, options(), files, "main.tf:1: proxmox_vm.disks.size is always null: Use size_gib.")
		} else {
			expect(t, options(), files)
		}
	}
	expect(t, options(), tree{"main.tf": vm("a", `provisioner "local-exec" { command = self.disks.scsi0.size }`)}, "always null")
}

func TestNullDecoysAreAccepted(t *testing.T) {
	t.Parallel()
	expect(t, options(), tree{"main.tf": vm("a", "disks = {; a = { size = null }; b = { size = 1 }; }")}, "main.tf:4: proxmox_vm.disks.size: Use size_gib.")
}
