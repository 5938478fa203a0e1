package quiet

import (
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// assignment sets an attribute to an expression.
type assignment struct{ attribute, expression string }

var (
	described = assignment{"description", `"Edited"`}
	commented = assignment{"comment", `"Edited"`}
)

// typeEdits has the edit of each resource of a type, in the configurations that are not in ownEdits.
var typeEdits = map[string]assignment{
	"proxmox_acl":                  {"propagate", "false"},
	"proxmox_acme_account":         {"contacts", `["ops@example.com"]`},
	"proxmox_acme_plugin":          {"nodes", `["pve1", "pve2"]`},
	"proxmox_backup_job":           commented,
	"proxmox_ceph_fs":              {"data_pool", "{ size = 4 }"},
	"proxmox_ceph_pool":            {"target_size_gib", "100"},
	"proxmox_cluster_options":      described,
	"proxmox_connection":           {"templates", "[9000, 9001]"},
	"proxmox_container":            described,
	"proxmox_cpu_model":            {"hidden", "true"},
	"proxmox_directory_mapping":    commented,
	"proxmox_group":                commented,
	"proxmox_ha_group":             commented,
	"proxmox_ha_rule":              commented,
	"proxmox_metric_server":        {"port", "8087"},
	"proxmox_network_interface":    commented,
	"proxmox_node_settings":        {"timezone", `"Europe/Vienna"`},
	"proxmox_notification_matcher": commented,
	"proxmox_notification_target":  commented,
	"proxmox_pci_mapping":          commented,
	"proxmox_pool":                 commented,
	"proxmox_pool_storage":         {"storage", `"local-zfs"`},
	"proxmox_pool_vnet":            {"vnet", `"web/*"`},
	"proxmox_realm":                commented,
	"proxmox_realm_sync":           {"triggers", `{ run = "2" }`},
	"proxmox_replication_job":      commented,
	"proxmox_sdn_subnet":           {"dhcp_dns_server", `"10.7.0.53"`},
	"proxmox_sdn_vnet":             {"alias", `"Edited"`},
	"proxmox_sdn_zone":             {"mtu", "1400"},
	"proxmox_snapshot":             described,
	"proxmox_storage":              {"nodes", `["pve1", "pve2"]`},
	"proxmox_template":             described,
	"proxmox_usb_mapping":          commented,
	"proxmox_user":                 commented,
	"proxmox_user_token":           commented,
	"proxmox_vm":                   described,
	"proxmox_volume":               {"size_gib", "200"},
}

// change returns a configuration after an edit.
type change func(t *testing.T, configuration string) string

var moreMemory = replacing("mib = 2048", "mib = 4096")

// ownEdits has the edits that are the point of a configuration, or that no rule for a type can make.
var ownEdits = map[string]change{
	"container-with-data/main.tf": moreMemory,
	"kubernetes-nodes/main.tf":    moreMemory,
	"provider/provider.tf":        moreMemory,
	"rolling-update/main.tf":      replacing("var.image.file_name", `"next.qcow2"`),
	"two-sites/main.tf":           replacing(`default     = "dc1"`, `default     = "dc2"`),
	"windows/main.tf":             replacing("default     = false", "default     = true"),

	"data-sources/proxmox_roles/data-source.tf": replacing(`"VM.Console"`, `"VM.Console", "VM.Backup"`),

	"resources/proxmox_apt_repository/resource.tf":          replacing("enabled = false", "enabled = true"),
	"resources/proxmox_ceph_mds/resource.tf":                replacing(`name = "pve1"`, `name = "first"`),
	"resources/proxmox_certificate/resource.tf":             replacing("pve1.example.com", "pve.example.com"),
	"resources/proxmox_firewall/import-by-string-id.tf":     replacing("20007 }", "20007 }\n"+`rules = [{ direction = "in", action = "ACCEPT", macro = "SSH" }]`),
	"resources/proxmox_firewall/resource.tf":                replacing("10.0.9.0/24", "10.0.8.0/23"),
	"resources/proxmox_guest_command/resource.tf":           replacing("Welcome to", "This is"),
	"resources/proxmox_image/import-by-string-id.tf":        replacing("example.com/talos-1.11", "example.com/talos-1.12"),
	"resources/proxmox_image/nodes.tf":                      replacing("rescue-12", "rescue-13"),
	"resources/proxmox_node_network/import-by-string-id.tf": replacing("bridge = {}", "bridge = { vlan_aware = true }"),
	"resources/proxmox_node_network/resource.tf":            replacing("802.3ad", "active-backup"),
	"resources/proxmox_role/resource.tf":                    replacing(`"VM.Console"`, `"VM.Console", "VM.Backup"`),
	"resources/proxmox_sdn_controller/resource.tf":          replacing("192.0.2.3", "192.0.2.4"),
	"resources/proxmox_sdn_fabric/resource.tf":              replacing("10.254.0.0/24", "10.254.0.0/23"),
	"resources/proxmox_sdn_fabric_node/resource.tf":         replacing("ens20", "ens21"),
	"resources/proxmox_seed_iso/import-by-string-id.tf":     replacing("[containerd]", "[containerd, jq]"),
	"resources/proxmox_seed_iso/resource.tf":                replacing("kubelet]", "kubelet, jq]"),
	"resources/proxmox_seed_iso/unattended.tf":              replacing("reboot", "poweroff"),
	// The protection would prevent the destroy.
	"resources/proxmox_vm/resource.tf": replacing("mib = 2048", "mib = 4096", "protection = true", "protection = false"),

	"guides/fencing.md":                 replacing(`default = "dc1"`, `default = "dc2"`),
	"guides/firewall.md":                replacing(`"22"`, `"2222"`, "198.51.100.0/24", "198.51.100.0/25"),
	"guides/first-vm.md":                seedInsteadOfCloudInit,
	"guides/rolling-out-a-new-image.md": replacing(`reboot    = "auto"`, `reboot    = "auto"`+"\nmemory = { mib = 4096 }"),
	// prevent_destroy would prevent the destroy.
	"guides/volumes.md": replacing("size_gib = 100", "size_gib = 200", "prevent_destroy = true", "prevent_destroy = false"),
}

// replacing returns the change that replaces the first text of each pair with the second.
func replacing(pairs ...string) change {
	return func(t *testing.T, configuration string) string {
		t.Helper()

		for i := 0; i < len(pairs); i += 2 {
			if !strings.Contains(configuration, pairs[i]) {
				t.Fatalf("the edit replaces %q, which the configuration does not have", pairs[i])
			}
		}
		return strings.NewReplacer(pairs...).Replace(configuration)
	}
}

// seedInsteadOfCloudInit is the edit that the first guide shows in its last block.
func seedInsteadOfCloudInit(t *testing.T, configuration string) string {
	t.Helper()

	blocks := samples.TerraformBlock.FindAllStringSubmatch(string(checkout.Read(t, "templates/guides/first-vm.md")), -1)
	return regexp.MustCompile(`(?s)  cloud_init = \{.*?\n  \}\n`).ReplaceAllLiteralString(configuration, blocks[len(blocks)-1][1])
}

// edited returns a configuration after its own edit, or else after those of its resources' types.
func edited(t *testing.T, name, configuration string) string {
	t.Helper()

	if own := ownEdits[name]; own != nil {
		return own(t, configuration)
	}
	file, problems := hclwrite.ParseConfig([]byte(configuration), name, hcl.InitialPos)
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	for _, block := range file.Body().Blocks() {
		if block.Type() != "resource" {
			continue
		}
		if set, known := typeEdits[block.Labels()[0]]; known {
			block.Body().SetAttributeRaw(set.attribute, hclwrite.Tokens{{Type: hclsyntax.TokenIdent, Bytes: []byte(set.expression)}})
		}
	}
	return string(file.Bytes())
}
