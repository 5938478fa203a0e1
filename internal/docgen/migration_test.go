package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	codeSpan = regexp.MustCompile("`([^`]+)`")
	attrWord = regexp.MustCompile(`\b[a-z][a-z0-9_]+\b`)
)

// otherProviderAttributes lists the attributes of the other providers' VMs, containers and provider blocks (bpg
// 0.111.1, Telmate 3.0.2-rc09), by guide and heading.
var otherProviderAttributes = map[string]map[string]string{
	"coming-from-bpg": {
		"The provider block": "endpoint api_token username password otp auth_ticket csrf_prevention_token insecure min_tls ssh tmp_dir " +
			"random_vm_ids random_vm_id_start random_vm_id_end",
		"`proxmox_virtual_environment_vm`": "acpi agent amd_sev audio_device bios boot_order cdrom clone cpu description disk efi_disk hostpci hotplug " +
			"initialization keyboard_layout kvm_arguments machine memory migrate name network_device node_name numa on_boot operating_system pool_id " +
			"protection purge_on_destroy delete_unreferenced_disks_on_destroy reboot reboot_after_update rng scsi_hardware serial_device smbios started " +
			"startup stop_on_destroy tablet_device tags template timeout_create timeout_clone timeout_shutdown_vm tpm_state usb vga virtiofs vm_id " +
			"hook_script_file_id watchdog ipv4_addresses ipv6_addresses mac_addresses network_interface_names",
		"`proxmox_virtual_environment_container`": "clone console cpu description device_passthrough disk environment_variables features " +
			"hook_script_file_id idmap initialization memory mount_point network_interface node_name operating_system pool_id protection start_on_boot " +
			"started startup tags template timeout_create unprivileged vm_id wait_for_ip",
	},
	"coming-from-telmate": {
		"The provider block": "pm_api_url pm_api_token_id pm_api_token_secret pm_user pm_password pm_otp pm_tls_insecure pm_parallel pm_timeout " +
			"pm_minimum_permission_check pm_minimum_permission_list pm_log_enable pm_log_file pm_log_levels pm_debug pm_proxy_server",
		"`proxmox_vm_qemu`": "name target_node target_nodes vmid description define_connection_info bios efidisk start_at_node_boot startup_shutdown " +
			"power_state protection tablet boot bootdisk agent pxe clone clone_id full_clone hastate hagroup qemu_os memory balloon hotplug scsihw pool " +
			"tags rng tpm_state force_create os_type force_recreate_on_change_of os_network_config ssh_forward_ip ssh_user ssh_private_key ci_wait " +
			"ciuser cipassword cicustom ciupgrade searchdomain nameserver sshkeys ipconfig0 automatic_reboot automatic_reboot_severity skip_ipv4 " +
			"skip_ipv6 agent_timeout current_node cpu network disk disks vga serial pci pcis usb usbs smbios ssh_host default_ipv4_address " +
			"default_ipv6_address",
		"`proxmox_lxc`": "ostemplate arch bwlimit clone cmode console cores cpulimit cpuunits description features force full " +
			"hastate hagroup hookscript hostname ignore_unpack_errors lock memory mountpoint nameserver network onboot ostype password pool protection " +
			"restore rootfs searchdomain ssh_public_keys start startup swap tags target_node tty unique unprivileged vmid",
	},
}

// TestMigrationTablesAreComplete checks that the migration guides cover every attribute of the
// other providers.
func TestMigrationTablesAreComplete(t *testing.T) {
	t.Parallel()

	for guide, sections := range otherProviderAttributes {
		content, err := os.ReadFile(filepath.Join(root, "templates/guides", guide+".md"))
		if err != nil {
			t.Fatal(err)
		}
		for heading, attributes := range sections {
			_, section, found := strings.Cut(string(content), "\n## "+heading+"\n")
			if !found {
				t.Errorf("%s has no section %s", guide, heading)
			}
			section, _, _ = strings.Cut(section, "\n## ")
			told := map[string]bool{}
			for _, span := range codeSpan.FindAllStringSubmatch(section, -1) {
				for _, word := range attrWord.FindAllString(span[1], -1) {
					told[word] = true
				}
			}
			for name := range strings.FieldsSeq(attributes) {
				if !told[name] {
					t.Errorf("%s, %s: %s is not covered", guide, heading, name)
				}
			}
		}
	}
}
