package convert_test

import "testing"

func TestValuesWithoutEffectStayWithoutEffect(t *testing.T) {
	early, recent := stateOf("telmate/proxmox", `proxmox_vm_qemu.a {"balloon": 0}`), stateOf("telmate/proxmox", `proxmox_vm_qemu.a {"ciupgrade": false}`)
	vm := func(body string) string { return block("proxmox_vm_qemu", "a", body) }
	disk := func(body string) string { return vm(`disk {; type = "scsi"; size = "1G"; ` + body + "; }") }
	formats := block("@vm", "a", `disk {; interface = "scsi1"; file_format = "qcow2"; }; disk {; interface = "scsi0"; file_format = "qcow2"; }`)
	checkAll(t, map[string]conversion{
		"no balloon":       {vm(""), early, []string{"!balloon"}},
		"balloon of 0":     {vm("balloon = 0"), early, []string{"!balloon"}},
		"computed balloon": {vm("balloon = var.a"), early, []string{"balloon_mib = provider::proxmox::nullif(var.a, 0)"}},
		"recent balloon":   {vm(""), recent, []string{"balloon_mib = 0"}},
		"flags of 0":       {disk(`backup = 0; replicate = "0"`), early, []string{"scsi0 = { size_gib = 1, iothread = false }"}},
		"flags of 1":       {disk("backup = 1; replicate = 1"), early, []string{"backup = true, replicate = true"}},
		"computed flags":   {disk("backup = var.a; replicate = var.b"), early, []string{`nullif(var.a, 0, "0") == null ? null`, "var.b)) ? true : null"}},
		"no backup":        {disk("backup = false"), early, []string{"backup = false"}},
		"container":        {text: block("proxmox_lxc", "a", `rootfs { replicate = false }; mountpoint {; slot = 0; replicate = false; backup = false; }`), want: []string{"!replicate", "backup = false"}},
		"format": {
			formats, stateOf("bpg/proxmox", `@vm.a {"disk": [{"interface": "scsi0", "file_format": "raw"}, {"interface": "scsi1", "file_format": "qcow2"}]}`),
			[]string{`scsi1 = { format = "qcow2"`, "scsi0 = { storage", "differs: disk.file_format: dropped: the disk is raw"},
		},
	})
}

func TestAgentOfATemplateCounts(t *testing.T) {
	const answers, silent = `@vm.a {"ipv4_addresses": [["127.0.0.1"], ["10.0.0.2"]]}`, `@vm.a {"ipv4_addresses": []}`
	clone := block("@vm", "a", "clone { vm_id = 9000 }") + output("o", "[@vm.a.ipv4_addresses[1][0], @vm.a.mac_addresses]")
	reported := []string{"differs: an apply no longer waits", `!wait_for = "addresses" }`, "!00:00"}
	checkAll(t, map[string]conversion{
		"all answer":  {clone, stateOf("bpg/proxmox", answers), []string{`wait_for = "addresses" }`, `concat(["00:00:00:00:00:00"]`, "!no longer waits"}},
		"some answer": {clone, stateOf("bpg/proxmox", answers, silent), reported},
		"no state":    {clone, "", reported},
	})
}

func TestReferenceKeepsAnEmptyValue(t *testing.T) {
	outputs := output("p", "proxmox_vm_qemu.a.pool") + output("c", "proxmox_vm_qemu.a.vcpus")
	checkAll(t, map[string]conversion{
		"empty": {text: "variable \"a\" { default = \"\" }\n" + block("proxmox_vm_qemu", "a", "pool = var.a; vcpus = 0") + outputs, want: []string{
			`try(coalesce(proxmox_vm.a.pool), "")`, "try(coalesce(proxmox_vm.a.cpu.vcpus), 0)",
		}},
		"set": {text: block("proxmox_vm_qemu", "a", `pool = "a"; vcpus = 2`) + outputs, want: []string{"= proxmox_vm.a.pool", "= proxmox_vm.a.cpu.vcpus"}},
	})
}

func TestDifferentNewGuestsAreReported(t *testing.T) {
	const image = `node_name = "a"; datastore_id = "b"; content_type = "iso"; `
	checkAll(t, map[string]conversion{
		"early clone":       {block("proxmox_vm_qemu", "a", `clone = "a"`), stateOf("telmate/proxmox", "proxmox_vm_qemu.a {}"), []string{"differs: a new clone keeps its template's display"}},
		"legacy boot order": {text: block("proxmox_vm_qemu", "a", `boot = "nc"`), want: []string{"differs: boot: the legacy"}},
		"computed devices":  {text: block("@vm", "a", "disk { interface = var.a }"), want: []string{"differs: boot_order:"}},
		"compressed image":  {text: block("@download_file", "a", image+`url = "a.raw.gz"; decompression_algorithm = "gz"`), want: []string{"differs: content_type: a compressed"}},
		"plain image":       {text: block("@download_file", "a", image+`url = "a.raw"`), want: []string{"!differs:"}},
	})
}
