package convert_test

import (
	"strings"
	"testing"
)

func TestImportsBelongToTheirWorkspace(t *testing.T) {
	t.Parallel()
	const (
		pool, vm = `proxmox_pool.a {"pool_id": "p"}`, `proxmox_vm.a {"id": "104"}`
		ofProd   = `for_each = toset({ "prod" = ["p"] }[terraform.workspace])`
		header   = "variable \"x\" {}\nvariable \"secret\" { sensitive = true }\n"
	)
	for name, test := range map[string]struct{ typ, body, stored, want string }{
		"constant":           {"proxmox_pool", `pool_id = "p"`, pool, `id = "p"`},
		"variable":           {"proxmox_pool", `pool_id = var.x`, pool, `id = var.x`},
		"for_each":           {"proxmox_pool", `for_each = var.x; pool_id = each.key`, pool, `for_each = var.x to = proxmox_pool.a_pve[each.key] id = each.key`},
		"sensitive":          {"proxmox_pool", `pool_id = var.secret`, pool, ofProd},
		"maybe unknown":      {"proxmox_pool", `pool_id = random_pet.a.id`, pool, ofProd},
		"assigned VMID":      {"proxmox_vm", `name = "a"`, vm, `{ "prod" = ["adopt:104"] }`},
		"only elsewhere":     {"proxmox_pool", `count = var.x; pool_id = "p"`, vm, `to = proxmox_pool.a_pve[each.value] id = "p"`},
		"never applied":      {"proxmox_pool", `for_each = var.x; pool_id = each.key`, vm, "delete its import block, which fails for a new instance"},
		"VM only elsewhere":  {"proxmox_vm", `count = var.x; name = "a"`, pool, "proxmox_vm.a_pve has no instance in this state"},
		"ACL only elsewhere": {"@group", `count = var.x; group_id = "g"; acl {; path = "/"; role_id = "r"; }`, pool, `to = proxmox_acl.a[each.value]`},
		"optional VMID":      {"proxmox_vm", `name = "a"; id = var.x`, vm, `{ "prod" = ["adopt:104"] }`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			files := tree{"main.tf": requiring("bpg/proxmox") + header + block(test.typ, "a", test.body), ".terraform/environment": "prod"}
			got := run(t, files, options(stateOf("registry.opentofu.org/bpg/proxmox", test.stored)))
			expect(t, got.files["pveconvert.tf"]+got.report, test.want)
		})
	}
}

func TestSecurityGroupWaitsUnlessTheClusterNeedsIt(t *testing.T) {
	t.Parallel()
	const group = "proxmox_virtual_environment_cluster_firewall_security_group.ssh"
	common := requiring("bpg/proxmox") + block("@firewall_ipset", "office", `name = "office"`) +
		block("@cluster_firewall_security_group", "ssh", `name = "ssh"; rule {; type = "in"; action = "ACCEPT"; source = "+${@firewall_ipset.office.name}"; }`) +
		block("@cluster_firewall_security_group", "web", `name = "web"`) +
		block("terraform_data", "later", "input = local.group") + "locals { group = " + group + ".name }\n"
	for rules, waits := range map[string]bool{
		`rule { security_group = "web" }`:                                      true,
		`rule { security_group = @cluster_firewall_security_group.web.name }`:  true,
		`rule { security_group = "ssh" }`:                                      false,
		`rule { security_group = var.any }`:                                    false,
		`rule { security_group = ` + group + `.name }`:                         false,
		`depends_on = [terraform_data.later]; rule { security_group = "web" }`: false,
	} {
		got := run(t, tree{"main.tf": common + block("@firewall_rules", "cluster", rules)}, options(""))
		want := []string{"!depends_on = [proxmox_firewall.office]", "no longer waits"}
		if waits {
			want = []string{"depends_on = [proxmox_firewall.office]", "!no longer waits"}
		}
		expect(t, got.files["main.tf"]+got.report, want...)
	}
}

func TestOnlyACountLosesItsSensitivity(t *testing.T) {
	t.Parallel()
	const acl = `; group_id = "g"; dynamic "acl" {; for_each = ["r"]; content {; path = var.secret; role_id = acl.value; }; }`
	for count, want := range map[string]string{
		`var.secret != "" ? 1 : 0`: `nonsensitive(var.secret != "") ?`,
		`length(var.secret)`:       `in nonsensitive(range(length(var.secret))) :`,
	} {
		got := run(t, tree{"main.tf": "variable \"secret\" { sensitive = true }\n" + block("@group", "a", "count = "+count+acl)}, options(""))
		expect(t, got.files["main.tf"], want)
		if calls := strings.Count(got.files["main.tf"], "nonsensitive("); calls != 1 {
			t.Errorf("got %d calls of nonsensitive, want 1", calls)
		}
	}
}

// storedImport returns the body of the block that imports an id in the default workspace.
func storedImport(to, id string) string {
	return `for_each = toset({ "default" = ["` + id + `"] }[terraform.workspace]) # Add each workspace's own id, or [] for none. to = ` + to + " id = each.value"
}
