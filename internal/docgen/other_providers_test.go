package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// named matches this provider's type names, and the words that set the kind of the names after
// them. The default kind is resource.
var named = regexp.MustCompile("(data source|action|ephemeral|resource)|`(proxmox_[a-z_]+)`(?:\\]\\([^)]*\\))?")

var folderOf = map[string]string{"data source": "data-sources", "action": "actions", "ephemeral": "ephemeral-resources", "resource": "resources"}

// TestGuideTablesListEveryType checks that the tables of resources by task and of other providers name
// exactly the types that the provider has.
func TestGuideTablesListEveryType(t *testing.T) {
	t.Parallel()

	there := map[string]bool{}
	for dir, names := range pagesOf(read(t)) {
		for _, name := range names {
			there[dir+"/"+name] = dir != "list-resources" // List resources share the names of resources.
		}
	}
	for _, page := range []string{"templates/guides/terms.md", "templates/guides/other-providers.md"} {
		told := map[string]bool{}
		for line := range strings.SplitSeq(readPage(t, page), "\n") {
			if !strings.HasPrefix(line, "| ") {
				continue
			}
			dir := "resources"
			for _, found := range named.FindAllStringSubmatch(line, -1) {
				if found[1] != "" {
					dir = folderOf[found[1]]
					continue
				}
				name := dir + "/" + found[2]
				if told[name] = true; !there[name] {
					t.Errorf("%s: there is no %s: %s", page, name, line)
				}
			}
		}
		for name, wanted := range there {
			if wanted && !told[name] {
				t.Errorf("%s: no table has %s", page, name)
			}
		}
	}
}

// otherProviderTypes lists the type names of bpg/proxmox 0.127.1 and Telmate/proxmox 3.0.2-rc09 without their
// prefixes, by table heading.
var otherProviderTypes = map[string]string{
	"Resources": "acl acme_account acme_certificate acme_dns_plugin apt_repository apt_standard_repository backup_job ceph_fs ceph_mds ceph_pool certificate cloned_vm cloudinit_bootstrap " +
		"cluster_firewall cluster_firewall_security_group cluster_options container custom_cpu_model dns download_file file firewall_alias firewall_ipset " +
		"firewall_options firewall_rules group hagroup hardware_mapping_dir hardware_mapping_pci hardware_mapping_usb haresource harule hosts " +
		"metrics_server network_applier network_linux_bond network_linux_bridge network_linux_vlan node_config node_disk_zfs node_firewall oci_image pool " +
		"pool_membership realm_ldap realm_openid realm_sync replication role sdn_applier sdn_controller_bgp sdn_controller_evpn sdn_fabric_node_openfabric " +
		"sdn_fabric_node_ospf sdn_fabric_openfabric sdn_fabric_ospf sdn_subnet sdn_vnet sdn_zone_evpn sdn_zone_qinq sdn_zone_simple " +
		"sdn_zone_vlan sdn_zone_vxlan storage_cephfs storage_cifs storage_directory storage_lvm storage_lvmthin storage_nfs storage_pbs storage_rbd storage_zfspool time " +
		"user user_token vm vm2 network_ovs_bond network_ovs_bridge network_ovs_intport " +
		"cloud_init_disk lxc lxc_disk lxc_guest storage_iso vm_qemu",
	"Data sources": "acme_account acme_accounts acme_plugin acme_plugins apt_repository apt_standard_repository backup_jobs ceph_status container containers " +
		"datastores dns file files group groups hagroup hagroups hardware_mapping_dir hardware_mapping_pci hardware_mapping_usb " +
		"hardware_mappings hardware_pci haresource haresources hosts metrics_server node node_config nodes pool pools replication replications " +
		"role roles sdn_controller_bgp sdn_controller_evpn sdn_fabric_node_openfabric sdn_fabric_node_ospf sdn_fabric_openfabric sdn_fabric_ospf sdn_subnet " +
		"sdn_vnet sdn_vnets sdn_zone_evpn sdn_zone_qinq sdn_zone_simple sdn_zone_vlan sdn_zone_vxlan sdn_zones time user users version vm vm2 " +
		"vms cluster_firewall_security_groups " +
		"ha_groups",
}

// TestGuideCoversAllTypesOfOtherProviders checks that the guide lists each of them, with its equivalent or the reason
// there is none.
func TestGuideCoversAllTypesOfOtherProviders(t *testing.T) {
	t.Parallel()

	for heading, names := range otherProviderTypes {
		_, section, _ := strings.Cut(readPage(t, "templates/guides/other-providers.md"), "\n## "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		told := map[string]bool{}
		for line := range strings.SplitSeq(section, "\n") {
			cells := strings.Split(strings.Trim(line, "|"), "|")
			if len(cells) != 3 || strings.HasPrefix(line, "|--") {
				continue
			}
			for _, span := range codeSpan.FindAllStringSubmatch(cells[0]+cells[1], -1) {
				told[span[1]] = true
			}
			if here := strings.TrimSpace(cells[2]); here != "here" && !strings.Contains(here, "`proxmox_") && !strings.HasPrefix(here, "no: ") {
				t.Errorf("the row has neither a type of this provider nor a reason: %s", line)
			}
		}
		for name := range strings.FieldsSeq(names) {
			if !told[name] {
				t.Errorf("%s: %s is not covered", heading, name)
			}
			delete(told, name)
		}
		for name := range told {
			t.Errorf("%s: neither of the other providers has %s", heading, name)
		}
	}
}

func readPage(t *testing.T, name string) string {
	t.Helper()

	content, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
