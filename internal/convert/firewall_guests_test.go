package convert_test

import "testing"

const unknownKind = "vm_id may name a VM or a container"

func TestFirewallGetsTheKindOfItsGuest(t *testing.T) {
	guests := block("@container", "dns", "vm_id = 100") + block("@vm", "web", "vm_id = 101")
	rules := func(arguments string) string {
		return block("@firewall_rules", "f", arguments+`; rule { action = "ACCEPT" }`)
	}
	ofContainer, ofVM, undecided := []string{"scope = { container =", "!" + unknownKind}, []string{"scope = { vm =", "!" + unknownKind}, []string{"scope = { vm =", unknownKind}
	many := block("@container", "many", `for_each = toset(["1", "2"]); vm_id = each.key`)
	variable := "variable \"id\" {}\n"
	either := func(typ, body string) string {
		return variable + block(typ, "vm", "count = var.is_vm ? 1 : 0; vm_id = var.id; "+body) + block(typ, "ct", "count = var.is_vm ? 0 : 1; container_id = var.id; "+body)
	}
	ofEither := []string{"scope = { vm = var.id }", "scope = { container = var.id }", "!" + unknownKind}
	checkAll(t, map[string]conversion{
		"container":     {text: guests + rules("vm_id = @container.dns.vm_id"), want: ofContainer},
		"its id":        {text: guests + rules("vm_id = @container.dns.id"), want: ofContainer},
		"VM":            {text: guests + rules("vm_id = @vm.web.vm_id"), want: ofVM},
		"literal":       {text: guests + rules("vm_id = 100"), want: ofContainer},
		"literal of VM": {text: guests + rules("vm_id = 101"), want: ofVM},
		"local":         {text: guests + bpgText("locals { id = @container.dns.vm_id }\n") + rules("vm_id = local.id"), want: ofContainer},
		"for_each":      {text: many + rules("for_each = @container.many; vm_id = each.value.vm_id"), want: ofContainer},
		"same variable": {text: variable + block("@container", "dns", "vm_id = var.id") + rules("vm_id = var.id"), want: ofContainer},
		"variable":      {text: variable + guests + rules("vm_id = var.id"), want: undecided},
		"either":        {text: variable + guests + rules(`vm_id = var.id == "" ? @vm.web.id : @container.dns.id`), want: undecided},
		"state": {
			variable + guests + rules("vm_id = var.id"),
			stateOf("bpg/proxmox", `@container.dns {"id": "100", "vm_id": 100}`, `@firewall_rules.f {"vm_id": 100}`), ofContainer,
		},
		"rules for either kind": {
			text: either("@firewall_rules", `rule { action = "ACCEPT" }`),
			want: append([]string{"!stays with"}, ofEither...),
		},
		"options for either kind": {text: either("@firewall_options", "enabled = true"), want: ofEither},
		"optional part of a container": {
			text: guests + rules("count = var.on ? 1 : 0; container_id = @container.dns.id") + block("@firewall_options", "o", "vm_id = @container.dns.id"),
			want: append([]string{`!resource "proxmox_firewall" "o"`}, ofContainer...),
		},
		"variable in both arguments": {
			text: variable + rules("container_id = var.id") + block("@firewall_options", "o", "vm_id = var.id"),
			want: append([]string{`!resource "proxmox_firewall" "o"`}, ofContainer...),
		},
		"parts with both arguments": {
			text: guests + rules("container_id = @container.dns.id") + block("@firewall_options", "o", "vm_id = @container.dns.id"),
			want: append([]string{`!resource "proxmox_firewall" "o"`}, ofContainer...),
		},
	})
}

func TestFirewallGetsTheKindOfAModulesGuest(t *testing.T) {
	t.Parallel()
	child := block("@vm", "web", "vm_id = 101") + block("@container", "dns", "count = 1; vm_id = 100") +
		output("web", "@vm.web.vm_id") + output("dns", "@container.dns[0].id") + output("sum", "100 + 1")
	for name, c := range map[string]struct {
		call, vmid string
		want       []string
	}{
		"VM":              {"", "module.m.web", []string{"scope = { vm =", "!" + unknownKind}},
		"container":       {"", "module.m.dns", []string{"scope = { container =", "!" + unknownKind}},
		"repeated module": {`for_each = toset(["a"])`, `module.m["a"].web`, []string{"scope = { vm =", "!" + unknownKind}},
		"no guest":        {"", "module.m.sum", []string{"scope = { vm =", unknownKind}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := calling("m", "./m", c.call) + block("@firewall_options", "f", "enabled = true; vm_id = "+c.vmid)
			got := run(t, tree{"main.tf": root, "m/main.tf": child}, options(""))
			expect(t, got.report+got.files["main.tf"], c.want...)
		})
	}
}
