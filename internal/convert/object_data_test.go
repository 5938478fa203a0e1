package convert_test

import "testing"

func TestDataSourcesOfObjects(t *testing.T) {
	t.Parallel()
	data := dataBlock
	got := run(t, tree{"main.tf": requiring("bpg/proxmox") +
		data("@dns", "a", `node_name = "pve1"`) + data("@time", "a", `node_name = "pve1"`) +
		data("proxmox_hardware_mapping_pci", "a", `name = var.gpu`) + data("proxmox_sdn_zone_vlan", "a", `id = "lab"`) +
		data("proxmox_hardware_mapping_usb", "a", `name = "stick"`) +
		data("proxmox_sdn_vnets", "a", "") + data("proxmox_hardware_pci", "a", `node_name = "pve1"`) +
		data("proxmox_hardware_pci", "filtered", `node_name = "pve1"; pci_class_blacklist = ["03"]`) + `output "a" {
  value = [
    data.proxmox_virtual_environment_dns.a.servers,
    data.proxmox_virtual_environment_time.a.time_zone,
    data.proxmox_hardware_mapping_pci.a.map,
    data.proxmox_hardware_mapping_usb.a.map,
    data.proxmox_sdn_zone_vlan.a.bridge,
    data.proxmox_sdn_vnets.a.vnets[*].id,
    data.proxmox_hardware_pci.a.devices[*].vendor,
  ]
}
`}, options(""))
	expect(t, got.files["main.tf"],
		"data.proxmox_node_settings.a.dns.servers", "data.proxmox_node_settings.a_2.timezone", "data.proxmox_pci_mappings.a.pci_mappings[var.gpu].devices",
		`data.proxmox_usb_mappings.a.usb_mappings["stick"].devices`,
		`data.proxmox_sdn_zones.a.sdn_zones["lab"].vlan.bridge`, "[for vnet in data.proxmox_sdn_vnets.a.sdn_vnets : vnet.name]",
		`[for device in data.proxmox_pci_devices.a.devices : "0x${split(":", device.id)[0]}"]`, `data "proxmox_hardware_pci" "filtered"`)
}

func TestStorageInAPool(t *testing.T) {
	t.Parallel()
	got := run(t, tree{"main.tf": requiring("bpg/proxmox") + block("@pool_membership", "a", `pool_id = "prod"; storage_id = "nas"`)}, options(""))
	expect(t, got.files["main.tf"], `resource "proxmox_pool_storage" "a" { pool = "prod" storage = "nas" }`)
	expect(t, got.files["pveconvert.tf"], "from = proxmox_virtual_environment_pool_membership.a to = proxmox_pool_storage.a")
}
