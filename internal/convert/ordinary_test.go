package convert_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/convert"
)

const grants = `dynamic "acl" {; for_each = var.x; content {; path = acl.key; role_id = acl.value; }; }`

func TestDynamicACLsAreImportedUnderTheirKeys(t *testing.T) {
	t.Parallel()
	const (
		stored = `{"group_id": "g", "acl": [{"path": "/vms", "role_id": "R"}, {"path": "/", "role_id": "S"}]}`
		fixed  = `; acl {; path = "/"; role_id = "S"; propagate = true; }`
	)
	for name, c := range map[string]struct{ head, key, prefix, principal string }{
		"one":      {"", "null", "", "g"},
		"for_each": {"for_each = { a = 1 }", `"a"`, "a:", "g[each.value.owner]"},
		"count":    {"count = 1", "0", "0:", "g[each.value.owner]"},
		"optional": {"count = var.x != null ? 1 : 0", "0", "", "g[0]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			state := strings.Replace(stateOf("bpg/proxmox", "module.m.@group.g "+stored), `{"attributes"`, `{"index_key": `+c.key+`, "attributes"`, 1)
			files := tree{"main.tf": requiring("bpg/proxmox") + calling("m", "./m", ""), "m/main.tf": block("@group", "g", c.head+`; group_id = "g"; `+grants+fixed)}
			got := run(t, files, options(state))
			expect(t, got.report, "!to do")
			expect(t, got.files["m/main.tf"], `principal = "@${proxmox_group.`+c.principal+`.name}"`)
			converted := got.files
			converted["main.tf"] = files["main.tf"]
			imports := got.files["pveconvert.tf"]
			delete(converted, "pveconvert.tf")
			secondRoot := run(t, converted, options(state)).files["pveconvert.tf"]
			forEach := bodyOf(t, strings.ReplaceAll(got.files["m/main.tf"], "range(1)", "[0]")).Blocks[1].Body.Attributes["for_each"].Expr
			entries, _ := valueOf(t, forEach, `{ "/vms" = "R" }`).(map[string]any)
			for key, propagates := range map[string]bool{"R:/vms": false, "S:/": true} {
				want := storedImport(`module.m.proxmox_acl.g["`+c.prefix+key+`"]`, "@g:"+key)
				expect(t, imports, want)
				expect(t, secondRoot, want)
				if entry, _ := entries[c.prefix+key].(map[string]any); len(entries) != 2 || entry["propagate"] != propagates {
					t.Errorf("the instances are %v, want %s with propagate = %t", entries, c.prefix+key, propagates)
				}
			}
		})
	}
}

func TestOrdinaryCodeLeavesNothingToDo(t *testing.T) {
	cases := map[string]conversion{
		"acl blocks without a state": {text: block("@user", "u", `user_id = "u"; `+grants), want: []string{
			`to = proxmox_acl.u[each.key] id = "${proxmox_user.u.user_id}:${each.value.role}:${each.value.path}"`,
		}},
		"ignored acl blocks": {
			block("@user", "u", `user_id = "u"; lifecycle { ignore_changes = [acl] }; `+grants), stateOf("bpg/proxmox", `@user.u {"acl": [{"path": "/other"}]}`),
			[]string{"to = proxmox_acl.u[each.key]", "!/other", "differs: ignore_changes no longer covers the acl blocks", "!nothing here can differ"},
		},
		"ignored acl without blocks": {text: block("@user", "u", `user_id = "u"; lifecycle { ignore_changes = [acl] }`), want: []string{"acl is dropped", "!differs: ignore"}},
		"computed object": {
			text:  "variable \"m\" {\ntype = object({ size = number, balloon = optional(number) })\ndefault = null\n}\n" + block("@cloned_vm", "a", `name = "a"; memory = var.m`),
			state: stateOf("bpg/proxmox", `@cloned_vm.a {"id": 100}`), want: []string{"memory = var.m != null ? { mib = var.m.size, balloon_mib = var.m.balloon } : null"},
		},
		"digest": {
			"variable \"d\" { default = null }\n" + block("@acme_dns_plugin", "a", `plugin = "a"; digest = var.d`), stateOf("bpg/proxmox", `@acme_dns_plugin.a {"digest": "1f"}`),
			[]string{"!digest ="},
		},
		"domains": {
			block("@acme_certificate", "c", `for_each = var.x; node_name = each.key; domains = each.value`) + output("o", `{ for k, c in @acme_certificate.c : k => c.domains }`),
			stateOf("bpg/proxmox", `@acme_certificate.c {"node_name": "a"}`),
			[]string{"k => tolist(c.acme.domains)"},
		},
	}
	for name, c := range cases {
		c.want = append(c.want, "!to do", "!provider = bpg")
		cases[name] = c
	}
	checkAll(t, cases)
}

func TestWhatStaysIsExplainedTruly(t *testing.T) {
	const spare = `source_raw {; data = "a"; file_name = "spare.yaml"; }`
	checkAll(t, map[string]conversion{
		"unused snippet":  {text: snippet("u", spare), want: []string{"no VM refers to it as cloud-init data"}},
		"named by a text": {text: snippet("u", spare) + vmWithUserData(`"local:snippets/spare.yaml"`, ""), want: []string{"may name its file by an id"}},
		"template": {
			block("@vm", "t", `vm_id = 900; template = true; disk { file_id = "local:iso/a.img" }`), stateOf("bpg/proxmox", `@vm.t {"id": "900", "template": true}`),
			[]string{"stays with bpg/proxmox: disk.file_id: a new disk", "!ignore_changes"},
		},
	})
}

func TestTwinsAreBothConverted(t *testing.T) {
	t.Parallel()
	head := func(line string) string {
		return requiring("bpg/proxmox") + "provider \"proxmox\" {\n" + line + "\n}\n"
	}
	vm := block("@vm", "a", "vm_id = 100")
	got := run(t, tree{"p.tf": head("insecure = true"), "p.tofu": head("insecure = false"), "main.tf": vm + block("@haresource", "a", `resource_id = "vm:100"`)}, options(""))
	expect(t, got.report, "!to do")
	for extension, line := range map[string]string{".tf": "insecure = true", ".tofu": "insecure = false"} {
		expect(t, got.files["p"+extension], line, "vmid_range", "holdfast/proxmox")
		expect(t, got.files["pveconvert"+extension], line, "moved {")
	}

	got = run(t, tree{"providers.tf": "# A.\n", "providers.tofu": "# B.\n", "main.tf": requiring("bpg/proxmox") + vm}, options(""))
	expect(t, got.files["providers.tf"], "# A.", "vmid_range")
	expect(t, got.files["providers.tofu"], "# B.", "vmid_range")

	dir := tree{"a.tf": output("o", "@vm.a.ipv4_addresses"), "a.tofu": "", "main.tf": head("") + block("@vm", "a", "vm_id = 100; agent { enabled = true }")}.write(t)
	result, err := convert.Convert(dir, options(""))
	must(t, err)
	expect(t, result.Findings[0].String(), "a.tf:1: to do: it is not converted, because its .tofu twin needs other changes to main.tf")
}

func TestWholeGuestsInOutputsAreOneToDo(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ dir, inner, middle string }{
		"outside":  {"../m", "@vm.a", "module.m.vms"},
		"wrapped":  {"./m", "{ all = @vm.a }", "module.m.vms"},
		"gathered": {"./m", "@vm.a", "[for m in [module.m] : m.vms]"},
	} {
		dir := tree{
			"root/main.tf":                calling("c", c.dir+"c", "") + output("a", "module.c.vms"),
			"root/" + c.dir + "c/main.tf": calling("m", "../m", "") + output("vms", c.middle),
			"root/" + c.dir + "/main.tf":  block("@vm", "a", "count = 1; vm_id = 100") + output("vms", c.inner),
		}.write(t)
		result, err := convert.Convert(dir+"/root", options(""))
		must(t, err)
		if result.Findings[0].Level != convert.ToDo || result.Findings[1].Level == convert.ToDo {
			t.Errorf("%s: want one to-do:\n%v", name, result.Findings)
		}
	}
}

func TestReadersOfAWholeResourceAreConverted(t *testing.T) {
	t.Parallel()
	got := run(t, tree{
		"main.tf": requiring("bpg/proxmox") + calling("m", "./m", "") + output("a", `module.m.bridges["a"].node_name`) +
			output("b", "[for b in module.m.bridges : b.node_name]"),
		"m/main.tf": block("@network_linux_bridge", "b", `for_each = var.x; node_name = "a"; name = each.key`) +
			output("bridges", "@network_linux_bridge.b") + output("unread", "@network_linux_bridge.b"),
	}, options(stateOf("bpg/proxmox", `module.m.@network_linux_bridge.b {"id": "a:vmbr1", "node_name": "a", "name": "vmbr1"}`)))
	expect(t, got.files["main.tf"], `module.m.bridges["a"].node }`, ": b.node]")
	expect(t, got.report, "!to do: proxmox", "!to do: check")
}

func TestPartsFindTheirGuestsAmongTheSameEntries(t *testing.T) {
	guests := func(name, over string) string {
		return block("@vm", name, "for_each = "+over+"; name = each.key; vm_id = each.value.id")
	}
	ha := func(over string) string {
		return block("@haresource", "h", "for_each = "+over+`; resource_id = "vm:${each.value.id}"; comment = each.value.why`)
	}
	where := func(condition string) string { return "{ for vm in var.vms : vm.name => vm if " + condition + " }" }
	state := func(haKey string) string {
		text := stateOf("bpg/proxmox", `@vm.web {"id": "100"}`, `@haresource.h {"id": "vm:100"}`)
		text = strings.Replace(text, `{"attributes"`, `{"index_key": "a", "attributes"`, 1)
		return strings.Replace(text, `{"attributes"`, `{"index_key": "`+haKey+`", "attributes"`, 1)
	}
	optional := guests("web", where(`var.on && vm.role == "web"`)) + guests("db", where(`var.on && vm.role == "db"`)) + ha(where(`vm.role == "web"`))
	stays := []string{"haresource.h stays with bpg"}
	checkAll(t, map[string]conversion{
		"some guests": {text: guests("web", "var.vms") + ha("{ for k, v in var.vms : k => v if v.ha }"), want: []string{
			"!stays", "ha = contains([for key, _ in { for k, v in var.vms : k => v if v.ha } : key], each.key) ?",
		}},
		"optional guests": {optional, state("a"), []string{"!stays", `vm.role == "web" } : key], each.key) ?`}},
		"another's guest": {optional, state("b"), stays},
		"without a state": {text: optional, want: stays},
		"other keys":      {text: guests("web", "var.vms") + ha("{ for k, v in var.vms : v.name => v if v.ha }"), want: stays},
		"other entries":   {text: guests("web", where(`vm.role == "a b"`)) + ha(where(`vm.ha && vm.role == "ab"`)), want: stays},
		"two guests":      {text: guests("web", where("vm.a")) + guests("db", where("vm.b")) + ha(where("vm.a && vm.b")), want: stays},
	})
}

func TestImageThatIsDownloadedAgainCanBePlanned(t *testing.T) {
	image := func(url string) string {
		return block("@download_file", "a", `datastore_id = "local"; content_type = "iso"; file_name = "a.img"; decompression_algorithm = "zst"; url = `+url)
	}
	state := stateOf("bpg/proxmox", `@download_file.a {"datastore_id": "local", "url": "a.img.zst"}`)
	const step = "note: the image is downloaded again"
	checkAll(t, map[string]conversion{
		"xz":       {text: image(`"https://a.test/${var.v}.qcow2.xz"`), want: []string{`compression = "xz"`, step}},
		"gz":       {text: image(`"a.qcow2.gz"`), want: []string{`compression = "gz"`}},
		"computed": {text: image("var.url"), want: []string{`compression = can(regex("\\.xz\\b", var.url)) ? "xz" : "zst"`}},
		"zst":      {image("var.url"), state, []string{`compression = "zst"`, step, "!to do"}},
	})
}

func TestRangeLeavesRoomBelow(t *testing.T) {
	provider := func(body string) string {
		return requiring("bpg/proxmox") + "provider \"proxmox\" {\n" + body + "\n}\n"
	}
	random := provider("random_vm_id_start = 99000\nrandom_vm_id_end = var.end") + "variable \"end\" { default = 99990 }\n"
	checkAll(t, map[string]conversion{
		"rounded":        {text: provider("") + block("@vm", "a", "vm_id = 321"), want: []string{"first = 300, last = 399", "differs: a new guest's VMID must"}},
		"above a source": {text: provider("") + block("@vm", "a", "vm_id = 321; clone { vm_id = 305 }"), want: []string{"first = 306, last = 399 }"}},
		"stated":         {random + block("@vm", "a", ""), stateOf("bpg/proxmox", `@vm.a {"id": "99259"}`), []string{"first = 99000, last = 99990"}},
		"beside stated":  {text: random + block("@vm", "a", "vm_id = 321"), want: []string{"first = 300, last = 99990"}},
		"clone by name": {
			text: requiring("telmate/proxmox") + "provider \"proxmox\" {}\n" + block("proxmox_vm_qemu", "a", `vmid = 101; clone = "a"`), want: []string{"first = 101,"},
		},
	})
}

func TestFirewallWithAVMIDIsAGuests(t *testing.T) {
	options := func(scope string) string {
		return block("@firewall_options", "a", "node_name = var.node; enabled = true; "+scope)
	}
	guests := []string{"!foreign", "!cluster", "!whole firewall", "!ports 8006", "!to do"}
	checkAll(t, map[string]conversion{
		"container": {text: options("for_each = var.x; container_id = each.value"), want: append([]string{"scope = { container = each.value }"}, guests...)},
		"either":    {text: options("vm_id = var.a; container_id = var.b"), want: append([]string{"scope = var.a != null ? { vm = var.a } : { container = var.b }"}, guests...)},
		"a node's in the state": {
			block("@firewall_rules", "a", "node_name = var.node; vm_id = var.a"), stateOf("bpg/proxmox", `@firewall_rules.a {"node_name": "pve1"}`),
			[]string{"{ node = var.node }", "foreign = try(", `{ "default" = ["node/pve1"] }`},
		},
	})
}
