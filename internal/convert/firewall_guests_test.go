package convert_test

import "testing"

func TestFirewallGetsTheKindOfItsGuest(t *testing.T) {
	const toDo = "vm_id may name a VM or a container"
	guests := block("@container", "dns", "vm_id = 100") + block("@vm", "web", "vm_id = 101")
	rules := func(arguments string) string {
		return block("@firewall_rules", "f", arguments+`; rule { action = "ACCEPT" }`)
	}
	ofContainer, ofVM, undecided := []string{"scope = { container =", "!" + toDo}, []string{"scope = { vm =", "!" + toDo}, []string{"scope = { vm =", toDo}
	many := block("@container", "many", `for_each = toset(["1", "2"]); vm_id = each.key`)
	variable := "variable \"id\" {}\n"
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
		"parts with both arguments": {
			text: guests + rules("container_id = @container.dns.id") + block("@firewall_options", "o", "vm_id = @container.dns.id"),
			want: append([]string{`!resource "proxmox_firewall" "o"`}, ofContainer...),
		},
	})
}
