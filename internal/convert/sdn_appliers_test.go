package convert_test

import (
	"strings"
	"testing"
)

func TestSDNApplierGetsTriggers(t *testing.T) {
	t.Parallel()
	const pendingDeletions = "stay pending after a destroy"
	convert := func(zone, applier string) outcome {
		return run(t, tree{"main.tf": requiring("bpg/proxmox") + `locals { zone = proxmox_virtual_environment_sdn_zone_vlan.office.id }` + "\n" +
			block("@sdn_zone_vlan", "office", `id = "office"; bridge = "vmbr0"; `+zone) +
			block("proxmox_sdn_vnet", "phones", `count = 2; id = "phones${count.index}"; zone = local.zone`) +
			block("proxmox_sdn_vnet", "other", `id = "other"; zone = "elsewhere"`) + block("terraform_data", "first", "") +
			block("proxmox_sdn_applier", "all", applier) + block("proxmox_sdn_applier", "last", "")}, options(""))
	}
	got := convert("", `depends_on = [proxmox_sdn_vnet.phones[0], terraform_data.first]`)
	expect(t, got.files["main.tf"], "triggers = [proxmox_sdn_vnet.phones_pve, proxmox_sdn_zone.office]", "terraform_data.first]", `resource "proxmox_sdn_apply" "last" {}`)
	expect(t, got.report, pendingDeletions)

	got = convert("depends_on = [proxmox_sdn_applier.last]", `lifecycle {; replace_triggered_by = [proxmox_virtual_environment_sdn_zone_vlan.office.id]; }`)
	expect(t, got.files["main.tf"], "triggers = [proxmox_sdn_zone.office]")
	if strings.Contains(got.report, pendingDeletions) {
		t.Errorf("a second applier applies the deletions, but the report is:\n%s", got.report)
	}
	expect(t, convert("", `depends_on = [module.networks]`).report, "module.networks", "add them to triggers")
}
