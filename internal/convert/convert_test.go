package convert_test

import (
	"strings"
	"testing"
)

func TestReferences(t *testing.T) {
	t.Parallel()
	resources := block("@vm", "a", `count = 2; name = "a"; started = var.on; agent { enabled = true }; cpu { cores = 2 }; network_device { mtu = 9000 }; provisioner "local-exec" { command = self.vm_id }`) +
		block("@container", "c", `vm_id = 100`) + "locals { vms = proxmox_virtual_environment_vm.a }\n"
	for old, want := range map[string]string{
		`@vm.a[0].vm_id`:                            `proxmox_vm.a[0].vmid`,
		`"${@vm.a[@container.c.vm_id].id}"`:         `"${tostring(proxmox_vm.a[proxmox_container.c.vmid].vmid)}"`,
		`"vm:${@container.c.id}"`:                   `"vm:${proxmox_container.c.vmid}"`,
		`tonumber(@container.c.id)`:                 `proxmox_container.c.vmid`,
		`@vm.a[0].ipv4_addresses[7][0]`:             `proxmox_vm.a[0].ipv4_address`,
		`@vm.a[0].network_device[*].mtu`:            `[for slot, nic in proxmox_vm.a[0].network : nic.mtu]`,
		`@vm.a.*.node_name[0]`:                      `proxmox_vm.a.*.node[0]`,
		`@vm.a[*].id`:                               `[for instance in proxmox_vm.a[*] : tostring(instance.vmid)]`,
		`[for vm in @vm.a : vm.cpu[0].cores]`:       `[for vm in proxmox_vm.a : vm.cpu.cores]`,
		`[for vm in local.vms : vm.node_name]`:      `[for vm in local.vms : vm.node]`,
		`[for vm in @vm.a : [for vm in x : vm.id]]`: `[for vm in proxmox_vm.a : [for vm in x : vm.id]]`,
		`one(@vm.a).ipv4_addresses[1][0]`:           `one(proxmox_vm.a).ipv4_address`,
		`"%{for vm in @vm.a}${vm.vm_id}%{endfor}"`:  `"%{for vm in proxmox_vm.a}${vm.vmid}%{endfor}"`,
		`resource.@vm.a[0].vm_id`:                   `proxmox_vm.a[0].vmid`,
		`@vm.a[0].network_device[0].mtu`:            `9000`,
		`length(@vm.a)`:                             `length(proxmox_vm.a)`,
		`@vm.a[0].started`:                          `var.on`,
	} {
		got := run(t, tree{"main.tf": resources, "out.tf": strings.ReplaceAll("output \"o\" { value = "+old+" }\n", "@", "proxmox_virtual_environment_")}, options(""))
		expect(t, got.files["out.tf"], "value = "+want+" }", "!pveconvert")
		expect(t, got.files["main.tf"], "self.vmid")
		if waits := strings.Contains(got.files["main.tf"], "wait_for"); waits != strings.Contains(old, "ipv4") {
			t.Errorf("%s: wait_for is set: %t", old, waits)
		}
	}
	for _, old := range []string{`@vm.a`, `values(@vm.a)`, `local.vms`, `@vm.a[0].memory[0].dedicated`} {
		got := run(t, tree{"main.tf": resources, "out.tf": strings.ReplaceAll("\noutput \"o\" { value = "+old+" }\n", "@", "proxmox_virtual_environment_")}, options(""))
		expect(t, got.report, "out.tf:2: to do")
		expect(t, got.files["out.tf"], "# pveconvert: ")
	}
}

func TestIgnoreChanges(t *testing.T) {
	t.Parallel()
	const disks = `disk { interface = "virtio1" }; dynamic "disk" {; for_each = var.d; content {}; }`
	for _, c := range []struct{ typ, body, old, want, report string }{
		{"@vm", disks, `disk[0].file_id, network_device[1].mac_address`, `disks["virtio1"].import_from, network["net1"].mac_address`, "!ignore_changes"},
		{"@vm", disks, `disk[1].file_id`, `disks`, "note: ignore_changes: disk[1].file_id has become disks"},
		{"@vm", "", `clone, "started", initialization[0].user_data_file_id`, `template, linked_clone, storage, power, cloud_init.custom.user`, "!ignore_changes"},
		{"@vm", "", `initialization[0].user_account, cpu`, `cloud_init.user, cloud_init.ssh_keys, cpu, architecture`, "!ignore_changes"},
		{"@vm", "", `timeout_clone, ipv4_addresses`, ``, "timeout_clone is dropped"},
		{"@vm", "", `novel, name`, `name`, "to do: ignore_changes: novel has no counterpart"},
		{"@container", "", `operating_system[0].template_file_id`, `template`, "!ignore_changes"},
		{"proxmox_vm_qemu", "", `disk, ipconfig0`, `disks, cdrom, cloud_init.drive_slot, cloud_init.drive_storage, cloud_init.interfaces["net0"]`, "!ignore_changes"},
		{"proxmox_vm_qemu", "", `disks[0].scsi[0].scsi1[0].disk[0].size, desc`, `disks["scsi1"].size_gib, description`, "!ignore_changes"},
	} {
		got := run(t, tree{"main.tf": block(c.typ, "a", c.body+"; lifecycle { ignore_changes = ["+c.old+"] }")}, options(""))
		want := "ignore_changes = [" + c.want + "]"
		if c.want == "" {
			want = "!lifecycle"
		}
		expect(t, strings.NewReplacer("[ ", "[", ", ]", "]").Replace(squeeze(got.files["main.tf"])), want)
		expect(t, got.report, c.report)
	}
}

func TestResources(t *testing.T) {
	t.Parallel()
	const stays = "provider = bpg"
	vm := block("@vm", "a", `for_each = var.vms; name = each.key`)
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"unknown argument": {block("@vm", "a", "name = \"a\"; cpu {; novel = [\n1]; }"), []string{"main.tf:9: to do: cpu.novel has no", "# novel = [ # 1]"}},
		"comments":         {block("@vm", "a", "# One.; tags = [; \"a\", # Two.; ]; cpu { /* Three. */ }; migrate = true # Four.; // Five."), []string{"# One. tags", "Two", "Three", "!Four", "Five"}},
		"rule with an unknown condition": {
			block("@firewall_options", "a", "vm_id = 100") + block("@firewall_rules", "a", `vm_id = 100; rule {; action = "ACCEPT"; novel = 1; }`),
			[]string{`_options" "a" { ` + stays, `_rules" "a" { ` + stays, `!"proxmox_firewall"`, "!removed {"},
		},
		"two lists of rules": {block("@firewall_rules", "a", "") + block("@firewall_rules", "b", ""), []string{"several lists", `!"proxmox_firewall"`}},
		"repeated rules":     {block("@cluster_firewall", "a", "") + block("@firewall_rules", "b", "for_each = var.x"), []string{"not repeated together", `!"proxmox_firewall"`}},
		"cluster's firewall": {block("@cluster_firewall", "a", "enabled = true"), []string{"foreign = true", "to do: proxmox_firewall.a must be imported"}},
		"snippet":            {block("@file", "a", `content_type = "snippets"`) + block("@vm", "a", "hook_script_file_id = @file.a.id"), []string{stays, "_file.a.id"}},
		"template": {block("@vm", "a", "template = true; vm_id = 150") + block("@vm", "b", "vm_id = 101"), []string{
			`"proxmox_template" "a"`, "template_range = { first = 150, last = 150 }", "first = 100, last = 199, except = [150]",
		}},
		"cloned template":     {block("@vm", "a", "template = true; vm_id = 150; clone { vm_id = 100 }"), []string{stays, "!template_range"}},
		"clone":               {block("@vm", "a", "clone { vm_id = 100 }; network_device {}"), []string{`drop_inherited = ["network"]`, "vlan = 0"}},
		"Ceph pool":           {block("proxmox_ceph_pool", "a", `erasure_coding = "k=4,m=2"`), []string{`"proxmox_ceph_pool" "a" { erasure_coding = { k = "4", m = "2" }`, "!moved {"}},
		"unknown type":        {block("@novel", "a", "x = @vm.a.vm_id") + block("@vm", "a", ""), []string{stays, "x = proxmox_vm.a.vmid"}},
		"HA of each guest":    {vm + block("@haresource", "a", `for_each = @vm.a; resource_id = "vm:${each.value.vm_id}"`), []string{`ha = { state = "started" }`, "removed"}},
		"HA of some guests":   {vm + block("@haresource", "a", `for_each = var.some; resource_id = "vm:${@vm.a[each.key].id}"`), []string{"ha = contains([for key, _ in var.some : key], each.key) ?"}},
		"HA by the same VMID": {block("@vm", "a", "count = 2; vm_id = 100 + count.index") + block("@haresource", "a", `count = 2; resource_id = "vm:${100 + count.index}"`), []string{"ha = {"}},
		"HA of another guest": {block("@haresource", "a", `resource_id = "vm:100"`), []string{stays, "!removed {"}},
		"disk image": {
			block("@download_file", "a", `content_type = "iso"; url = "https://example.com/noble.img"`),
			[]string{`content = "import"`, `file_name = "noble.qcow2"`, "removed", "!moved { from = proxmox_virtual_environment_download_file.a to", "assumed to be qcow2"},
		},
		"equal names": {block("@vm", "a", "") + block("proxmox_cloned_vm", "a", "") + block("proxmox_vm", "a", ""), []string{"proxmox_vm.a_2 ", "proxmox_vm.a_3 ", "proxmox_vm.a_pve "}},
		"import":      {vm + "import {\n to = proxmox_virtual_environment_vm.a[\"x\"]\n id = \"pve1/100\"\n}\n", []string{"to do: unless this import was applied", `# id = "pve1/100"`}},
		"data source": {
			"data \"proxmox_virtual_environment_node\" \"a\" {}\noutput \"o\" { value = data.proxmox_virtual_environment_node.a.cpu_model }\n",
			[]string{stays, "data.proxmox_virtual_environment_node.a.cpu_model"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, tree{"main.tf": requiring("bpg/proxmox") + c.text}, options(""))
			expect(t, got.report+got.files["main.tf"]+got.files["pveconvert.tf"]+got.files["providers.tf"], c.want...)
		})
	}
}

func TestState(t *testing.T) {
	t.Parallel()
	const state = `{"version": 4, "resources": [
	  {"mode": "managed", "type": "proxmox_vm_qemu", "name": "a", "provider": "HOST/telmate/proxmox", "instances": [
	    {"index_key": 0, "attributes": {"id": "pve1/qemu/120", "clone_id": 200, "scsihw": "pvscsi"}},
	    {"index_key": 1, "status": "tainted", "attributes": {"id": "pve1/qemu/290"}}]},
	  {"mode": "managed", "type": "proxmox_lxc", "name": "gone", "instances": [{"attributes": {"id": "pve1/lxc/130"}}]},
	  {"mode": "managed", "module": "module.m[\"a.b\"]", "type": "proxmox_pool", "name": "p", "instances": [{"attributes": {"poolid": "lab"}}]}]}`
	files := tree{
		"main.tf":   requiring("Telmate/proxmox") + "provider \"proxmox\" {}\nmodule \"m\" { source = \"./m\" }\n" + block("proxmox_vm_qemu", "a", `count = 2; ciuser = "ann"`),
		"m/main.tf": requiring("Telmate/proxmox") + block("proxmox_pool", "p", `poolid = "lab"`),
	}
	got := run(t, files, options(state))
	expect(t, got.files["main.tf"], "first = 100, last = 399, except = [200]", "!scsi_controller", "!upgrade", `provider "telmate"`)
	expect(t, got.report, "proxmox_vm_qemu.a[1] is tainted", "to do: the state has proxmox_lxc.gone")
	expect(t, got.files["m/pveconvert.tf"], "moved { from = proxmox_pool.p to = proxmox_pool.p_pve }")

	got = run(t, files, options(strings.Replace(state, "HOST", "registry.opentofu.org", 1)))
	expect(t, got.files["m/pveconvert.tf"], "removed { from = proxmox_pool.p", "!import")
	expect(t, got.files["pveconvert.tf"], `import { to = module.m["a.b"].proxmox_pool.p_pve id = "lab" }`)
}

func TestSlotsFromTheState(t *testing.T) {
	t.Parallel()
	const state = `{"version": 4, "resources": [
	  {"mode": "managed", "type": "TYPE", "name": "a", "instances": [{"attributes": {"disk": [{"slot": 2}, {"slot": 0, "interface": "sata3"}]}}]}]}`
	for typ, c := range map[string][2]string{
		"proxmox_vm_qemu": {`disk { type = "scsi" }; disk { type = "virtio" }`, "disks = { scsi2 = { iothread = false }, virtio0 = { iothread = false } }"},
		"proxmox_virtual_environment_vm": {
			`dynamic "disk" {; for_each = var.d; content {}; }; lifecycle { ignore_changes = [disk[1].size] }`, `[disks["sata3"].size_gib]`,
		},
	} {
		expect(t, run(t, tree{"main.tf": block(typ, "a", c[0])}, options(strings.Replace(state, "TYPE", typ, 1))).files["main.tf"], c[1])
	}
}

func TestProviderAliases(t *testing.T) {
	t.Parallel()
	child := "terraform {\n required_providers {\n pve = { source = \"bpg/proxmox\", configuration_aliases = [pve.site] }\n }\n}\n"
	got := run(t, tree{
		"main.tf": requiring("bpg/proxmox") + `provider "proxmox" { alias = "west" }
module "vm" {
  source    = "./vm"
  providers = { pve.site = proxmox.west }
}
module "file" {
  source    = "./file"
  providers = { pve.site = proxmox.west }
}
`,
		"vm/main.tf":   child + block("@vm", "a", "provider = pve.site"),
		"file/main.tf": child + block("@file", "a", "provider = pve.site; source_raw {}"),
	}, options(""))
	expect(t, got.files["main.tf"], `provider "proxmox" { alias = "west"`, `provider "bpg" { alias = "west" }`,
		`"./vm" providers = { proxmox.site = proxmox.west }`, `"./file" providers = { proxmox.site = proxmox.west, pve.site = bpg.west }`)
	expect(t, got.files["vm/main.tf"], "[proxmox.site]", "provider = proxmox.site", "!bpg")
	expect(t, got.files["file/main.tf"], "[pve.site]", "provider = pve.site")
}

func TestBothProviders(t *testing.T) {
	t.Parallel()
	got := run(t, tree{"main.tf": `terraform {
  required_providers {
    proxmox = { source = "example/proxmox", version = "~> 2.9" }
    ve      = { source = "bpg/proxmox" }
  }
}
provider "proxmox" { pm_api_url = "a" }
provider "ve" { endpoint = "b" }
` + block("proxmox_vm_qemu", "a", `ciuser = "ann"; clone = "debian"`) + block("@pool", "a", "provider = ve")}, options(""))
	expect(t, got.files["main.tf"], `telmate = { source = "example/proxmox", version = "~> 2.9" }`, `ve = { source`, `endpoint = "a"`, `!endpoint = "b"`,
		"!provider = ", "!upgrade", `data "proxmox_template" "a" { name = "debian" allow_missing = true }`)
	expect(t, got.report, "use the other one's connection")
}
