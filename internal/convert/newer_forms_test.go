package convert_test

import "testing"

func TestNewerFormsOfBPG(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		block("proxmox_cluster_firewall_security_group", "a", `name = "a"; rule {; type = "in"; action = "ACCEPT"; dport = [80, "443"]; source = []; }`): `action = "ACCEPT", destination_port = "443,80" }`,

		block("proxmox_cluster_options", "a", `tag_style = { color_map = var.colors }`): `[for tag, color in var.colors : "${tag}:${color.background}${try(":${color.text}", "")}"]`,

		block("proxmox_sdn_controller_bgp", "a", `id = "a"; node_name = "pve1"`):                                      `bgp = { node = "pve1" }`,
		block("proxmox_node_firewall", "a", `node_name = "a"; tcpflags = true; nf_conntrack_allow_invalid = true`):    `options = { tcp_flags = true, conntrack_allow_invalid = true }`,
		block("proxmox_network_ovs_intport", "a", `node_name = "a"; name = "a"; ovs_bridge = "vmbr2"; ovs_tag = 50`):  `ovs_port = { bridge = "vmbr2", vlan = 50 }`,
		block("proxmox_cluster_options", "a", `tag_style = { color_map = { a = { background = "aa1111" } } }`):        `color_map = ["a:aa1111"]`,
		block("proxmox_cluster_options", "a", `tag_style = { color_map = { a = { background = "a", text = "b" } } }`): `color_map = ["a:a:b"]`,
	} {
		got := run(t, tree{"main.tf": requiring("bpg/proxmox") + text}, options(stateOf("bpg/proxmox")))
		expect(t, got.files["main.tf"]+got.report, want, "!to do")
	}
}

func TestOVSBridgeKeepsPortsThatBPGDidNotManage(t *testing.T) {
	t.Parallel()
	files := tree{"main.tf": requiring("bpg/proxmox") + block("proxmox_network_ovs_bridge", "a", `node_name = "a"; name = "vmbr2"`)}
	for ports, want := range map[string]string{`["eno2"]`: "ignore_changes = [ ovs_bridge.ports,", "[]": "!ignore_changes"} {
		expect(t, run(t, files, options(stateOf("bpg/proxmox", `proxmox_network_ovs_bridge.a {"ports": `+ports+`}`))).files["main.tf"], want)
	}
}

func TestHARuleReadsItsGuests(t *testing.T) {
	t.Parallel()
	got := run(t, tree{"main.tf": requiring("bpg/proxmox") + block("@vm", "web", `for_each = var.ids; vm_id = each.value`) +
		block("@haresource", "web", `for_each = @vm.web; resource_id = "vm:${each.value.vm_id}"`) +
		block("@harule", "all", `resources = [for ha in @haresource.web : ha.resource_id]`) + output("one", `@haresource.web["a"].resource_id`)}, options(stateOf("bpg/proxmox", `@vm.web {"id": "100"}`)))
	expect(t, got.files["main.tf"]+got.report, `[for ha in proxmox_vm.web : "vm:${ha.vmid}"]`, `"vm:${proxmox_vm.web["a"].vmid}"`, "!to do")
}

func TestEmptySnippetIDClearsThatOfTheTemplate(t *testing.T) {
	t.Parallel()
	const clone, cleared = "clone { vm_id = 9000 }; ", `custom = { user = "" }`
	for name, test := range map[string]struct{ version, body, stored, want, report string }{
		"clone":         {"0.127.1", clone, "", cleared, "cloud_init (custom.meta, custom.network, custom.vendor)"},
		"no clone":      {"0.127.1", "", "", "!custom", "!an empty text"},
		"older release": {"0.116.0", clone, "", "!custom", "!an empty text"},
		"older clone":   {"0.127.1", clone, "local:snippets/site.yaml", "!custom", "an empty text has become null"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, tree{
				"main.tf":             requiring("bpg/proxmox") + block("@vm", "a", test.body+`initialization { user_data_file_id = "" }`),
				".terraform.lock.hcl": `provider "registry.terraform.io/bpg/proxmox" { version = "` + test.version + `" }`,
			}, options(stateOf("bpg/proxmox", `@vm.a {"id": "300", "initialization": [{"user_data_file_id": "`+test.stored+`"}]}`)))
			expect(t, got.files["main.tf"], test.want)
			expect(t, got.report, test.report)
		})
	}
}
