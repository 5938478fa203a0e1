package releases

import "regexp"

// exceptions lists the examples that do not plan empty, by release and name, with part of their
// expected output.
var exceptions = map[string]string{
	// An output of a whole resource gains the resource's new attributes.
	"0bfcfaf configurations/whole-guests.tf":  "without changing any real infrastructure",
	"31ca24fe configurations/whole-guests.tf": "without changing any real infrastructure",
	"41e721be configurations/whole-guests.tf": "without changing any real infrastructure",
	"2d28bcfb configurations/whole-guests.tf": "without changing any real infrastructure",
	"3128b596 configurations/whole-guests.tf": "without changing any real infrastructure",
	"157bd295 configurations/whole-guests.tf": "+ reverted",
	"92a7cd11 configurations/whole-guests.tf": "+ setup = null",
	"cf7fba03 configurations/whole-guests.tf": "+ setup = null",
	"06d6fcd5 configurations/whole-guests.tf": "+ setup = null",
	"68653206 configurations/whole-guests.tf": "+ setup = null",
	"fee506d5 configurations/whole-guests.tf": "+ replace = null",
	"de96b4b3 configurations/whole-guests.tf": "+ replace = null",
	"bf7e8249 configurations/whole-guests.tf": "+ on_ssh_key_removal = null",
	// Its output no longer has cloud_init_effective.
	"7bb6825 configurations/deprecated-attributes.tf": "- cloud_init = {",
	// The outputs show the version of the upgraded lab.
	"bf7e8249 data-sources/proxmox_node/data-source.tf": `"9.3.1" You can apply this plan to save these new output values`,
	"bf7e8249 resources/proxmox_connection/resource.tf": "without changing any real infrastructure",
	// Each lab generates other SSH host keys, which these outputs show.
	"3128b596 first-fleet/main.tf":                            "~ known_hosts =",
	"3128b596 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	"157bd295 first-fleet/main.tf":                            "~ known_hosts =",
	"157bd295 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	"92a7cd11 first-fleet/main.tf":                            "~ known_hosts =",
	"92a7cd11 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	"cf7fba03 first-fleet/main.tf":                            "~ known_hosts =",
	"cf7fba03 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	"06d6fcd5 first-fleet/main.tf":                            "~ known_hosts =",
	"06d6fcd5 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	"68653206 first-fleet/main.tf":                            "~ known_hosts =",
	"68653206 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	"fee506d5 first-fleet/main.tf":                            "~ known_hosts =",
	"fee506d5 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	"de96b4b3 first-fleet/main.tf":                            "~ known_hosts =",
	"de96b4b3 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	"bf7e8249 first-fleet/main.tf":                            "~ known_hosts =",
	"bf7e8249 data-sources/proxmox_guest_file/data-source.tf": "~ known_hosts =",
	// One update guards a volume's holder against bulk start and bulk migrate.
	"31ca24fe resources/proxmox_volume/resource.tf": "0 to add, 1 to change, 0 to destroy",
	"31ca24fe rolling-update/main.tf":               "0 to add, 1 to change, 0 to destroy",
	// The output has the name server of the lab's node, which was a loopback address.
	"2d28bcfb data-sources/proxmox_node_settings/data-source.tf": `"192.0.2.53", ] You can apply this plan to save these new output values`,
	// The outputs have SSH host keys, which each lab generates at random.
	"41e721be first-fleet/main.tf":                            "without changing any real infrastructure",
	"2d28bcfb first-fleet/main.tf":                            "without changing any real infrastructure",
	"41e721be data-sources/proxmox_guest_file/data-source.tf": "without changing any real infrastructure",
	"2d28bcfb data-sources/proxmox_guest_file/data-source.tf": "without changing any real infrastructure",
}

// removed matches the values of attributes that the schema no longer has.
var removed = regexp.MustCompile(`\.(cloud_init_effective|mac_addresses|network\.\w+\.ipv[46]_addresses|precondition\.quorum)\b`)

// migrated matches the values that a refresh changes so that the plan shows a migration.
var migrated = regexp.MustCompile(`^proxmox_volume\.\w+\.protected$`)
