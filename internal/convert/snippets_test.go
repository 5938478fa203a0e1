package convert_test

import "testing"

func snippet(name, more string) string {
	return block("@file", name, `content_type = "snippets"; datastore_id = "local"; `+more)
}

func TestSnippetsBecomeSeeds(t *testing.T) {
	t.Parallel()
	const (
		raw     = `source_raw { data = var.text }`
		account = `user_account { username = "ann" }; `
		static  = `ip_config {; ipv4 { address = "10.0.0.5/24" }; }; `
		stays   = "provider = bpg"
	)
	vm := func(name, initialization, more string) string {
		return block("@vm", name, `node_name = "pve1"; vm_id = 100; initialization {; `+initialization+`; }; `+more)
	}
	uses := vm("a", "user_data_file_id = @file.u.id", "")
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"user data": {snippet("u", raw) + vm("a", account+"user_data_file_id = @file.u.id", ""), []string{
			"locals { u = var.text }", `seed = { storage = "local", user_data = local.u, replace_on_change = true }`, "!ann", "user is dropped",
			"removed { from = proxmox_virtual_environment_file.u", "!cloud_init =", "!to do",
		}},
		"vendor data": {snippet("u", `source_file { path = "${path.module}/u.yaml" }`) + vm("a", account+"vendor_data_file_id = @file.u.id", ""), []string{
			`u = file("${path.module}/u.yaml")`, `user = "ann"`, "vendor_data = local.u", "without user data",
		}},
		"network data": {snippet("u", raw) + vm("a", static+"network_data_file_id = @file.u.id", ""), []string{"network_config = local.u", "!interfaces ="}},
		"name servers of the node": {snippet("u", raw) + vm("a", static+"user_data_file_id = @file.u.id", ""), []string{
			"!data \"", "!dns", "!search domain",
		}},
		"own name servers": {snippet("u", raw) + vm("a", static+`dns { servers = ["10.0.0.1"] }; user_data_file_id = @file.u.id`, ""), []string{
			`dns = { servers = ["10.0.0.1"] }`, "differs: initialization: a new VM with dns.servers but without dns.domain",
		}},
		"any number of addresses": {
			snippet("u", raw) + vm("a", `dynamic "ip_config" {; for_each = var.ips; content {; ipv4 { address = ip_config.value }; }; }; user_data_file_id = @file.u.id`, ""),
			[]string{"interfaces = length(var.ips) > 0 ? {"},
		},
		"for_each": {
			snippet("u", `for_each = var.vms; source_raw { data = "${each.key} ${each.value.role} ${[for key in var.keys : key][0]}" }`) +
				vm("a", "user_data_file_id = @file.u[each.key].id", "for_each = var.vms; lifecycle { replace_triggered_by = [@file.u[each.key]] }"),
			[]string{`for each_key, value in var.vms : each_key => "${each_key} ${value.role}`, "user_data = local.u[each.key]", "!replace_triggered_by"},
		},
		"optional": {
			snippet("u", `count = var.on ? 1 : 0; source_raw { data = "a${count.index}" }; depends_on = [other_thing.a]`) +
				vm("a", account+"user_data_file_id = var.on ? @file.u[0].id : null", ""),
			[]string{`u = var.on ? ["a${0}"] : []`, `cloud_init = var.on ? null : { user = "ann"`, `seed = var.on ? { storage = "local", user_data = local.u[0], replace`, "depends_on = [other_thing.a]"},
		},
		"splat": {snippet("u", "count = var.n; "+raw) + vm("a", "user_data_file_id = one(@file.u[*].id)", ""), []string{"user_data = one(local.u)"}},
		"ignored": {
			snippet("u", raw) + vm("a", static+"user_data_file_id = @file.u.id", "lifecycle { ignore_changes = [initialization] }") +
				output("ip", "@vm.a.initialization[0].ip_config[0].ipv4[0].address"),
			[]string{"ignore_changes = [seed]", `value = "10.0.0.5/24"`},
		},
		"also a hook script":   {snippet("u", raw) + uses + block("@vm", "b", "hook_script_file_id = @file.u.id"), []string{stays, "!seed =", "custom = { user ="}},
		"read elsewhere":       {snippet("u", raw) + uses + block("terraform_data", "o", "input = @file.u.id"), []string{stays, "!seed ="}},
		"beside another file":  {snippet("u", raw) + vm("a", `user_data_file_id = @file.u.id; meta_data_file_id = "local:snippets/m"`, ""), []string{"has other snippets too", "!seed ="}},
		"generated file":       {snippet("u", "source_file { path = local_file.u.filename }") + uses, []string{"may not exist during the plan", "!seed ="}},
		"shared with a keeper": {snippet("u", raw) + snippet("v", "") + uses + vm("b", "user_data_file_id = @file.u.id; vendor_data_file_id = @file.v.id", ""), []string{"!seed =", "!locals"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, tree{"main.tf": requiring("bpg/proxmox") + c.text}, options(""))
			expect(t, got.report+got.files["main.tf"]+got.files["pveconvert.tf"], c.want...)
		})
	}
	keeping := options("")
	keeping.KeepSnippets = true
	expect(t, run(t, tree{"main.tf": snippet("u", raw) + uses}, keeping).files["main.tf"], stays, "!seed =", "custom = { user =")
}
