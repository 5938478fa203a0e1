package seed_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/seed"
)

func TestMistypedKeys(t *testing.T) {
	t.Parallel()
	for typed, meant := range map[string]string{
		"packges": "packages", "pakcages": "packages", "packagges": "packages", "rumcmd": "runcmd", "usres": "users", "wirte-files": "write_files",
		"ssh_authorised_keys": "ssh_authorized_keys", "packages_update": "package_update", "package_upgrrade": "package_upgrade", "chpassw": "chpasswd",
	} {
		report := seed.InspectUserData(header + typed + ": []\n")
		wantWarning(t, typed, report, "line 2: cloud-init does not know the key "+typed)
		if len(report.Warnings) == 1 && report.Warnings[0].Remedy != "Use "+meant {
			t.Errorf("%s: the remedy is %q, want %s", typed, report.Warnings[0].Remedy, meant)
		}
	}
}

// validKeys are the top-level keys that cloud-init reads or has read, and two of cloudbase-init.
const validKeys = `allow_public_ssh_keys ansible apk_repos apt apt_mirror apt_pipelining apt_proxy apt_reboot_if_required apt_sources apt_update apt_upgrade
	authkey_hash autoinstall bootcmd byobu_by_default ca-certs ca_certs chef chpasswd cloud_config_modules cloud_final_modules cloud_init_modules
	create_hostname_file datasource datasource_list def_log_file device_aliases disable_ec2_metadata disable_root disable_root_opts disk_setup drivers fan
	final_message fqdn fs_setup groups growpart grub-dpkg grub_dpkg hostname keyboard landscape launch-index locale locale_configfile log_cfgs lxd
	manage_etc_hosts manage_resolv_conf manual_cache_clean mcollective merge_how merge_type migrate mount_default_fields mounts no_ssh_fingerprints ntp output
	package_reboot_if_required package_update package_upgrade packages password phone_home power_state prefer_fqdn_over_hostname preserve_hostname puppet
	random_seed reporting resize_rootfs resolv_conf rh_subscription rpi rsyslog runcmd salt_minion snap snappy spacewalk ssh ssh_authorized_keys ssh_deletekeys
	ssh_fp_console_blacklist ssh_genkeytypes ssh_import_id ssh_key_console_blacklist ssh_keys ssh_publish_hostkeys ssh_pwauth ssh_quiet_keygen swap
	syslog_fix_perms system_info timezone ubuntu_advantage ubuntu_pro unverified_modules updates user users vendor_data version warnings wireguard write_files
	yum_repo_dir yum_repos zypper set_hostname set_timezone`

func TestValidAndUnrelatedKeysGetNoWarning(t *testing.T) {
	t.Parallel()
	for key := range strings.FieldsSeq(validKeys + " my_module ntpd role") {
		wantWarning(t, key, seed.InspectUserData(header+key+": []\n"), "")
	}
	wantWarning(t, "anchor", seed.InspectUserData(header+"x-packages: &list [git]\npackages: *list\n"), "")
	wantWarning(t, "meta data", seed.InspectMetaData("instance-id: a\ninstance-ip: 192.0.2.1\n"), "")
}

func TestTypesOfPasswords(t *testing.T) {
	t.Parallel()
	const skipped = "line 4: the type of an entry of chpasswd.users is unknown"
	for fields, want := range map[string]string{
		"": "", ", type: text": "", ", type: hash": "", ", type: RANDOM": "", ", id: &t text, type: *t": "",
		", type: plain": skipped, ", type: random": skipped, ", type: null": skipped, ", type: nginx": skipped,
	} {
		wantWarning(t, fields, seed.InspectUserData(header+"chpasswd:\n  users:\n    - {name: ops, password: nginx"+fields+"}\n"), want)
	}
	for _, other := range []string{"", " [users, [[type, x]]]", " {users: [[type, x]]}", " {list: 'ops:x', expire: false}"} {
		wantWarning(t, other, seed.InspectUserData(header+"chpasswd:"+other+"\n"), "")
	}
}
