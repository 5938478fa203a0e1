package convert_test

import (
	"strings"
	"testing"
)

// conversion is a main.tf, and what its report and its new files have.
type conversion struct {
	text, state string
	want        []string
}

func checkAll(t *testing.T, cases map[string]conversion) {
	t.Helper()
	t.Parallel()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, tree{"main.tf": c.text}, options(c.state))
			expect(t, got.report+got.files["main.tf"]+got.files["pveconvert.tf"], c.want...)
		})
	}
}

func TestDifferentEditsAreReported(t *testing.T) {
	const disks = `dynamic "disk" {; for_each = var.d; content {; interface = disk.key; import_from = disk.value; }; }`
	file, raw := snippet("u", `source_file { path = "a" }`), snippet("v", `source_raw { data = "a" }`)
	checkAll(t, map[string]conversion{
		"image": {text: block("@vm", "a", `disk { import_from = var.a }; lifecycle { prevent_destroy = true }`), want: []string{
			`prevent_destroy = true ignore_changes = [ disks["scsi0"].import_from,`, "!replaces:",
		}},
		"image of a newer type": {text: block("@cloned_vm", "a", `disk = { sata1 = { import_from = var.a } }`), want: []string{`[ disks["sata1"].import_from,`}},
		"ignored disks":         {text: block("@vm", "a", disks+`; lifecycle { ignore_changes = [disk] }`), want: []string{"ignore_changes = [disks]", "!replaces:"}},
		"computed slot":         {text: block("@vm", "a", disks), want: []string{"differs: disk.import_from: the slot is computed, so a new image in any slot"}},
		"slot in the state": {
			text: block("@vm", "a", disks), state: stateOf("bpg/proxmox", `@vm.a {"disk": [{"interface": "sata1", "import_from": "a"}, {"interface": "sata2"}]}`),
			want: []string{`[ disks["sata1"].import_from,`, `a slot other than "sata1" makes each plan warn`, "!sata2"},
		},
		"file and text": {text: file + raw + vmWithUserData("var.a ? @file.u.id : @file.v.id", ""), want: []string{"!replaces:", "ignore_changes = [ seed.user_data,"}},
		"replaced there": {text: block("@container", "a", `node_name = "a"; pool_id = "b"; disk { datastore_id = "c" }; lifecycle { ignore_changes = [pool_id] }`), want: []string{
			"differs: a change of node_name, disk.datastore_id no longer replaces",
		}},
		"as before":     {text: block("@vm", "a", `node_name = "a"; migrate = true; reboot_after_update = true`), want: []string{"!differs:"}},
		"cloud-init":    {text: block("@vm", "a", `reboot_after_update = true; initialization {}`), want: []string{`set reboot = "auto-cloud-init"`}},
		"no reboot":     {text: block("@vm", "a", `reboot_after_update = false; initialization {}`), want: []string{"!pending"}},
		"replaces here": {text: block("proxmox_lxc", "a", `unprivileged = true; start = true`), want: []string{"differs: unprivileged: a change now needs a new guest", "!now started"}},
		"start":         {text: block("proxmox_lxc", "a", ""), want: []string{"differs: a new container is now started"}},
		"computed kind of disk": {text: block("proxmox_vm_qemu", "a", `clone = "a"; disk {; slot = "scsi0"; type = var.kind; storage = "a"; size = "8G"; }`), want: []string{
			`var.kind == "cloudinit" ? [] : ["cloud_init"]`, "!dropped", "!replaces: clone",
		}},
		"protected snippet": {text: snippet("u", `source_raw { data = "a" }; lifecycle { prevent_destroy = true }`) + vmWithUserData("@file.u.id", ""), want: []string{"differs: prevent_destroy"}},
		"members of a set":  {text: block("@firewall_ipset", "s", "for_each = var.a; name = each.key") + output("o", `@firewall_ipset.s["a"].cidr`), want: []string{"to do: cidr of"}},
		"defaults on a clone": {text: block("@vm", "a", `bios = var.a; keyboard_layout = "en-us"; scsi_hardware = "pvscsi"; clone { vm_id = 1 }`) + output("o", "@vm.a.bios"), want: []string{
			`nullif(var.a, "seabios")`, "keyboard = null", `scsi_controller = "pvscsi"`, `coalesce(proxmox_vm.a.bios, "seabios")`,
		}},
		"generated key": {text: block("@storage_pbs", "a", "generate_encryption_key = true"), want: []string{"to do: generate_encryption_key: the storage keeps its key"}},
		"DHCP":          {text: block("@firewall_options", "a", "vm_id = 100"), want: []string{"dhcp = false"}},
		"read tags":     {text: block("@vm", "a", "tags = var.a; clone { vm_id = 1 }") + output("o", "@vm.a.tags"), want: []string{"coalesce(proxmox_vm.a.tags, [])"}},
		"some tags":     {text: block("@vm", "a", `tags = concat(["a"], var.a); clone { vm_id = 1 }`), want: []string{`tags = concat(["a"], var.a)`}},
		"address with or without a seed": {
			text: raw + vmWithUserData("var.a ? @file.v.id : null", "") + output("o", "@vm.a.initialization[0].ip_config[0].ipv4[0].gateway"),
			want: []string{"try(proxmox_vm.a.seed.interfaces.net0.ipv4.gateway, proxmox_vm.a.cloud_init.interfaces", "differs: initialization: a VM that gets its first snippet"},
		},
	})
}

func TestNoGuestIsReplacedForANewSource(t *testing.T) {
	t.Parallel()
	guests := randomID + block("@vm", "a", "clone { vm_id = "+generated+" }") + block("@vm", "b", "vm_id = 100") +
		block("@container", "c", "operating_system { template_file_id = var.image }")
	for _, text := range []string{guests, block("proxmox_vm_qemu", "a", `clone = "base"`) + block("proxmox_lxc", "b", "ostemplate = var.image")} {
		got := run(t, tree{"main.tf": text}, options(""))
		expect(t, got.files["main.tf"], "!replace", "!ignore_changes")
		if count := strings.Count(got.report, "a new template or image no longer replaces a guest"); count != 1 {
			t.Errorf("the report says it %d times:\n%s", count, got.report)
		}
	}
}

func TestStopOnDestroyAffectsOnlyTheDestroy(t *testing.T) {
	const atOnce = `on_destroy = { shutdown_timeout = "0s" }`
	checkAll(t, map[string]conversion{
		"VM":           {text: block("@vm", "a", "stop_on_destroy = true"), want: []string{atOnce, "!stop ="}},
		"newer type":   {text: block("@cloned_vm", "a", "stop_on_destroy = true"), want: []string{atOnce, "!stop ="}},
		"with timeout": {text: block("@vm", "a", "stop_on_destroy = true; timeout_shutdown_vm = 300"), want: []string{atOnce, `stop = { shutdown_timeout = "300s" }`}},
		"off":          {text: block("@vm", "a", "stop_on_destroy = false"), want: []string{"!shutdown_timeout"}},
	})
}

func TestRefusedEditsAreReported(t *testing.T) {
	const disk = `disk { datastore_id = "a" }`
	checkAll(t, map[string]conversion{
		"key":          {text: block("@vm", "a", "for_each = var.a; vm_id = each.value"), want: []string{"differs: a plan now fails if a guest gets another key"}},
		"free VMID":    {text: block("@vm", "a", "for_each = var.a"), want: []string{"!now fails"}},
		"counted VMID": {text: block("@vm", "a", "count = 2; vm_id = 100 + count.index"), want: []string{"!now fails"}},
		"replication":  {text: block("@vm", "a", "vm_id = 100") + block("@replication", "r", `id = "100-0"; target = "pve2"`), want: []string{"differs: a plan now fails if a replicated"}},
		"TPM":          {text: block("@vm", "a", "tpm_state {}"), want: []string{"differs: a plan now fails if it moves"}},
		"container":    {text: block("@container", "a", disk), want: []string{"differs: a plan now fails if a volume of a running container"}},
		"ignored":      {text: block("@container", "a", disk+"; lifecycle { ignore_changes = all }"), want: []string{"!now fails"}},
	})
}

func TestNothingStaysWithBPG(t *testing.T) {
	named := snippet("u", `for_each = var.vms; source_raw {; data = "a"; file_name = "${each.key}.yaml"; }`) + vmWithUserData(`@file.u["a"].id`, "")
	aliases := block("@firewall_alias", "n", `for_each = var.nets; name = each.key; cidr = each.value`)
	stored := strings.Replace(stateOf("bpg/proxmox", `@firewall_alias.n {}`), `{"attributes": {}}`, `{"index_key": "a"}, {"index_key": "b"}`, 1)
	cases := map[string]conversion{
		"file name": {text: named + output("o", `[for f in @file.u : f.file_name]`), want: []string{
			`[for f in local.u_file : f.file_name]`, `key => { id = "local:snippets/${key}.yaml", file_name = "${key}.yaml" }`, "differs: the output still names", "!sensitive",
		}},
		"aliases": {text: aliases, state: stored, want: []string{
			"count = length(var.nets) > 0 ? 1 : 0", "for key, value in var.nets : lower(key) => value", "!import {",
		}},
		"aliases beside options": {text: block("@cluster_firewall", "c", "enabled = true") + aliases, state: stored, want: []string{"!import {", "aliases = {", "!count", "differs: a change of the enabled firewall"}},
		"optional options": {text: block("@cluster_firewall", "c", "count = var.on ? 1 : 0; enabled = true") + aliases, state: stored, want: []string{
			"count = var.on || length(var.nets) > 0 ? 1 : 0", "options = var.on ? { enabled = true } : null", "!import {",
		}},
		"alias in a rule": {text: aliases + block("@firewall_rules", "g", `container_id = 100; rule { source = @firewall_alias.n["a"].name }`), state: stored, want: []string{
			`local.n_firewall_alias["a"].name`, "key => { id = key, name = key }", "depends_on = [proxmox_firewall.n]",
		}},
		"replication of some": {
			text: "variable \"jobs\" { type = map(string) }\n" + block("@vm", "a", "for_each = var.vms; vm_id = 100") +
				block("@replication", "r", `for_each = var.jobs; id = "${@vm.a[each.key].vm_id}-0"; target = each.value; type = "local"; disable = true`),
			want: []string{"each.key) ? { (var.jobs[each.key]) = { enabled = false } } : null", "removed { from = proxmox_virtual_environment_replication.r"},
		},
		"two jobs": {
			text: block("@vm", "a", "vm_id = 100") + block("@replication", "r", `id = "100-0"; target = "pve2"`) + block("@replication", "s", `id = "${@vm.a.id}-1"; target = "pve3"; rate = 5`),
			want: []string{"pve2 = {}", "pve3 = { rate_mbps = 5 }"},
		},
		"a job for each target": {
			text: block("@container", "a", "vm_id = 100") + block("@replication", "r", `for_each = var.to; id = "${@container.a.id}-${each.value}"; target = each.key`),
			want: []string{"replication = { for key, value in var.to : key => {} }"},
		},
		"template without an instance": {
			text: block("@vm", "t", "count = var.n; vm_id = var.id; template = true") + block("@vm", "a", "vm_id = 100"), state: stateOf("bpg/proxmox", `@vm.a {"id": "100"}`),
			want: []string{`"proxmox_template" "t"`, "differs: before you create this template"},
		},
		"LUN": {
			text: block("@vm", "a", `vm_id = 100; disk {; datastore_id = "san"; path_in_datastore = "0.0.1.scsi-36"; file_format = "raw"; size = 9; }`),
			want: []string{`scsi0 = { lun = "san:0.0.1.scsi-36", iothread = false }`},
		},
		"storages": {
			text: block("@storage_pbs", "a", `encryption_key = file("a"); generate_encryption_key = false`) + block("@storage_nfs", "b", "snapshot_as_volume_chain = true"),
			want: []string{"encryption_key_wo =", "encryption_key_wo_version =", "nfs = { snapshot_as_volume_chain = true }"},
		},
		"certificate": {
			text:  block("@acme_certificate", "c", `node_name = "pve1"; account = "a"; domains = [{ domain = "a.test" }]; force = false`),
			state: stateOf("bpg/proxmox", `@acme_certificate.c {"node_name": "pve1"}`),
			want:  []string{`acme = { account = "a", domains = [{ domain = "a.test" }] }`, `to = proxmox_certificate.c id = "pve1"`},
		},
	}
	for name, c := range cases {
		c.want = append(c.want, "!to do", "!provider = bpg")
		cases[name] = c
	}
	checkAll(t, cases)
}

func TestCommentsStayWithTheirLines(t *testing.T) {
	vm := func(body string, want ...string) conversion {
		return conversion{text: block("@vm", "a", body), want: want}
	}
	checkAll(t, map[string]conversion{
		"second argument of a row": vm(`name = "a"; timeout_shutdown_vm = 300 # A.`, `name = "a" stop = { # A. shutdown_timeout`),
		"lifecycle": vm("# A.; lifecycle {; ignore_changes = [; # B.; tags, # C.; started, # D.; timeout_clone, # E.; # F.; ]; }",
			"# A. lifecycle { ignore_changes = [ # B. tags, # C. power, # D. # F. ] } }"),
		"Terraform's own":           vm(`count = 2 # A.; # B.; depends_on = [a.b]; # C.; provisioner "x" {}`, "# A. count", "# B. depends_on", "# C. provisioner"),
		"dropped":                   vm("# A.; ; # B.; migrate = true # C.; name = \"a\"", `{ # A. name = "a"`, "!# B.", "!# C.", "!needed"),
		"code above a dropped line": vm(`# bios = "ovmf"; migrate = true; name = "a"`, `# bios = "ovmf" name = "a"`),
		"slot":                      vm(`disk {; interface = "scsi1" # A.; size = 1; # B.; }`, "# A. scsi1 = { size_gib = 1 # B."),
		"loop":                      vm(`dynamic "network_device" {; # A.; for_each = var.a; content {; model = "a" # B.; }; }`, "# A. network =", "# B. model"),
		"part":                      {text: block("@vm", "a", "vm_id = 100") + "# A.\n" + block("@haresource", "a", `resource_id = "vm:100"`), want: []string{"# A. ha = {", "!} } # A."}},
	})
}

func TestCommentsStayWithTheirBlocks(t *testing.T) {
	const devices = `dynamic "network_device" {; for_each = var.a; content {}; }`
	disk := func(slot string) string {
		return "# " + slot + `.; dynamic "` + slot + `" {; for_each = var.a ? [1] : []; content {; disk { size = 1 }; }; }; `
	}
	checkAll(t, map[string]conversion{
		"fixed and dynamic": {text: block("@vm", "a", "# A.; network_device {}; # B.; "+devices), want: []string{"# A. net0 =", "}, # B. { for"}},
		"optional disks": {text: block("proxmox_vm_qemu", "a", "# A.; disks {; scsi {; "+disk("scsi0")+disk("scsi1")+"}; }"), want: []string{
			"# A. disks = merge( # scsi0. var.a ? { scsi0", "# scsi1. var.a ? { scsi1",
		}},
		"disabled":    {text: block("@vm", "a", `watchdog {; enabled = false # A.; }; name = "a"`), want: []string{"!# A.", "!needed"}},
		"dropped":     {text: requiring("bpg/proxmox") + "provider \"proxmox\" {\nssh {\nagent = true # A.\n}\ninsecure = true\n}\n", want: []string{"!# A.", "!is not needed"}},
		"requirement": {text: strings.Replace(requiring("bpg/proxmox"), "source", "\n# A.\nsource", 1) + block("@vm", "a", ""), want: []string{"# A. # Needed until"}},
	})
}
