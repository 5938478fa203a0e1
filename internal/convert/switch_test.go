package convert_test

import (
	"fmt"
	"strings"
	"testing"
)

func bpgText(text string) string {
	return strings.ReplaceAll(text, "@", "proxmox_virtual_environment_")
}

func output(name, value string) string {
	return bpgText(fmt.Sprintf("output %q { value = %s }\n", name, value))
}

func calling(name, source, arguments string) string {
	return fmt.Sprintf("module %q {\nsource = %q\n%s\n}\n", name, source, strings.ReplaceAll(arguments, "; ", "\n"))
}

// stateOf returns a state with one instance of each resource, which is "[module.]address attributes".
func stateOf(source string, resources ...string) string {
	for i, each := range resources {
		address, attributes, _ := strings.Cut(bpgText(each), " ")
		names := strings.Split(address, ".")
		n := len(names)
		resources[i] = fmt.Sprintf(`{"mode": "managed", "module": %q, "type": %q, "name": %q, "provider": %q, "instances": [{"attributes": %s}]}`,
			strings.Join(names[:n-2], "."), names[n-2], names[n-1], source, strings.ReplaceAll(attributes, "%", "@"))
	}
	return `{"version": 4, "resources": [` + strings.Join(resources, ",") + "]}"
}

func TestModuleIsNotFittedToItsCallers(t *testing.T) {
	t.Parallel()
	got := run(t, tree{
		"main.tf": requiring("bpg/proxmox") + calling("first", "./m", `id = 20001; address = "10.0.0.5/24"`),
		"m/main.tf": requiring("bpg/proxmox") + "variable \"id\" {}\nvariable \"address\" {}\nvariable \"make_template\" { default = false }\nvariable \"with_nic\" { default = true }\n" +
			block("@vm", "v", `vm_id = var.id; name = "v"; template = var.make_template; network_device { enabled = var.with_nic }; `+
				`initialization {; ip_config {; ipv4 { address = var.address }; }; }`),
	}, options(stateOf("bpg/proxmox", `module.first.@vm.v {"id": "20001", "template": false}`)))
	expect(t, got.files["m/main.tf"], "network = var.with_nic != false ? {", "vm_ip(var.address, null)", "precondition { condition = var.make_template != true")
	expect(t, got.report, "note: template: nothing sets it, and a precondition now rejects a value", "!to do")
}

func TestOnlyArgumentsThatAreSetAreLeftToDo(t *testing.T) {
	t.Parallel()
	const variable = "variable \"restore\" { default = false }\n"
	container := block("proxmox_lxc", "c", "vmid = 100; restore = var.restore; lifecycle { prevent_destroy = true }")
	for name, c := range map[string]struct {
		files       tree
		state, want string
	}{
		"nothing":  {files: tree{"main.tf": variable + container}, want: "note: restore: nothing sets it"},
		"tfvars":   {files: tree{"main.tf": variable + container, "prod.tfvars": "restore = true"}, want: "to do: restore"},
		"state":    {files: tree{"main.tf": variable + container}, state: stateOf("telmate/proxmox", `proxmox_lxc.c {"restore": true}`), want: "to do: restore"},
		"caller":   {files: tree{"main.tf": calling("m", "./m", "restore = true"), "m/main.tf": variable + container}, want: "to do: restore"},
		"computed": {files: tree{"main.tf": calling("m", "./m", "restore = other_thing.a.done"), "m/main.tf": variable + container}, want: "to do: restore"},
	} {
		got := run(t, c.files, options(c.state))
		expect(t, got.report, c.want)
		if guarded := strings.Contains(got.files["main.tf"]+got.files["m/main.tf"], "precondition"); guarded != (name == "nothing") {
			t.Errorf("set by %s: there is a precondition: %t", name, guarded)
		}
	}
	got := run(t, tree{"main.tf": "variable \"disks\" { type = list(object({ path = optional(string) })) }\n" +
		block("@vm", "a", `dynamic "disk" {; for_each = var.disks; content { path_in_datastore = disk.value.path }; }`)}, options(""))
	expect(t, got.files["main.tf"], `condition = alltrue([for disk in var.disks : disk.path == null || disk.path == ""])`)
}

func TestTriggersThatTheSwitchFiresAreLeftToDo(t *testing.T) {
	t.Parallel()
	guest := block("@vm", "v", `vm_id = 310; name = "v"; agent { enabled = true }`)
	const fires = "the switch may replace this resource"
	for body, want := range map[string]string{
		`lifecycle { replace_triggered_by = [@vm.v] }`:       "to do: replace_triggered_by: " + fires + ", because it updates proxmox_vm.v",
		`lifecycle { replace_triggered_by = [@vm.v.vm_id] }`: "!replace_triggered_by",
		`triggers_replace = @vm.v.ipv4_addresses`:            "to do: triggers_replace: " + fires,
		`triggers_replace = @vm.v.ipv4_addresses[1][0]`:      "note: triggers_replace: check in the plan",
		`triggers = { ips = local.ips }`:                     "to do: triggers: " + fires,
		`keepers = { ips = module.m.ips }`:                   "to do: keepers: " + fires,
		`triggers_replace = [@vm.v.name]`:                    "!triggers_replace",
		`triggers_replace = [@vm.v.id]`:                      "differs: triggers_replace: it no longer fires if proxmox_vm.v is replaced",
		`input = @vm.v.ipv4_addresses`:                       "!" + fires,
	} {
		got := run(t, tree{
			"main.tf":   guest + block("terraform_data", "a", body) + bpgText("locals { ips = @vm.v.ipv4_addresses }\n") + calling("m", "./m", ""),
			"m/main.tf": guest + output("ips", "@vm.v.ipv4_addresses"),
		}, options(""))
		expect(t, got.report, want)
	}
}

func TestPasswordThatNeedsANewVersionIsReported(t *testing.T) {
	t.Parallel()
	got := run(t, tree{"main.tf": block("@vm", "v", "initialization {; user_account { password = var.password }; }") +
		block("@container", "c", "initialization {; user_account { password = var.password }; }")}, options(""))
	expect(t, got.report, "password: a new value takes effect only if you also change password_wo_version", "password: it is only set when a container is created")
	expect(t, got.files["main.tf"], "# A new secret is only written when this number changes. password_wo_version", "# Only a new container gets this password. password_wo")
	got = run(t, tree{"main.tf": block("@acme_dns_plugin", "a", "data = var.keys")}, options(""))
	expect(t, got.report, "data: a new value takes effect only if you also change data_wo_version")
}

func TestTemplateMayBeGone(t *testing.T) {
	t.Parallel()
	got := run(t, tree{"main.tf": block("proxmox_vm_qemu", "v", `count = 2; clone = "debian-13"`)}, options(""))
	expect(t, got.files["main.tf"], `data "proxmox_template" "v" { name = "debian-13" allow_missing = true }`, "template = data.proxmox_template.v.vmid")
}

func TestDriveOfTheNode(t *testing.T) {
	t.Parallel()
	got := run(t, tree{"main.tf": block("@vm", "v", `vm_id = 120; cdrom { interface = "ide2" }`)}, options(""))
	expect(t, got.report+got.files["main.tf"], `cdrom = { ide2 = { volume_id = "cdrom" } }`, "!to do")
}

func TestDiskFromAFileInISO(t *testing.T) {
	t.Parallel()
	files := tree{"main.tf": requiring("bpg/proxmox") +
		strings.Replace(block("@file", "base", `node_name = "pve1"; datastore_id = "local"; content_type = "iso"; file_name = "noble.img"`), "resource", "data", 1) +
		block("@vm", "v", `vm_id = 340; disk { file_id = data.@file.base.id }`)}
	got := run(t, files, options(""))
	expect(t, got.report, "to do: disk.file_id: a new disk is imported only from the content type import")
	got = run(t, files, options(stateOf("bpg/proxmox", `@vm.v {"id": "340"}`)))
	expect(t, got.report, "to do: disk.file_id: a new disk", "The VMs that exist are kept")
	expect(t, got.files["main.tf"], `import_from = "${data.proxmox_storage.base.name}:${data.proxmox_storage.base.content}/noble.img"`, "!provider = bpg")
}

func TestStoragesOfANode(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		`data.@datastores.a.datastores[*].id`:                            `[for name, storage in data.proxmox_node.a.storages : name]`,
		`[for s in data.@datastores.a.datastores : s.id if s.shared]`:    `storages : { id = name, shared = storage.shared }] : s.id if s.shared]`,
		`data.@datastores.a.datastore_ids`:                               `keys(data.proxmox_node.a.storages)`,
		`data.@datastores.a.datastores[0].space_total`:                   "provider = bpg",
		`values({ a = data.@datastores.a.datastores[0] })[0].space_used`: "provider = bpg",
	} {
		got := run(t, tree{"main.tf": bpgText("data \"@datastores\" \"a\" { node_name = \"pve1\" }\n") + output("o", value)}, options(""))
		expect(t, got.files["main.tf"], want)
	}
}

func TestListsOfDevicesHaveWhatIsRead(t *testing.T) {
	t.Parallel()
	guest := block("proxmox_vm_qemu", "v", `vmid = 100; network { id = 0 }`)
	got := run(t, tree{"main.tf": guest + output("a", "[for n in proxmox_vm_qemu.v.network : n.firewall]") + output("b", "proxmox_vm_qemu.v.vm_state")}, options(""))
	expect(t, got.files["main.tf"], "network : { firewall = nic.firewall }] : n.firewall]", "proxmox_vm.v.status", "!pveconvert")
	got = run(t, tree{"main.tf": guest + output("a", "[for n in proxmox_vm_qemu.v.network : n.novel]")}, options(""))
	expect(t, got.report, "to do: network.novel of proxmox_vm_qemu.v has no counterpart")
}

func TestReadersOfOutputsAreConvertedOrListed(t *testing.T) {
	t.Parallel()
	got := run(t, tree{
		"main.tf": calling("m", "./m", "") + calling("many", "./m", "count = 2"),
		"out.tf": output("node", "module.m.guest.target_node") + output("address", `try(module.m.guest.network[0].ip, "none")`) +
			output("one", "module.many[1].guest.target_node") + output("all", "[for m in module.many : m.guest.target_node]") +
			output("lock", "module.m.lock") + output("vmid", "module.m.vmid"),
		"m/main.tf": block("proxmox_lxc", "c", `vmid = 360; network { ip = "10.0.0.5/24" }`) +
			output("guest", "proxmox_lxc.c") + output("lock", "proxmox_lxc.c.novel") + output("vmid", "proxmox_lxc.c.vmid"),
	}, options(""))
	expect(t, got.files["out.tf"], "module.m.guest.node }", "try(coalesce(module.m.guest.network.net0.ipv4.address,", "module.many[1].guest.node }")
	expect(t, got.report, "out.tf:4: to do: check this reader of module.many: its output guest has changed",
		"out.tf:5: note: check this reader of module.m: its output lock", "!out.tf:1", "!out.tf:2", "!out.tf:3", "!out.tf:6", "!is used as a whole")
}

func TestModuleWithAProviderBlockDeclaresIt(t *testing.T) {
	t.Parallel()
	got := run(t, tree{
		"main.tf": calling("m", "./m", ""),
		"m/main.tf": requiring("bpg/proxmox") + "provider \"proxmox\" { insecure = true }\n" + block("@vm", "v", "vm_id = 320") +
			block("@haresource", "v", `resource_id = "vm:${@vm.v.vm_id}"`),
	}, options(""))
	expect(t, got.files["m/pveconvert.tf"], `provider "bpg"`)
	expect(t, got.files["m/main.tf"], `bpg = { source = "bpg/proxmox" }`)
}

func TestSecondRootOfASharedModule(t *testing.T) {
	t.Parallel()
	shared := requiring("bpg/proxmox") + "variable \"id\" {}\n" + block("@vm", "v", `vm_id = var.id; name = "v"`) +
		block("@user", "u", `user_id = "u"; acl {; path = "/vms/${var.id}"; role_id = "PVEAuditor"; }`) +
		block("@node_firewall", "g", `node_name = "g${var.id}"; enabled = true`)
	root := func(id int, module string) outcome {
		return run(t, tree{"main.tf": requiring("bpg/proxmox") + calling("m", "./m", fmt.Sprint("id = ", id)), "m/main.tf": module}, options(stateOf("bpg/proxmox",
			fmt.Sprintf(`module.m.@vm.v {"id": "%d"}`, id), fmt.Sprintf(`module.m.@node_firewall.g {"node_name": "g%d"}`, id),
			fmt.Sprintf(`module.m.@user.u {"user_id": "u%d", "acl": [{"path": "/vms/%[1]d", "role_id": "PVEAuditor"}]}`, id))))
	}
	first, alone := root(500, shared), root(600, shared)
	second := root(600, first.files["m/main.tf"]+first.files["m/pveconvert.tf"])
	expect(t, second.report, "!to do")
	expect(t, second.files["providers.tf"], "vmid_range = { first = 600, last = 699 }")
	for _, want := range []string{storedImport("module.m.proxmox_acl.u", "u600:PVEAuditor:/vms/600"), storedImport("module.m.proxmox_firewall.g", "node/g600")} {
		expect(t, alone.files["pveconvert.tf"], want)
		expect(t, second.files["pveconvert.tf"], want)
	}
}

func TestTextIsWhatAPersonWouldWrite(t *testing.T) {
	t.Parallel()
	const variables = `variable "guests" {
  type = map(object({ ip = optional(string, "dhcp"), gw = optional(string), size = optional(string, "8G"), tags = optional(list(string), []), swap = optional(number, 1) }))
}
variable "vmid" {
  type = number
  validation { condition = var.vmid >= 100 }
}
variable "disks" { type = list(object({ trim = bool })) }
`
	convert := func(text string) string {
		return run(t, tree{"main.tf": text, "variables.tf": variables}, options("")).files["main.tf"]
	}
	got := convert(block("proxmox_lxc", "c", `for_each = var.guests; tags = join(";", each.value.tags); swap = each.value.swap; rootfs { size = each.value.size }; `+
		`network {; ip = each.value.ip; gw = each.value.gw; }`)) +
		convert(block("@vm", "v", `vm_id = var.vmid; initialization {; dns { servers = [var.server] }; user_account { password = var.generate_a_password ? var.generated : var.given }; }; `+
			`dynamic "disk" {; for_each = var.disks; content {; interface = "scsi${disk.key}"; ssd = true; discard = disk.value.trim ? "on" : "ignore"; }; }; `+
			`description = var.a ? format("%s", "`+strings.Repeat("long ", 20)+`") : "`+strings.Repeat("text ", 20)+`"`))
	expect(t, got, "tags = each.value.tags", "swap_mib = each.value.swap", "size_gib = provider::proxmox::gib(each.value.size)",
		"ipv4 = provider::proxmox::container_ip(each.value.ip, each.value.gw)", "vmid = var.vmid", "servers = [var.server]", `for i, disk in var.disks : "scsi${i}"`,
		"ssd = true", "discard = disk.trim", "locals { v_password = var.generate_a_password ? var.generated : var.given }", `nullif(local.v_password, "")`, "!regex")
	wantShortLines(t, got)
}

func TestValuesThatAFunctionRejectsAreLeftToDo(t *testing.T) {
	t.Parallel()
	got := run(t, tree{"main.tf": "variable \"ip\" { default = \"ip=dhcp,dns=a\" }\n" + block("proxmox_vm_qemu", "v", `ipconfig0 = var.ip; disk {; type = "scsi"; size = "much"; }`)}, options(""))
	expect(t, got.report, "to do: ipconfig0: it has the key dns", "to do: disk.size: this provider's function rejects the value")
}
